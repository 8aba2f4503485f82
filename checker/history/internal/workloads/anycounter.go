package workloads

// anyCounter checks a counter whose workload was not specified. If any read is marked as final,
// only the final reads count. Otherwise all do.
type anyCounter struct {
	finalSum
	bounds
}

// StartAt implements Counter.
func (c *anyCounter) StartAt(value int64) {
	c.finalSum.StartAt(value)
	c.bounds.StartAt(value)
}

// Add implements Checker.
func (c *anyCounter) Add(op *Op) error {
	if err := c.finalSum.Add(op); err != nil {
		return err
	}
	return c.bounds.Add(op)
}

// Result implements Checker.
func (c *anyCounter) Result() Result {
	if c.marked {
		return c.finalSum.Result()
	}
	return c.bounds.Result()
}

// Name implements CounterChecker.
func (c *anyCounter) Name() string {
	switch {
	case !c.marked:
		return "counter"
	case c.sums.falls:
		return "pn-counter"
	default:
		return "g-counter"
	}
}
