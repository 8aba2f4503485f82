#!/bin/bash
# Explores the same models with checker/mc and with TLC, SPIN and Stateright, in turn, and prints one
# table: the seconds of each, the best of RUNS=3 (TLC once), their ratio, and the ratio that is the
# goal. All use every core, except SPIN, which is fastest on one; the goal beside it is for two. All
# count the same states, but they check different things:
#
#   checker/mc  consistency and, on every step, the refinement of TCommit
#   TLC         the same, and the type invariant
#   Stateright  consistency
#   SPIN        nothing
#
# TLC is found as `go run ./specs/tlc` finds it. SPIN needs gcc, and Stateright cargo, which fetches
# it; what they build is in the user's cache directory. Exit codes: 0 every goal is met, 1 one is not,
# 3 a model checker is unavailable, and is left out of the table.
set -euo pipefail
cd "$(dirname "$0")/../.."
runs=${RUNS:-3}
code=0
go build -o bin/ ./cmd/paxoscommit
go build -o bin/ ./specs/tlc

# ours FLAG... prints the seconds of checker/mc.
ours() {
	bin/paxoscommit explore "$@" --json 2>/dev/null | sed 's/.*"seconds":\([0-9.]*\).*/\1/'
}

# row NAME PEER OURS THEIRS GOAL prints a line of the table; the seconds are lists.
row() {
	awk -v name="$1" -v peer="$2" -v ours="$3" -v theirs="$4" -v goal="$5" '
		function least(list,   n, a, i, m) {
			n = split(list, a, " ")
			m = a[1]
			for (i = 2; i <= n; i++)
				if (a[i] + 0 < m + 0)
					m = a[i]
			return m + 0
		}
		BEGIN {
			o = least(ours); t = least(theirs)
			printf "%-42s %8.2f s  %-10s %8.2f s  %6.1f  %4d\n", name, o, peer, t, t / o, goal
			exit t / o < goal
		}' || code=1
}

printf '%-42s %10s  %-10s %10s  %6s  %4s\n' model checker/mc peer '' ratio goal

model='paxos-commit rms=2 acceptors=3 ballots=2'
mine=
for ((i = 0; i < runs; i++)); do
	mine+=" $(ours --spec paxos-commit --rms 2 --acceptors 3 --ballots 2)"
done
status=0
tlc=$(bin/tlc -only "$model" -workers "$(nproc)") || status=$?
if [ $status = 0 ]; then
	row "$model" TLC "$mine" "$(sed 's/.*tlc: ok \([0-9.]*\)s.*/\1/' <<<"$tlc")" 20
elif [ $status = 3 ]; then
	code=3
else
	echo "$tlc" >&2
	exit 1
fi

# beside RMS PEER GOAL COMMAND... explores TwoPhase here and by a command that prints its seconds, in
# turn, and prints their line of the table.
beside() {
	local rms=$1 peer=$2 goal=$3 mine= theirs= i
	shift 3
	for ((i = 0; i < runs; i++)); do
		mine+=" $(ours --spec two-phase --rms "$rms")"
		theirs+=" $("$@")"
	done
	row "two-phase rms=$rms" "$peer" "$mine" "$theirs" "$goal"
}

cache=${XDG_CACHE_HOME:-$HOME/.cache}/paxoscommit

# pan RMS runs what SPIN has made of the model: its fastest build that visits every state, on one core.
# Hash compaction would be faster, and silently misses a quarter of the states.
pan() {
	"$cache/spin$1/pan" -n -m1000 -w$((16 + $1)) | sed -n 's/^pan: elapsed time \([0-9.]*\).*/\1/p'
}

if command -v spin >/dev/null && command -v gcc >/dev/null; then
	for rms in 8 9; do
		mkdir -p "$cache/spin$rms"
		specs/peers/twophase.sh $rms >"$cache/spin$rms/twophase.pml"
		(cd "$cache/spin$rms" && spin -a twophase.pml >/dev/null && gcc -O3 -march=native -DSAFETY \
			-DNOREDUCE -DNOFAIR -DNOBOUNDCHECK -DNOFIX -o pan pan.c)
		beside $rms SPIN 6 pan $rms
	done
else
	echo "peers: spin or gcc is not installed; SPIN cannot be compared" >&2
	code=3
fi

if ! command -v cargo >/dev/null; then
	echo "peers: cargo is not installed; Stateright cannot be compared" >&2
	exit 3
fi
mkdir -p "$cache/stateright"
cp -R specs/peers/stateright/. "$cache/stateright"
if ! (cd "$cache/stateright" && cargo build --quiet --release); then
	echo "peers: cargo cannot build Stateright" >&2
	exit 3
fi
stateright() { "$cache/stateright/target/release/stateright-peer" "$1" | awk '{print $3}'; }
for rms in 8 9; do
	beside $rms Stateright 3 stateright $rms
done
exit $code
