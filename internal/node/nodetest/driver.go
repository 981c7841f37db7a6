package nodetest

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// DataDir is the data directory of BrokerConfig.
const DataDir = "/data"

// Incarnation is the incarnation id of the broker under test.
var Incarnation = ident.UUID{0: 1, 15: 99}

// BrokerConfig returns the configuration of broker 0.
func BrokerConfig() config.Config {
	return config.Config{
		NodeID: 0, Data: true, DirectoryID: UUID(9, 0), DataDir: DataDir, Timing: config.DefaultTiming(),
		ClientListeners: []config.ClientListener{{Name: "EXTERNAL", Advertised: "broker.invalid:1"}}, AdvertisedInternal: "broker.invalid:2",
		ClusterID: ident.UUID{0: 7, 15: 200}, ReplicaLagTimeMax: time.Hour,
		TopicDefaults: config.TopicDefaults(1, false), DefaultReplicationFactor: 1, DefaultPartitions: 1,
	}
}

// Driver plays the metadata log and the clients of one broker.
type Driver struct {
	T      testing.TB
	NodeID ident.NodeID
	API    wire.Handler
	// Subscribers receive each metadata change.
	Subscribers []func(*metadata.Delta, *metadata.Image)
	// Settle waits until the broker has opened its logs.
	Settle func()
	// Committed is the metadata up to Offset.
	Committed *metadata.Image
	Offset    ident.Offset
}

// Commit commits records without waiting for logs to open.
func (d *Driver) Commit(records ...metadata.Record) {
	d.T.Helper()
	delta := metadata.NewDelta(d.Committed)
	for _, r := range records {
		if err := delta.Replay(r); err != nil {
			d.T.Fatal(err)
		}
	}
	d.Offset++
	d.Committed = delta.Image(d.Offset, 1)
	for _, notify := range d.Subscribers {
		notify(delta, d.Committed)
	}
}

// Apply commits records and waits until all logs are open.
func (d *Driver) Apply(records ...metadata.Record) {
	d.T.Helper()
	d.Commit(records...)
	d.Settle()
}

// Register commits the registrations of this broker and of others.
func (d *Driver) Register(others ...ident.NodeID) {
	d.T.Helper()
	d.Apply(d.Registrations(others...)...)
}

// Registrations returns the records that register this broker and others, each with epoch 100 + id.
func (d *Driver) Registrations(others ...ident.NodeID) []metadata.Record {
	var records []metadata.Record
	for _, id := range append([]ident.NodeID{d.NodeID}, others...) {
		r := &metadata.RegisterBrokerRecord{Version: 3, BrokerID: id, BrokerEpoch: int64(100 + id), IncarnationID: UUID(8, id), LogDirs: []ident.UUID{UUID(9, id)}}
		if id == d.NodeID {
			r.IncarnationID = Incarnation
		}
		records = append(records, r)
	}
	return records
}
