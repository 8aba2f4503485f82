package link

import (
	"errors"

	"paxoscommit/core"
	"paxoscommit/core/driver"
)

// ErrFrame means that a peer has sent something that this version cannot parse.
var ErrFrame = errors.New("link: malformed frame")

// parseMessages appends the messages of a frame to list.
func parseMessages(b []byte, list []core.Message) ([]core.Message, error) {
	for len(b) > 0 {
		m, rest, err := driver.ParseMessage(b)
		if err != nil {
			return nil, err
		}
		list, b = append(list, m), rest
	}
	return list, nil
}
