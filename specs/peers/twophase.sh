#!/bin/bash
# Prints TwoPhase.tla with $1 resource managers as a model for SPIN, in its fastest form: one process,
# sets of resource managers as bits, and each action an atomic step.
#
# rm has rmState in two bits each: 0 working, 1 prepared, 2 committed, 3 aborted. prepared has the
# senders of "Prepared", received those counted. tm is 0, 1 once "Commit" is sent, 2 once "Abort" is.
n=$1
echo 'int rm; short prepared, received; byte tm;'
echo 'active proctype TwoPhase() { end: do'
echo ":: d_step { tm == 0 && received == $(((1 << n) - 1)) -> tm = 1 }"
echo ':: d_step { tm == 0 -> tm = 2 }'
for ((i = 0; i < n; i++)); do
	bit=$((1 << i)) both=$((3 << 2 * i))
	echo ":: d_step { tm == 0 && (prepared & $bit) -> received = received | $bit }"
	echo ":: d_step { (rm & $both) == 0 -> rm = rm | $((1 << 2 * i)); prepared = prepared | $bit }"
	echo ":: d_step { (rm & $both) == 0 -> rm = rm | $both }"
	echo ":: d_step { tm == 1 -> rm = (rm & ~$both) | $((2 << 2 * i)) }"
	echo ":: d_step { tm == 2 -> rm = rm | $both }"
done
echo 'od }'
