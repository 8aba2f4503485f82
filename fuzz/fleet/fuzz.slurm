#!/bin/bash
#SBATCH --job-name=paxoscommit --array=0-7 --requeue --open-mode=append
#SBATCH --output=part-%a.json --error=part-%a.log
# A campaign in 8 parts: sbatch --wait fuzz.slurm [flags of fuzz]; paxoscommit merge part-*.json
# For 64 parts: PARTS=64 sbatch --array=0-63 ... Slurm runs a part again if its machine is lost. To
# run the parts that merge names as missing: sbatch --array=3,5 ... with the same flags.
((SLURM_RESTART_COUNT)) || : >/dev/stdout # truncate the output of an earlier campaign
exec paxoscommit fuzz --part "$SLURM_ARRAY_TASK_ID/${PARTS:-8}" --workers "$SLURM_CPUS_ON_NODE" "$@"
