package explore

import "paxoscommit/core"

// SkipAdmission spares a test of many protocols the admission check, which takes longer than the
// search of a small model.
func (c *Config) SkipAdmission() { c.isAdmitted = true }

// MemoOf returns the memo that suits a memory limit, and the most memory that it has really taken.
func MemoOf(c *Config, maxBytes uint64) (p core.Protocol, peak *uint64) {
	m := emptyModel(c)
	m.memo.fit(maxBytes)
	return m.memo, &m.memo.peak
}
