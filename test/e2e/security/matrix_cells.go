package security

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire"
)

// A verdict is the outcome of one request. An outcome other than the constants describes an unexpected response.
type verdict string

const (
	allowed verdict = "allowed"
	denied  verdict = "denied"
	closed  verdict = "closed"
)

func allowedIf(condition bool) verdict {
	if condition {
		return allowed
	}
	return denied
}

// A matrixListener is a Kafka listener under test.
type matrixListener struct {
	name  string
	class wire.Listener
	// port is the name of the container's port.
	port string
}

const saslPort, mutualPort, openPort = 9096, 9097, 9098

var (
	controllerListener = matrixListener{"CONTROLLER", wire.Controller, "controller"}
	internalListener   = matrixListener{"INTERNAL", wire.Internal, "internal"}
	saslListener       = matrixListener{"sasl", wire.External, specs.ListenerPortName(saslPort)}
	mutualListener     = matrixListener{"mutual", wire.External, specs.ListenerPortName(mutualPort)}
	openListener       = matrixListener{"open", wire.External, specs.ListenerPortName(openPort)}

	matrixListeners = []matrixListener{controllerListener, internalListener, saslListener, mutualListener, openListener}
)

func (p principalRule) on(l matrixListener) standing {
	switch l {
	case saslListener:
		return p.sasl
	case mutualListener:
		return p.mutual
	case openListener:
		return p.open
	}
	return p.peers
}

func (r apiRule) name() string { return strings.TrimSpace(r.key.Name() + " " + r.variant) }

func (r apiRule) peers(class wire.Listener) []standing {
	if class == wire.Controller {
		return r.controller
	}
	return r.internal
}

func (r apiRule) listedOn(class wire.Listener) bool {
	if class == wire.External {
		return r.clients.listed
	}
	return r.peers(class) != nil
}

func (r apiRule) verdictFor(class wire.Listener, who standing) verdict {
	switch {
	case who == rejected || !r.listedOn(class):
		return closed
	case who == beforeLogin && r.key != kmsg.ApiVersions && r.key != kmsg.SASLHandshake:
		return closed
	case class != wire.External:
		return allowedIf(slices.Contains(r.peers(class), who))
	}
	return allowedIf(!r.clients.never && (who == asSuperUser || len(r.clients.all) == 0))
}

// An aclUser has only some permissions, or all but those.
type aclUser struct {
	permissions []permission
	allBut      bool
}

// name is a valid name for a User.
func (u aclUser) name() string {
	words := []string{"only"}
	if u.allBut {
		words = []string{"all-but"}
	}
	for _, p := range u.permissions {
		words = append(words, string(p.operation), string(p.resource))
	}
	return strings.ToLower(strings.Join(words, "-"))
}

// users returns the users on both sides of a rule. Those with the minimal ACLs fail if a node demands too much, and
// those that lack a single permission succeed if it demands too little.
func (r clientRule) users() (users []aclUser) {
	if len(r.all) == 0 {
		return nil
	}
	last := len(r.all) - 1
	users = append(users, aclUser{permissions: r.all}, aclUser{slices.Concat(r.all[last:], r.instead), true})
	for _, p := range r.instead {
		users = append(users, aclUser{permissions: append(slices.Clone(r.all[:last]), p)})
	}
	for _, p := range r.all[:last] {
		users = append(users, aclUser{[]permission{p}, true})
	}
	return users
}

// A cell is one request of one principal to one listener.
type cell struct {
	listener  matrixListener
	principal string
	key       kmsg.Key
	version   int16
	// probe is empty for a key without a rule, which is sent with its defaults.
	probe string
	// minimal marks a user who has just the ACLs that the request needs.
	minimal bool
	want    verdict
}

func (c cell) request() string {
	if c.probe == "" {
		return fmt.Sprintf("%s v%d", c.key.Name(), c.version)
	}
	return fmt.Sprintf("%s v%d", c.probe, c.version)
}

// matrixCells crosses every key of the Kafka protocol with every listener and principal.
func matrixCells() (cells []cell) {
	probes := scene{}.probes("")
	for _, l := range matrixListeners {
		for key := range kmsg.Key(kmsg.MaxKey + 1) {
			rules := slices.DeleteFunc(slices.Clone(apiRules), func(r apiRule) bool { return r.key != key })
			if len(rules) == 0 && key.Request() != nil {
				for _, p := range principalRules {
					cells = append(cells, cell{listener: l, principal: p.name, key: key, want: closed})
				}
			}
			for _, r := range rules {
				for i, version := range versionsToSend(l.class, key, probes[r.name()]) {
					c := cell{listener: l, key: key, version: version, probe: r.name()}
					for _, p := range principalRules {
						// A listener rejects a principal before it reads the version.
						if c.principal, c.want = p.name, r.verdictFor(l.class, p.on(l)); i == 0 || p.on(l) != rejected {
							cells = append(cells, c)
						}
					}
					if l == saslListener || l == mutualListener {
						for _, u := range r.clients.users() {
							c.principal, c.minimal, c.want = u.name(), !u.allBut, allowedIf(!u.allBut)
							cells = append(cells, c)
						}
					}
				}
			}
		}
	}
	return cells
}

// versionsToSend returns the highest and the lowest version that a listener serves. If it serves none that can express
// the probe, the result is a version that another listener would accept.
func versionsToSend(class wire.Listener, key kmsg.Key, p probe) []int16 {
	if versions := servedVersions(class, key, p); versions != nil {
		return versions
	}
	for _, l := range matrixListeners {
		if versions := servedVersions(l.class, key, p); versions != nil {
			return versions[:1]
		}
	}
	return []int16{0}
}

func servedVersions(class wire.Listener, key kmsg.Key, p probe) []int16 {
	served, ok := wire.TableFor(class).Lookup(key.Int16())
	if !ok || served.Min > p.until {
		return nil
	}
	return slices.Compact([]int16{min(served.Max, p.until), max(served.Min, p.since)})
}
