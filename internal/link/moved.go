package link

import "sync/atomic"

// Moved is the address that a replacement server has announced. Its peers record it and pass it to
// clients, so no running process needs a new configuration.
//
// A Dialer also tries its configured address, and starts with the one that worked last. The server
// may have moved again, or the configuration may name a proxy in front of it.
type Moved struct {
	address atomic.Pointer[string]
	isUsed  atomic.Bool // the last successful handshake used this address
}

// Set stores the address.
func (m *Moved) Set(address string) { m.address.Store(&address) }

// Address returns "" if no address has been announced. m may be nil.
func (m *Moved) Address() string {
	if m == nil || m.address.Load() == nil {
		return ""
	}
	return *m.address.Load()
}

// addresses returns the candidate addresses of the server, the configured one first.
func (d *Dialer) addresses() []string {
	if moved := d.Moved.Address(); moved != "" && moved != d.Address {
		return []string{d.Address, moved}
	}
	return []string{d.Address}
}

// lastAddress returns the address of the last successful handshake.
func (d *Dialer) lastAddress() string {
	if all := d.addresses(); len(all) > 1 && d.Moved.isUsed.Load() {
		return all[1]
	}
	return d.Address
}
