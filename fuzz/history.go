package fuzz

import "paxoscommit/checker/history"

// History reruns one run of a campaign and returns its client history, as bank events for
// history.WriteJSON. Times are step numbers.
func (o *Options) History(run uint64) ([]history.Event, error) {
	r := newRunner(o)
	if _, err := r.run(run, nil); err != nil {
		return nil, err
	}
	return r.judge.Events(&r.world), nil
}
