#!/bin/bash
# Runs a campaign in PARTS=8 parts over ssh: fuzz.sh "HOST HOST..." [flags of fuzz]
# Each host runs one part after another; the program is copied there and removed. If a host is lost,
# merge names the parts that are missing. Call this again in the same directory with the same flags, and
# perhaps with other hosts: it runs only those.
[[ $1 ]] || { sed -n 2,5p "$0" >&2; exit 2; }
hosts=($1) n=${PARTS:-8} && shift
campaign=part-$(cksum <<<"$n $*" | cut -d' ' -f1) # other flags are another campaign
for h in "${!hosts[@]}"; do
	for ((k = h; k < n; k += ${#hosts[@]})); do
		grep -qs '"ended":true' $campaign-$k.json || ssh "${hosts[h]}" "f=\$(mktemp) && cat >\$f && chmod +x \$f &&
			\$f fuzz --part $k/$n $*; rm \$f" <"$(command -v paxoscommit)" >$campaign-$k.json
	done &
done
wait
paxoscommit merge $campaign-*.json
