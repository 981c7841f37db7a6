package procs

import "math/rand/v2"

// This file assigns separate port ranges to the components of the local cluster. A pod's port stays reserved while its
// process is not listening, so no other component may allocate from that range.

// PortRange is a range of ports, First to Last, both included. All are below those that the system takes for outgoing
// connections (32768 and up on Linux), so that none is lost between a check and the server's own bind.
type PortRange struct{ First, Last int }

// Who draws from where.
var (
	PodPorts          = PortRange{20000, 23999}
	ProxyPorts        = PortRange{24000, 29999}
	ControlPlanePorts = PortRange{30000, 31999}
)

// Draw returns a port of the range at random.
func (r PortRange) Draw() int { return r.First + rand.IntN(r.Last-r.First+1) }
