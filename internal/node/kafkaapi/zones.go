package kafkaapi

import (
	"cmp"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// zoneDirectory knows the zones of brokers and clients, and has the counters of the traffic with each. Only the metadata
// creates a zone: a client's address or rack merely selects one.
type zoneDirectory struct {
	*prometheus.CounterVec
	rack    string // of this broker
	now     func() ident.Instant
	started ident.Instant
	table   atomic.Pointer[zoneTable]
}

// zoneTable is replaced as a whole, so requests need no lock.
type zoneTable struct {
	addresses clientzone.Map
	// hadAddresses stays set when the map is removed, because consumers then still have to leave the followers.
	hadAddresses bool

	named   map[string]*zone
	brokers map[ident.NodeID]*peerBroker
	// unknown is for a peer without a zone, and other for a consumer whose rack is not in named.
	unknown, other *zone
	series         map[seriesLabels]bool
}

type seriesLabels struct{ kind, source, destination string }

// zone has the counters of this broker's traffic with one zone. Those that no peer in it can use are nil.
type zone struct {
	name                           string // empty for zoneTable.unknown and zoneTable.other
	hasBroker                      bool
	produced, replicated, consumed prometheus.Counter
}

type peerBroker struct {
	zone *zone
	sent *followerLoad
}

func newZoneDirectory(rack string, now func() ident.Instant) *zoneDirectory {
	d := &zoneDirectory{rack: rack, now: now, started: now(), CounterVec: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "highwater_zone_traffic_bytes_total",
		Help: "Bytes of records that this node appended for producers (produce) or sent to followers (replication) and consumers (consume). " +
			"A zone is a registered broker's rack, a zone of spec.rack.clientZones, other or unknown.",
	}, []string{"kind", "source_zone", "destination_zone"})}
	d.table.Store(&zoneTable{})
	d.update(metadata.Empty())
	return d
}

// metadataChanged follows the brokers and the map of addresses. Calls must not overlap.
func (d *zoneDirectory) metadataChanged(delta *metadata.Delta, image *metadata.Image) {
	if len(delta.ChangedBrokers()) > 0 || !brokerconfig.SameClientZones(delta.Base(), image) {
		d.update(image)
	}
}

// update creates the series of the current zones, and deletes those of former ones.
func (d *zoneDirectory) update(image *metadata.Image) {
	previous := d.table.Load()
	t := &zoneTable{
		addresses: brokerconfig.ClientZonesOf(image),
		named:     map[string]*zone{}, brokers: map[ident.NodeID]*peerBroker{}, series: map[seriesLabels]bool{},
	}
	t.hadAddresses = previous.hadAddresses || len(t.addresses) > 0
	counter := func(kind, source, destination string) prometheus.Counter {
		labels := seriesLabels{kind, zoneLabel(source), zoneLabel(destination)}
		t.series[labels] = true
		return d.WithLabelValues(labels.kind, labels.source, labels.destination)
	}
	named := func(name string) *zone {
		if t.named[name] == nil {
			t.named[name] = &zone{name: name, consumed: counter("consume", d.rack, name)}
		}
		return t.named[name]
	}
	t.unknown = &zone{produced: counter("produce", "", d.rack), replicated: counter("replication", d.rack, ""), consumed: counter("consume", d.rack, "")}
	t.other = &zone{consumed: counter("consume", d.rack, clientzone.Other)}
	for _, r := range t.addresses {
		named(r.Zone).produced = counter("produce", r.Zone, d.rack)
	}
	for broker := range image.Brokers() {
		peer := &peerBroker{zone: t.unknown}
		if broker.Rack != nil && *broker.Rack != "" {
			peer.zone = named(*broker.Rack)
			peer.zone.hasBroker, peer.zone.replicated = true, counter("replication", d.rack, *broker.Rack)
		}
		if known := previous.brokers[broker.ID]; known != nil {
			peer.sent = known.sent
		} else {
			peer.sent = &followerLoad{ledger: activity.NewLedger(d.started)} // The windows of all followers then coincide.
		}
		t.brokers[broker.ID] = peer
	}
	d.table.Store(t)
	for labels := range previous.series {
		if !t.series[labels] {
			d.DeleteLabelValues(labels.kind, labels.source, labels.destination)
		}
	}
}

// zoneLabel returns the label value for a zone. Prometheus' client panics on invalid UTF-8.
func zoneLabel(name string) string {
	return cmp.Or(strings.ToValidUTF8(name, "\uFFFD"), clientzone.Unknown)
}

// clientConnection adds the zone and the redirects to the Observer of a connection on a client listener.
type clientConnection struct {
	wire.Observer
	address netip.Addr
	// located caches the address's zone until the table changes.
	located atomic.Pointer[location]
	// redirectable is set if the client's software is safe to redirect.
	redirectable atomic.Bool

	mu        sync.Mutex
	redirects clientzone.Redirects
}

func newClientConnection(observer wire.Observer, c *activity.Connection) *clientConnection {
	address, _ := netip.ParseAddr(c.Host) // No range contains an invalid one.
	connection := &clientConnection{Observer: observer, address: address}
	connection.redirectable.Store(clientzone.LeavesCrashedFollower(c.Software, c.Version))
	return connection
}

// Software implements wire.Observer.
func (c *clientConnection) Software(name, version string) {
	c.redirectable.Store(clientzone.LeavesCrashedFollower(name, version))
	c.Observer.Software(name, version)
}

// location is a client's zone in a table.
type location struct {
	table *zoneTable
	zone  *zone
}

// connectionOf returns nil for a request that did not arrive on a client listener.
func connectionOf(req *wire.Request) *clientConnection {
	c, _ := req.Observer().(*clientConnection)
	return c
}

// locate returns the zone of a client's address. If the map has none, a consumer's rack decides.
func (d *zoneDirectory) locate(req *wire.Request, rack string) location {
	t := d.table.Load()
	if c := connectionOf(req); c != nil && len(t.addresses) > 0 {
		cached := c.located.Load()
		if cached == nil || cached.table != t {
			cached = &location{t, t.named[t.addresses.Lookup(c.address)]}
			c.located.Store(cached)
		}
		if cached.zone != nil {
			return *cached
		}
	}
	if rack == "" {
		return location{t, t.unknown}
	}
	return location{t, cmp.Or(t.named[rack], t.other)}
}
