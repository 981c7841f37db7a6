package source

import (
	"cmp"
	"context"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// MaxBrokers limits the brokers of a source, and with that a broker's connections to it.
const MaxBrokers = 256

var (
	validHost      = regexp.MustCompile(`^[A-Za-z0-9_.:-]{1,253}$`)
	validClusterID = regexp.MustCompile(`^[A-Za-z0-9_.:=+/-]{0,128}$`)
)

// Metadata is a validated Metadata response.
type Metadata struct {
	ClusterID string
	// Brokers has the addresses by id.
	Brokers map[int32]string
	Topics  map[string]Topic
}

// Topic has either a problem or partitions.
type Topic struct {
	ID         ident.UUID
	Problem    *nodeapi.MirrorProblem
	Partitions []Leader
}

// Leader is the leader of a partition. Its address is empty if there is none.
type Leader struct {
	Address string
	Epoch   int32
}

// Cluster sends requests that any broker can serve. It is not safe for concurrent use.
type Cluster struct {
	client *Client
	conn   *Conn
	// known has the brokers of the last response, in case the bootstrap servers are down. attempt selects the next address.
	known     []string
	attempt   int
	roundTrip time.Duration
}

// Cluster returns a connection that the caller closes.
func (c *Client) Cluster() *Cluster { return &Cluster{client: c} }

// Close closes the socket. A later request opens another.
func (c *Cluster) Close() {
	if c.conn != nil {
		c.conn.Close()
	}
}

// Rotate directs the next request to another address.
func (c *Cluster) Rotate() {
	c.Close()
	c.conn, c.attempt = nil, c.attempt+1
}

// RoundTrip estimates the round trip to the broker that has responded last. It is 0 without one.
func (c *Cluster) RoundTrip() time.Duration { return c.roundTrip }

// Addresses returns the number of rotations after which every broker has had its turn.
func (c *Cluster) Addresses() int { return len(c.client.bootstrap) + len(c.known) }

// maxAttempts limits the brokers that one request tries.
const maxAttempts = 3

// Any sends the request that build returns to one broker after the other, until one responds.
func Any[R kmsg.Response](ctx context.Context, c *Cluster, build func() kmsg.Request, use func(R)) (first *nodeapi.MirrorProblem) {
	addresses := slices.Concat(c.client.bootstrap, c.known)
	for range min(maxAttempts, len(addresses)) {
		if c.conn == nil {
			c.conn = c.client.Conn(addresses[c.attempt%len(addresses)])
		}
		problem := Do(ctx, c.conn, build(), use)
		if problem == nil {
			c.roundTrip = c.conn.fastest
			return nil
		} else if first == nil {
			first = problem
		}
		c.Rotate()
	}
	return first
}

// Metadata describes the brokers and the named topics, or all topics if names is nil. It keeps only the selected topics, and
// never an internal one.
func (c *Cluster) Metadata(ctx context.Context, names []string, selected func(topic string) bool) (m Metadata, invalid *nodeapi.MirrorProblem) {
	build := func() kmsg.Request {
		request := kmsg.NewPtrMetadataRequest()
		if names != nil {
			request.Topics = make([]kmsg.MetadataRequestTopic, len(names))
		}
		for i := range names {
			request.Topics[i].Topic = &names[i]
		}
		return request
	}
	if problem := Any(ctx, c, build, func(r *kmsg.MetadataResponse) { m, invalid = parseMetadata(r, selected) }); problem != nil {
		return Metadata{}, problem
	}
	c.known = slices.Sorted(maps.Values(m.Brokers))
	return m, invalid
}

func parseMetadata(r *kmsg.MetadataResponse, selected func(topic string) bool) (Metadata, *nodeapi.MirrorProblem) {
	m := Metadata{Brokers: map[int32]string{}, Topics: map[string]Topic{}}
	if r.ClusterID != nil {
		m.ClusterID = *r.ClusterID
	}
	if len(r.Brokers) > MaxBrokers || !validClusterID.MatchString(m.ClusterID) {
		return Metadata{}, nodeapi.Problemf(nodeapi.MirrorInvalid, "the source has more than %d brokers, or an invalid cluster id", MaxBrokers)
	}
	for _, b := range r.Brokers {
		if !validHost.MatchString(b.Host) || b.Port < 1 || b.Port > 65535 {
			return Metadata{}, nodeapi.Problemf(nodeapi.MirrorInvalid, "broker %d of the source advertises an invalid address", b.NodeID)
		}
		m.Brokers[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	for _, t := range r.Topics {
		if t.Topic == nil || t.IsInternal || topicname.Check(*t.Topic) != nil || topicname.IsInternal(*t.Topic) || !selected(*t.Topic) {
			continue
		}
		if m.Topics[*t.Topic] = parseTopic(t, m.Brokers); len(m.Topics) > nodeapi.MaxMirrorTopics {
			return Metadata{}, nodeapi.Problemf(nodeapi.MirrorInvalid, "spec.topics selects more than %d topics; divide them among several Mirrors", nodeapi.MaxMirrorTopics)
		}
	}
	return m, nil
}

func parseTopic(t kmsg.MetadataResponseTopic, brokers map[int32]string) Topic {
	if problem := ProblemOf(t.ErrorCode, "the request for the topic's metadata"); problem != nil {
		return Topic{Problem: problem}
	}
	topic := Topic{ID: t.TopicID, Partitions: make([]Leader, len(t.Partitions))}
	slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
	for i, p := range t.Partitions {
		if int(p.Partition) != i {
			return Topic{Problem: nodeapi.Problemf(nodeapi.MirrorInvalid, "the source's partitions are not numbered consecutively")}
		}
		topic.Partitions[p.Partition] = Leader{Address: brokers[p.Leader], Epoch: p.LeaderEpoch}
	}
	return topic
}
