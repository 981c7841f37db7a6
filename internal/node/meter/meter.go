// Package meter follows the connections of a broker's client listeners. It feeds their requests to one
// activity.Ledger, which serves both the metrics and the plugin's top and clients commands.
package meter

import (
	"sync"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Meter is safe for concurrent use.
type Meter struct {
	now         func() ident.Instant
	connections connections

	mu     sync.Mutex // taken once for each request
	ledger *activity.Ledger
}

// New returns an empty Meter.
func New(now func() ident.Instant) *Meter {
	return &Meter{now: now, connections: newConnections(now()), ledger: activity.NewLedger(now())}
}

// Observe fits wire.ServerConfig.Observe.
func (m *Meter) Observe(c activity.Connection, oldPassword func() bool) wire.Observer {
	o := &observer{meter: m, state: connection{Connection: c, oldPassword: oldPassword, opened: m.now()}}
	m.connections.add(o)
	return o
}

// Load returns the recent load, or false for an unknown dimension.
func (m *Meter) Load(by activity.Dimension) (activity.Load, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ledger.Load(m.now(), by)
}

// MetadataChanged ends the series of deleted topics.
func (m *Meter) MetadataChanged(delta *metadata.Delta, _ *metadata.Image) {
	for _, topic := range delta.DeletedTopics() {
		m.mu.Lock()
		m.ledger.TopicDeleted(topic.Name)
		m.mu.Unlock()
	}
}

// observer implements wire.Observer.
type observer struct {
	meter *Meter

	mu    sync.Mutex
	state connection
}

func (o *observer) Software(name, version string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.state.Software, o.state.Version = name, version
}

func (o *observer) Completed(r *activity.Request) {
	m := o.meter
	now := m.now()
	o.mu.Lock()
	o.state.completed(now, r)
	o.mu.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ledger.Add(now, r)
}

func (o *observer) Closed() { o.meter.connections.close(o, o.snapshot()) }

func (o *observer) snapshot() connection {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.state
}
