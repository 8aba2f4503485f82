package explore

import (
	"fmt"

	"paxoscommit/internal/admission"
)

// admit runs the admission check on random walks through the configuration. The model identifies a
// machine by its key, so a key that omits a field could hide a violation.
func (c *Config) admit() error {
	if err := c.Config.Validate(); err != nil {
		return err
	}
	if err := c.Layout.Suits(c.Protocol); err != nil { // protocol.Defaults does not know the limits
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if err := admission.Check(c.Protocol, admission.Walks(&c.Config, c.Takeovers)); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	return nil
}
