package explore

// SkipAdmission spares a test of many protocols the admission check, which takes longer than the
// search of a small model.
func (c *Config) SkipAdmission() { c.isAdmitted = true }
