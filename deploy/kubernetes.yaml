# A Paxos Commit cluster "shop" of three servers, for Kubernetes 1.31 or later. It meets the
# restricted Pod Security Standard. Change the image and --cluster, and create the secret
# "paxoscommit" first. Instructions: docs/operations/deploy.md.
#
# Never delete a server's volume, and never restore it from a snapshot: it holds the server's promises.
apiVersion: v1
kind: Service
metadata:
  name: paxoscommit
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a server becomes ready only after it has reached its peers
  selector: {app: paxoscommit}
  ports:
    - {name: commit, port: 7501}
    - {name: http, port: 7500}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paxoscommit
spec:
  maxUnavailable: 1 # the quorum is two of three
  selector:
    matchLabels: {app: paxoscommit}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: paxoscommit
spec:
  serviceName: paxoscommit
  replicas: 3 # fixed for the life of the cluster
  ordinals: {start: 1} # a pod's ordinal is its server's number
  podManagementPolicy: Parallel # on its first start a server waits for all its peers
  minReadySeconds: 15 # lets clients reconnect before a rollout stops the next server
  selector:
    matchLabels: {app: paxoscommit}
  template:
    metadata:
      labels: {app: paxoscommit}
      annotations:
        # Set to "true" on a single pod to replace its server: docs/operations/replace-server.md.
        paxoscommit/replace: "false"
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: paxoscommit}
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: server
          image: registry.example.com/paxoscommit-ops:v1.0.0 # built from deploy/Dockerfile
          args:
            - serve
            - --cluster=shop
            - --id=$(NUMBER)
            - --servers=paxoscommit-1.paxoscommit:7501,paxoscommit-2.paxoscommit:7501,paxoscommit-3.paxoscommit:7501
            - --listen=:7501 # the pod's DNS record may not exist yet
            - --data=/data/server
            - --cert=/tls/tls.crt
            - --key=/tls/tls.key
            - --ca=/tls/ca.crt
            - --http=:7500
            - --replace=$(REPLACE)
          env:
            - {name: GOMEMLIMIT, value: 200MiB} # keep it at about 80% of the memory limit
            - name: NUMBER
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - name: REPLACE
              valueFrom:
                fieldRef: {fieldPath: "metadata.annotations['paxoscommit/replace']"}
          ports:
            - {name: commit, containerPort: 7501}
            - {name: http, containerPort: 7500}
          # A restarted pod is not ready until it has reached both peers, so a rollout stops the
          # next server only when the other two form a quorum. The probe waits for a day.
          startupProbe:
            httpGet: {path: "/readyz?peers=all", port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 43200
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 3
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            timeoutSeconds: 3
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi} # for a million ID ranges: docs/operations/deploy.md
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true} # no subPath, so that renewals arrive
      volumes:
        - name: tls
          secret: {secretName: paxoscommit, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
