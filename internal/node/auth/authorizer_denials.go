package auth

import (
	"hash/maphash"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// In each logInterval, a denial is logged once however often it repeats, so that a busy client does not hide the others.
const (
	logInterval          = time.Minute
	maxLinesPerPrincipal = 100
	maxLines             = 1000
	maxLoggedNameBytes   = 256
)

// denials counts and logs denied checks.
type denials struct {
	logger  *slog.Logger
	now     func() ident.Instant
	seed    maphash.Seed
	counter *prometheus.CounterVec

	mu    sync.Mutex
	until ident.Instant
	// The maps hold hashes, because a name may be long or point into a request's buffer.
	logged      map[uint64]bool
	byPrincipal map[uint64]int
	overflowed  bool
}

func newDenials(o AuthorizerOptions) *denials {
	d := &denials{
		logger: o.Logger, now: o.Now, seed: maphash.MakeSeed(), counter: newDenialCounter(),
		logged: map[uint64]bool{}, byPrincipal: map[uint64]int{},
	}
	// rate() misses the first increase of a series that did not exist before.
	for _, kind := range []wire.ResourceType{wire.ResourceTopic, wire.ResourceGroup, wire.ResourceCluster} {
		d.counter.WithLabelValues(mode(o.Audit), kmsg.ACLResourceType(kind).String())
	}
	return d
}

func mode(waived bool) string {
	if waived {
		return "audit"
	}
	return "enforce"
}

func (d *denials) report(attempt *wire.Access, verdict access.Verdict, waived bool) {
	resourceType := kmsg.ACLResourceType(attempt.Resource.Type).String()
	d.counter.WithLabelValues(mode(waived), resourceType).Inc()
	first, overflow := d.admit(attempt)
	if overflow {
		d.logger.Warn("too many different authorization denials to log; some are only counted for up to a minute",
			"principal", shortened(attempt.Principal.String()))
	}
	if !first {
		return
	}
	reason, resource := "no ACL allows it", shortened(attempt.Resource.Name)
	if verdict == access.Denied {
		reason = "an ACL denies it"
	}
	if attempt.AnyResource {
		resource = "(any)"
	}
	d.logger.Info("authorization denied", "mode", mode(waived), "principal", shortened(attempt.Principal.String()), "host", attempt.Host.String(),
		"operation", kmsg.ACLOperation(attempt.Operation).String(), "resourceType", resourceType, "resource", resource,
		"api", kmsg.NameForKey(attempt.Key), "reason", reason)
}

// admit reports whether a denial is to be logged, or is the interval's first that exceeds a limit.
func (d *denials) admit(attempt *wire.Access) (first, overflow bool) {
	type denial struct {
		principal wire.Principal
		host      netip.Addr
		operation wire.Operation
		resource  wire.Resource
	}
	key := maphash.Comparable(d.seed, denial{attempt.Principal, attempt.Host, attempt.Operation, attempt.Resource})
	principal, now := maphash.Comparable(d.seed, attempt.Principal), d.now()
	d.mu.Lock()
	defer d.mu.Unlock()
	if now >= d.until {
		d.until, d.overflowed = now.Add(logInterval), false
		clear(d.logged)
		clear(d.byPrincipal)
	}
	if d.logged[key] {
		return false, false
	}
	if len(d.logged) >= maxLines || d.byPrincipal[principal] >= maxLinesPerPrincipal {
		overflow, d.overflowed = !d.overflowed, true
		return false, overflow
	}
	d.logged[key] = true
	d.byPrincipal[principal]++
	return true, false
}

func shortened(name string) string {
	if len(name) > maxLoggedNameBytes {
		return strings.ToValidUTF8(name[:maxLoggedNameBytes], "") + "..."
	}
	return name
}
