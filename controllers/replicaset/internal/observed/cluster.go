package observed

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Cluster is what the connection to the cluster provides. It is zero without one.
type Cluster struct {
	// State is the latest known metadata. Its Image is nil until the metadata has been read, and may be stale unless
	// Confirmed is true.
	State cluster.State
	// Quorum is the leader's view of the quorum. It is nil unless the leader has confirmed that State is current.
	Quorum *cluster.QuorumState

	// Offline has the nodes whose data directory is offline.
	Offline map[int32]nodeapi.Fact
	// Reports has each node's last report, which is zero until the node has responded.
	Reports map[int32]nodeapi.Report
	// Metadata is how each node follows the metadata log. Call AckNodeEvents once that is in the status.
	Metadata map[int32]cluster.NodeMetadata

	// The remaining fields belong to the connection from which State was read. Requests through them do not change State.
	Admin              cluster.Admin
	Maintenance        cluster.Maintenance
	Book               *cluster.FactBook
	CertificateReports cluster.CertificateReports
	Features           cluster.Features
}

// ReadCluster reads the metadata, and waits up to confirmTimeout for the quorum leader to confirm it.
func ReadCluster(ctx context.Context, connection cluster.Connection) Cluster {
	c := Cluster{Admin: connection.Admin(), CertificateReports: connection, Features: connection, Maintenance: connection, Book: connection.Facts()}
	c.State, c.Quorum = confirmState(ctx, connection)
	return c
}

// WithNodeEvents returns c with what the nodes have reported about themselves.
func (c Cluster) WithNodeEvents(nodes []specs.Node) Cluster {
	if c.Book == nil {
		return c
	}
	c.Offline, c.Reports, c.Metadata = map[int32]nodeapi.Fact{}, map[int32]nodeapi.Report{}, map[int32]cluster.NodeMetadata{}
	for _, node := range nodes {
		if fact, offline := c.Book.LogDirOffline(c.State.Image, ident.NodeID(node.ID)); offline {
			c.Offline[node.ID] = fact
		}
		// In this order, the report is at least as recent as the incarnation in Metadata.
		c.Metadata[node.ID] = c.Book.Metadata(ident.NodeID(node.ID))
		c.Reports[node.ID] = c.Book.Report(ident.NodeID(node.ID))
	}
	return c
}

// AckNodeEvents acknowledges the node events in c.Metadata, which lets the connection discard them. Call it only after
// the status and its events are written.
func (c Cluster) AckNodeEvents() {
	if c.Book == nil {
		return
	}
	for id, reported := range c.Metadata {
		c.Book.WrittenDown(ident.NodeID(id), reported)
	}
}

// Confirmed reports whether State includes everything that was committed before it was read. It implies State.Image != nil.
func (c Cluster) Confirmed() bool { return c.Quorum != nil }

// confirmTimeout bounds how long an unresponsive quorum leader can delay a reconciliation. A slow link adds
// confirmRoundTrips: 3 to connect, 1 for the request and 2 for the metadata to arrive.
const (
	confirmTimeout    = time.Second
	confirmRoundTrips = 6
)

// confirmState returns a state that includes everything committed before the call, and the leader's view of the
// quorum. If the leader does not confirm that, it returns the latest known state and a nil quorum.
func confirmState(ctx context.Context, connection cluster.Connection) (cluster.State, *cluster.QuorumState) {
	state := connection.State()
	if state.Reach != cluster.Following || state.Image == nil {
		return state, nil
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout+confirmRoundTrips*state.RoundTrip)
	defer cancel()
	quorum, err := connection.Admin().Quorum(ctx)
	if err == nil {
		err = wait.PollUntilContextCancel(ctx, 2*time.Millisecond, true, func(context.Context) (bool, error) {
			if state = connection.State(); state.Reach != cluster.Following || state.Image == nil {
				return false, cluster.ErrNoQuorumLeader
			}
			offset, _ := state.Image.Position()
			return int64(offset)+1 >= quorum.HighWatermark, nil
		})
	}
	if err != nil {
		log.FromContext(ctx).V(1).Info("failed to confirm that the metadata is current", "error", err.Error())
		return connection.State(), nil
	}
	return state, &quorum
}

// RackOf returns a broker's registered rack, or "". image may be nil.
func RackOf(image *metadata.Image, id int32) string {
	if image != nil {
		if broker, found := image.Broker(ident.NodeID(id)); found && broker.Rack != nil {
			return *broker.Rack
		}
	}
	return ""
}

// RefOf returns the partition of a replica.
func RefOf(r gate.Replica) cluster.PartitionRef {
	return cluster.PartitionRef{Topic: r.Topic, Index: r.Index}
}
