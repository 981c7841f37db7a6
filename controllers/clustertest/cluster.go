package clustertest

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Cluster is a cluster of which a test is the master. It is safe for concurrent use.
type Cluster struct {
	mu      sync.Mutex
	state   cluster.State
	image   *metadata.Image
	offset  ident.Offset
	random  counter
	exits   cluster.ISRExitLog
	targets []cluster.Target
	open    map[*connection]struct{}
	facts   *cluster.FactBook
	lives   map[ident.NodeID]byte // which incarnation of a node it is, from 1
	// tellings are what nodes have to tell of themselves; deaf, when acknowledgements do not reach them.
	tellings map[ident.NodeID]*telling
	deaf     bool
	quorum   cluster.QuorumState
	held     error // what AddVoter answers meanwhile
	calls    []string
	refuse   error
	made     func()
	lagging  *cluster.State // what the operator sees instead of state
	sizes    map[cluster.PartitionRef]int64
	sizesErr error
	features map[string][]metadata.SupportedFeature // by address
	// loadCertificates may be nil. certificates has its latest results.
	loadCertificates func(set types.NamespacedName, node ident.NodeID) *mtls.Status
	certificates     map[ident.NodeID]*mtls.Status

	notifications int
}

// New returns a cluster whose metadata can be read and is empty. It is quiet until Follow.
func New() *Cluster {
	c := &Cluster{
		state: cluster.State{Leader: ident.NoNode, Epoch: ident.UnknownEpoch},
		image: metadata.Empty(), offset: -1,
		open:     map[*connection]struct{}{},
		lives:    map[ident.NodeID]byte{},
		tellings: map[ident.NodeID]*telling{},
		features: map[string][]metadata.SupportedFeature{},

		certificates: map[ident.NodeID]*mtls.Status{},
	}
	c.facts = c.newBook()
	return c
}

type connection struct {
	cluster.Requester
	cluster *Cluster
	target  cluster.Target
	notify  func(cluster.Change)
}

// Open is a cluster.Opener that ends here whatever the target is.
func (c *Cluster) Open(target cluster.Target, notify func(cluster.Change)) cluster.Connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := &connection{c.request, c, target, notify}
	c.open[k] = struct{}{}
	c.targets = append(c.targets, target)
	return k
}

func (k *connection) State() cluster.State {
	k.cluster.mu.Lock()
	defer k.cluster.mu.Unlock()
	return *cmp.Or(k.cluster.lagging, &k.cluster.state)
}
func (k *connection) Retarget(target cluster.Target) {
	k.cluster.mu.Lock()
	defer k.cluster.mu.Unlock()
	k.target = target
	k.cluster.targets = append(k.cluster.targets, target)
}
func (k *connection) Admin() cluster.Admin { return admin{k.Requester.Admin(), k.cluster} }
func (k *connection) Facts() *cluster.FactBook {
	k.cluster.mu.Lock()
	defer k.cluster.mu.Unlock()
	return k.cluster.facts
}
func (k *connection) Close() {
	k.cluster.mu.Lock()
	defer k.cluster.mu.Unlock()
	delete(k.cluster.open, k)
}

// Lag keeps what is committed from now on from the operator, until catchUp is called.
func (c *Cluster) Lag() (catchUp func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.state
	c.lagging = &now
	return func() {
		c.mu.Lock()
		c.lagging = nil
		c.mu.Unlock()
		c.tell(nil, true)
	}
}

// Connections is how many are open.
func (c *Cluster) Connections() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

// Notifications counts the changes that were announced to connections, whether or not any was open.
func (c *Cluster) Notifications() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.notifications
}

// Targets are all targets that were connected to, in order.
func (c *Cluster) Targets() []cluster.Target {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.targets)
}

// Follow lets a voter lead, and the operator read the metadata.
func (c *Cluster) Follow(leader ident.NodeID, epoch ident.Epoch) {
	c.mu.Lock()
	c.state = cluster.State{Image: c.image, Leader: leader, Epoch: epoch, Reach: cluster.Following, Since: time.Now(), Voters: c.voterSet(), Exits: &c.exits}
	c.quorum.Leader = leader
	c.mu.Unlock()
	c.tell(nil, true)
}

// Lose makes the quorum's leader unknown, as of the time given.
func (c *Cluster) Lose(reach cluster.Reach, since time.Time, tried ...string) {
	c.mu.Lock()
	c.state.Reach, c.state.Since, c.state.Tried = reach, since, tried
	c.state.Leader = ident.NoNode
	c.mu.Unlock()
	c.tell(nil, true)
}

// SetVoters is the voter set, committed, and what the quorum's leader says of each.
func (c *Cluster) SetVoters(voters ...cluster.ReplicaState) {
	c.mu.Lock()
	c.quorum.Voters = slices.Clone(voters)
	c.commitVoters()
	c.mu.Unlock()
	c.tell(nil, false)
}

// AppendVoters is the voter set that the quorum's leader has appended, and not committed yet.
func (c *Cluster) AppendVoters(voters ...cluster.ReplicaState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.quorum.Voters = slices.Clone(voters)
}

// SetObservers is what the quorum's leader says of those who follow without a vote.
func (c *Cluster) SetObservers(observers ...cluster.ReplicaState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.quorum.Observers = slices.Clone(observers)
}

// HoldVoters makes AddVoter answer an error, until it is called with nil.
func (c *Cluster) HoldVoters(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = err
}

// Opened lets a node tell which directory it has.
func (c *Cluster) Opened(id ident.NodeID, directory ident.UUID) {
	c.mu.Lock()
	c.facts.Opened(id, directory)
	c.mu.Unlock()
	c.tell(nil, false)
}

// voterSet and commitVoters: the lock is held.
func (c *Cluster) voterSet() []cluster.Voter {
	var set []cluster.Voter
	for _, v := range c.quorum.Voters {
		set = append(set, v.Voter)
	}
	return set
}

func (c *Cluster) commitVoters() {
	if c.state.Reach == cluster.Following {
		c.state.Voters = c.voterSet()
	}
}

// Fact hands in what a node tells of a topic, which is an ISRChange when its kind is not set.
func (c *Cluster) Fact(node ident.NodeID, topic string, f nodeapi.Fact) {
	c.mu.Lock()
	if t, found := c.image.Topic(topic); found {
		f.TopicID = t.ID
	}
	if f.Kind == "" {
		f.Kind = nodeapi.ISRChange
	}
	c.facts.Add(node, c.incarnation(node), f)
	c.mu.Unlock()
	c.tell([]string{topic}, false)
}

// LoseDirectory lets a node tell that it can't use its directory, and the quorum fence it when it is a data node.
func (c *Cluster) LoseDirectory(id ident.NodeID, reason, message string) {
	c.mu.Lock()
	c.facts.Add(id, c.incarnation(id), nodeapi.Fact{Kind: nodeapi.LogDirOffline, Index: -1, Replica: id, Reason: reason, Message: message})
	_, registered := c.image.Broker(id)
	c.mu.Unlock()
	c.tell(nil, true)
	if registered {
		c.Fence(id, true)
	}
}

// Begin lets a node begin another incarnation.
func (c *Cluster) Begin(id ident.NodeID) {
	c.mu.Lock()
	c.incarnation(id)
	c.lives[id]++
	c.facts.Began(id, c.incarnation(id))
	delete(c.tellings, id)
	c.mu.Unlock()
	c.tell(nil, true)
}

// Restart lets a data node begin another incarnation and serve in it.
func (c *Cluster) Restart(id ident.NodeID, directory ident.UUID) {
	c.Begin(id)
	c.Register(map[ident.NodeID]ident.UUID{id: directory})
}

// ForgetFacts is what a start of the operator does to the facts of nodes that it can't reach.
func (c *Cluster) ForgetFacts() {
	c.mu.Lock()
	c.facts = c.newBook()
	c.mu.Unlock()
	c.tell(nil, true)
}

// incarnation is the one that a node is in. The lock is held.
func (c *Cluster) incarnation(id ident.NodeID) ident.UUID {
	if c.lives[id] == 0 {
		c.lives[id] = 1
	}
	return ident.UUID{byte(id), c.lives[id]}
}

// Commit adds records to the metadata; as with a real cluster nobody is told of those that change nothing. Records that do
// not fit are a mistake of the test and panic.
func (c *Cluster) Commit(records ...metadata.Record) {
	c.commit(func() []metadata.Record { return records })
}

// commit adds the records that prepare returns, and holds the lock from before that call.
func (c *Cluster) commit(prepare func() []metadata.Record) {
	if change, changed := c.replay(prepare); changed {
		c.broadcast(change)
	}
}

func (c *Cluster) replay(prepare func() []metadata.Record) (change cluster.Change, changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before, delta := c.image, metadata.NewDelta(c.image)
	for _, record := range prepare() {
		metadata.Pinned.Stamp(record)
		if err := delta.Replay(record); err != nil {
			panic(err)
		}
		c.offset++
	}
	c.image = delta.Image(c.offset, max(c.state.Epoch, 1))
	c.exits.Add(delta, c.image)
	if c.state.Reach == cluster.Following {
		c.state = c.state.WithElections(delta)
		c.state.Image = c.image
	}
	return cluster.ChangeOf(types.NamespacedName{}, observer.Step{Old: before, New: c.image, Delta: delta})
}

func (c *Cluster) tell(topics []string, everything bool) {
	c.broadcast(cluster.Change{Topics: topics, Everything: everything})
}

// broadcast sends a change to every open connection.
func (c *Cluster) broadcast(change cluster.Change) {
	c.mu.Lock()
	c.notifications++
	notify := map[*connection]cluster.Target{}
	for k := range c.open {
		notify[k] = k.target
	}
	c.mu.Unlock()
	for k, target := range notify {
		change.ReplicaSet = target.ReplicaSet
		k.notify(change)
	}
}

// Register registers and unfences data nodes with their directories. Each registration has a larger broker epoch than
// all earlier ones, and keeps the rack of the broker's previous registration.
func (c *Cluster) Register(directories map[ident.NodeID]ident.UUID) {
	for _, id := range slices.Sorted(maps.Keys(directories)) {
		var rack *string
		if previous, registered := c.broker(id); registered {
			rack = previous.Rack
		}
		c.register(id, directories[id], rack)
	}
}

// RegisterInRack is Register for one broker in a rack.
func (c *Cluster) RegisterInRack(id ident.NodeID, directory ident.UUID, rack string) {
	c.register(id, directory, &rack)
}

// Upgrade registers a broker again, with the features that a later release supports.
func (c *Cluster) Upgrade(id ident.NodeID, features ...metadata.SupportedFeature) {
	b, _ := c.broker(id)
	c.Commit(&metadata.RegisterBrokerRecord{BrokerID: id, BrokerEpoch: b.Epoch, IncarnationID: b.Incarnation, Rack: b.Rack, LogDirs: b.LogDirs, Features: features})
}

// firstBrokerEpoch is the epoch of a registration at offset 0.
const firstBrokerEpoch = 100

func (c *Cluster) register(id ident.NodeID, directory ident.UUID, rack *string) {
	c.mu.Lock()
	incarnation, epoch := c.incarnation(id), firstBrokerEpoch+int64(c.offset+1)
	c.mu.Unlock()
	c.Commit(&metadata.RegisterBrokerRecord{BrokerID: id, BrokerEpoch: epoch, IncarnationID: incarnation, Rack: rack, LogDirs: []ident.UUID{directory}})
}

// Fence fences or unfences a node.
func (c *Cluster) Fence(id ident.NodeID, fenced bool) {
	change := metadata.Unfence
	if fenced {
		change = metadata.Fence
	}
	broker, registered := c.broker(id)
	if !registered {
		panic(fmt.Sprintf("broker %d is not registered", id))
	}
	c.Commit(&metadata.BrokerRegistrationChangeRecord{BrokerID: id, BrokerEpoch: broker.Epoch, Fenced: change})
}

// ISR commits an ISR, and a leader unless it is metadata.NoLeaderChange.
func (c *Cluster) ISR(topic string, index int32, leader ident.NodeID, isr ...ident.NodeID) {
	c.Commit(&metadata.PartitionChangeRecord{
		TopicID: c.TopicID(topic), PartitionID: index, ISR: isr, Leader: leader, LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
	})
}

// Directory commits the directory of a node's replica; ident.LostDirectory says that it is damaged.
func (c *Cluster) Directory(topic string, index int32, node ident.NodeID, directory ident.UUID) {
	p, found := c.Partition(topic, index)
	if !found {
		panic(fmt.Sprintf("no partition %d of topic %s", index, topic))
	}
	directories := slices.Clone(p.Directories)
	directories[slices.Index(p.Replicas, node)] = directory
	c.Commit(&metadata.PartitionChangeRecord{
		TopicID: c.TopicID(topic), PartitionID: index, Directories: directories, Leader: metadata.NoLeaderChange, LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
	})
}

// TopicID is the id that a topic has, or would have.
func (c *Cluster) TopicID(topic string) ident.UUID {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t, found := c.image.Topic(topic); found {
		return t.ID
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%d", topic, c.offset))
	return ident.UUID(sum[:16])
}

// Partition is what is committed.
func (c *Cluster) Partition(topic string, index int32) (metadata.Partition, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t, found := c.image.Topic(topic); found {
		if p, found := t.Partition(index); found {
			return *p, true
		}
	}
	return metadata.Partition{}, false
}

// Config is a committed topic key.
func (c *Cluster) Config(topic, key string) (string, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.image.Config(metadata.ResourceTopic, topic).Get(key)
}

// BrokerConfigs returns the committed cluster default.
func (c *Cluster) BrokerConfigs() metadata.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.image.Config(metadata.ResourceBroker, metadata.ClusterDefault)
}

// Image returns the committed metadata.
func (c *Cluster) Image() *metadata.Image {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.image
}

// broker returns the committed registration of a broker.
func (c *Cluster) broker(id ident.NodeID) (*metadata.Broker, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.image.Broker(id)
}
