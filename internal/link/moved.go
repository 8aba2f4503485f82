package link

import "sync/atomic"

// Moved is the address that a server has named when it replaced a lost one. The other servers write
// it down, and tell it to services. So no running process needs a new configuration.
//
// A Dialer tries its own address too, and begins with the one that has answered last. The server
// may have moved again since, or the configuration may name a proxy in front of it.
type Moved struct {
	address atomic.Pointer[string]
	isUsed  atomic.Bool // the server has answered there last
}

// Set takes the address.
func (m *Moved) Set(address string) { m.address.Store(&address) }

// Address returns "" if the server has named none. m may be nil.
func (m *Moved) Address() string {
	if m == nil || m.address.Load() == nil {
		return ""
	}
	return *m.address.Load()
}

// addresses returns where to look for the server, the configured address first.
func (d *Dialer) addresses() []string {
	if moved := d.Moved.Address(); moved != "" && moved != d.Address {
		return []string{d.Address, moved}
	}
	return []string{d.Address}
}

// lastAddress returns the address at which the server has answered last.
func (d *Dialer) lastAddress() string {
	if all := d.addresses(); len(all) > 1 && d.Moved.isUsed.Load() {
		return all[1]
	}
	return d.Address
}
