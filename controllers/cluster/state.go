package cluster

import (
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Reach says how the operator stands to the metadata quorum.
type Reach int

const (
	// Starting means that no voter has answered since the connection was made.
	Starting Reach = iota
	// Following means that the quorum has a leader and the operator reads its log.
	Following
	// NoLeader means that voters answer, and none of them knows a leader.
	NoLeader
	// Disconnected means that no voter answers.
	Disconnected
)

// String is for logs.
func (r Reach) String() string {
	return [...]string{"Starting", "Following", "NoLeader", "Disconnected"}[r]
}

// State is what is known of a cluster at one moment.
type State struct {
	// Image is the committed metadata, nil until it reached the quorum leader's high watermark once. It stays as it
	// was while the quorum can't be reached.
	Image *metadata.Image
	// AwaitsImport means that AfterImport has hidden Image.
	AwaitsImport bool
	// Leader of the metadata quorum, ident.NoNode when none is known, and its epoch.
	Leader ident.NodeID
	Epoch  ident.Epoch
	// Voters is the committed voter set as of Image; empty while Image is nil or no set was read. It is not to be
	// changed.
	Voters []Voter
	// Reach says whether Leader and Image are the newest there are. Since is when it last entered or left Following, so
	// an outage keeps its start while voters come and go.
	Reach Reach
	Since time.Time
	// lossy are the last elections by which records may have been lost, of the time that the operator has followed. It is
	// not written to: a new one takes its place.
	lossy map[ident.TopicPartition]metadata.Election
	// Exits are the ISR exits since the last snapshot that the operator loaded. It may be nil.
	Exits *ISRExitLog
	// RoundTrip is the latency to the voters that timeouts must allow for. It is first measured when requests fail.
	RoundTrip time.Duration
	// Tried are the addresses that did not answer, when Reach is Disconnected.
	Tried []string
}

// rewindAfter is far longer than a deposed quorum leader keeps responding.
const rewindAfter = time.Minute

// Lags reports whether Image has yet to reach the metadata offset of a stored status, as after a restart of the operator.
// If a leader has been followed for rewindAfter without reaching it, the quorum has started on older volumes, and the
// status is the outdated one. The wait also ends during an outage, or that status would stay Ready throughout it.
func (s State) Lags(statusOffset int64, now time.Time) bool {
	if s.Image == nil || now.Sub(s.Since) >= rewindAfter {
		return false
	}
	offset, _ := s.Image.Position()
	return int64(offset) < statusOffset
}

// LossyElection returns the last election of a partition by which records may have been lost, of those that the operator
// has seen; the zero value when it saw none. The metadata itself may not tell of it any more.
func (s State) LossyElection(partition ident.TopicPartition) metadata.Election {
	return s.lossy[partition]
}

// WithElections returns the state with the lossy elections of a step of the metadata.
func (s State) WithElections(d *metadata.Delta) State {
	var lossy map[ident.TopicPartition]metadata.Election
	change := func() {
		if lossy == nil {
			if lossy = maps.Clone(s.lossy); lossy == nil {
				lossy = map[ident.TopicPartition]metadata.Election{}
			}
		}
	}
	for _, e := range d.Elections() {
		if e.Kind.Lossy() && !AwaitsRestore(s.Image, e.Partition) { // Such a partition has nothing to lose yet.
			change()
			lossy[e.Partition] = e
		}
	}
	for _, topic := range d.DeletedTopics() {
		for index := range topic.Partitions() {
			id := ident.TopicPartition{Topic: topic.ID, Index: index}
			if _, there := s.lossy[id]; there {
				change()
				delete(lossy, id)
			}
		}
	}
	if lossy != nil {
		s.lossy = lossy
	}
	return s
}

// Voter is a member of the voter set: a node with a certain directory (KIP-853).
type Voter struct {
	ID          ident.NodeID
	DirectoryID ident.UUID
}

// Target is where the nodes of a ReplicaSet are.
type Target struct {
	ReplicaSet types.NamespacedName
	UID        types.UID
	ClusterID  ident.UUID
	// Voters are the addresses, host:port, of the voters' CONTROLLER listeners.
	Voters map[ident.NodeID]string
	// Facts are the addresses, host:port, of the nodes' HTTP listeners.
	Facts map[ident.NodeID]string
	// Tiering has the pods of the nodes that have a bucket. Only those are asked for their tiering reports.
	Tiering map[ident.NodeID]types.UID
	// TLS has the operator's certificate for new connections. They use plaintext if it is nil.
	TLS *mtls.Store
}
