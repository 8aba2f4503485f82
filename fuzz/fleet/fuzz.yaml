# A campaign in 8 parts on Kubernetes 1.33 or newer, which runs a part again if its machine is lost, and
# not if it found a violation. A machine that stays dead counts as lost only after:
#   kubectl delete node NAME
# When all parts have finished:
#   kubectl logs -l job-name=paxoscommit --tail=-1 | paxoscommit merge -
apiVersion: batch/v1
kind: Job
metadata: {name: paxoscommit}
spec:
  completions: 8
  parallelism: 8
  completionMode: Indexed
  backoffLimitPerIndex: 3
  podFailurePolicy:
    rules:
    - {action: Ignore, onPodConditions: [{type: DisruptionTarget}]}
    - {action: FailIndex, onExitCodes: {operator: In, values: [1, 2]}}
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: fuzz
        # Built from the Dockerfile in this directory. Put the name of your registry before it, or load it into
        # kind or minikube, which find it there because it has a tag.
        image: paxoscommit:1
        args: [fuzz, --part=$(JOB_COMPLETION_INDEX)/8, --runs=800000000]
        resources: {limits: {cpu: 4, memory: 1Gi}}
