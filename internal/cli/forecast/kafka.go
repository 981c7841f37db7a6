package forecast

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/quorum/inmemory"
)

// Observed is the current state of a cluster. It is zero if the cluster has no quorum leader or does not exist yet.
type Observed struct {
	Image  *metadata.Image
	Quorum cluster.QuorumState
	// Sizes has the bytes of each partition's largest replica. It is nil if they are unknown.
	Sizes map[cluster.PartitionRef]int64
	// Tails has the bytes that a new replica of a tiered partition copies, and Uploads the leader's report on the bucket. They
	// omit the partitions for which that is unknown.
	Tails   map[cluster.PartitionRef]int64
	Uploads map[cluster.PartitionRef]nodeapi.TieredPartition
	// Traffic has the reports of the brokers that sent one.
	Traffic map[ident.NodeID]nodeapi.Traffic
}

// kafka is the simulated cluster, as the reconcilers' connection to it.
type kafka struct {
	cluster.Requester
	// These are nil, because a plan assumes the certificates and does not reconcile Mirrors.
	cluster.CertificateReports
	cluster.Mirroring
	// controller is nil if the metadata is unknown.
	controller *inmemory.Controller
	quorum     cluster.QuorumState
	sizes      map[cluster.PartitionRef]int64
	tails      map[cluster.PartitionRef]int64
	traffic    map[ident.NodeID]nodeapi.Traffic
	book       *cluster.FactBook
	started    map[ident.NodeID]bool
	rec        *recorder
	// initialFeatures are raised without a step.
	initialFeatures []string
	// cause explains a reassignment that the running reconciler requests.
	cause func(topic string, from, to []int32) string
}

func newKafka(observed Observed, defaultMinISR int32, rec *recorder) (k *kafka, err error) {
	k = &kafka{quorum: observed.Quorum, sizes: observed.Sizes, tails: observed.Tails, book: cluster.NewFactBook(), started: map[ident.NodeID]bool{}, rec: rec}
	k.traffic = observed.Traffic
	k.quorum.Voters, k.quorum.Observers = slices.Clone(k.quorum.Voters), slices.Clone(k.quorum.Observers)
	if observed.Image != nil {
		k.controller, err = newController(observed.Image, defaultMinISR)
		k.Requester = func(_ context.Context, request kmsg.Request) (kmsg.Response, error) {
			return k.controller.Request(request)
		}
	}
	return k, err
}

func (k *kafka) State() cluster.State {
	if k.controller == nil || len(k.quorum.Voters) == 0 {
		return cluster.State{Leader: ident.NoNode, Reach: cluster.NoLeader}
	}
	state := cluster.State{Image: k.controller.Image(), Leader: k.quorum.Leader, Reach: cluster.Following}
	for _, v := range k.quorum.Voters {
		state.Voters = append(state.Voters, v.Voter)
	}
	return state
}

func (k *kafka) Admin() cluster.Admin     { return admin{k.Requester.Admin(), k} }
func (k *kafka) Facts() *cluster.FactBook { return k.book }
func (k *kafka) Retarget(cluster.Target)  {}
func (k *kafka) Close()                   {}

func (k *kafka) PartitionBytes(context.Context) (map[cluster.PartitionRef]int64, error) {
	return k.sizes, nil
}

// offset is the position of the metadata log.
func (k *kafka) offset() ident.Offset {
	if k.controller == nil {
		return ident.UnknownOffset
	}
	return k.controller.Offset()
}

// start runs a node with the settings of rs.
func (k *kafka) start(rs *resolved.ReplicaSet, node specs.Node, volume specs.Identity, rack string) error {
	id := ident.NodeID(node.ID)
	k.started[id] = true
	k.book.Opened(id, volume.DirectoryID)
	k.book.Add(id, volume.DirectoryID, nodeapi.Fact{Kind: nodeapi.MetadataCurrent})
	lag, _ := hwv1alpha1.Duration(specs.ReplicaLagTimeMax(rs)).Parse() // The schema admits only valid durations.
	k.book.SetReport(id, nodeapi.Report{Defaults: nodeapi.Defaults{Flush: string(specs.Flush(rs)), ReplicaLagTimeMaxMillis: lag.Milliseconds()}})
	if k.controller == nil {
		return nil
	}
	k.stop(id)
	self := cluster.ReplicaState{Voter: cluster.Voter{ID: id, DirectoryID: volume.DirectoryID}, LogEndOffset: 1}
	switch i := slices.IndexFunc(k.quorum.Voters, func(v cluster.ReplicaState) bool { return v.Voter == self.Voter }); {
	case i >= 0:
		k.quorum.Voters[i] = self
	case volume.First && !volume.Formatted:
		k.quorum.Voters = append(k.quorum.Voters, self)
	default:
		k.quorum.Observers = append(k.quorum.Observers, self)
	}
	k.electQuorumLeader()
	if !node.Role.HoldsData() {
		return nil
	}
	return k.controller.StartBroker(id, volume.DirectoryID, rack)
}

// neverCaughtUp is the lag of a stopped voter.
const neverCaughtUp time.Duration = -1

func (k *kafka) stop(id ident.NodeID) {
	if k.controller == nil {
		return
	}
	k.controller.Fence(id)
	k.quorum.Observers = withoutNode(k.quorum.Observers, id)
	for i := range k.quorum.Voters {
		if k.quorum.Voters[i].ID == id {
			k.quorum.Voters[i].Lag = neverCaughtUp
		}
	}
	k.electQuorumLeader()
}

// electQuorumLeader keeps the leader for as long as it runs. The operator never stops a majority, except to hibernate.
func (k *kafka) electQuorumLeader() {
	var running []ident.NodeID
	for _, v := range k.quorum.Voters {
		if k.quorum.CaughtUp(v.Voter) {
			running = append(running, v.ID)
		}
	}
	if len(running) > 0 && !slices.Contains(running, k.quorum.Leader) {
		k.quorum.Leader = running[0]
	}
}

// replicate lets replicas catch up, and brokers delete the replicas that they no longer have.
func (k *kafka) replicate() {
	if k.controller == nil {
		return
	}
	k.controller.CatchUp(k.started)
	for broker := range k.controller.Image().Brokers() {
		if broker.Active() {
			k.book.Settled(broker.ID, k.offset(), nil)
		}
	}
}

// rack returns the rack that a broker last registered with.
func (k *kafka) rack(id int32) string {
	if k.controller == nil {
		return ""
	}
	return RackOf(k.controller.Image(), id)
}

// RackOf returns a broker's rack, or "" if it has none or is not registered.
func RackOf(image *metadata.Image, id int32) string {
	if broker, registered := image.Broker(ident.NodeID(id)); registered && broker.Rack != nil {
		return *broker.Rack
	}
	return ""
}

func withoutNode(replicas []cluster.ReplicaState, id ident.NodeID) []cluster.ReplicaState {
	return slices.DeleteFunc(slices.Clone(replicas), func(r cluster.ReplicaState) bool { return r.ID == id })
}
