package activity

import (
	"time"

	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
)

// The queries that a broker serves. A result omits the topics and groups that the caller may not describe. Unless the
// caller may describe the cluster, it also omits the principals of other tenants, and the zero Key.
const (
	LoadQuery        brokerquery.Kind[Dimension, Load]               = "load"
	ConnectionsQuery brokerquery.Kind[ConnectionFilter, Connections] = "connections"
)

// Dimension selects the fields of a Key.
type Dimension string

// The dimensions.
const (
	ByTopic     Dimension = "topic"
	ByPrincipal Dimension = "principal"
	ByClient    Dimension = "client"
	// ByGroup has a Key with only Group for the requests that name one. A Fetch request does not, so it has a Key with
	// Client and Topic, which the reader can match with the groups' members.
	ByGroup Dimension = "group"
	// ByReplicatedTopic has the bytes that the broker has sent to followers, which no other dimension includes.
	ByReplicatedTopic Dimension = "replicatedTopic"
)

// Key names an entry of a table. The zero Key has the sum of the entries that the table had no room for.
type Key struct {
	Client
	Topic string `json:"topic,omitempty"`
	Group string `json:"group,omitempty"`
}

// Entry is the load of one Key.
type Entry struct {
	Key
	Counters
}

// Load is a broker's recent load in one dimension. A Key can occur more than once.
type Load struct {
	// Duration is the time that the entries cover.
	Duration time.Duration `json:"duration"`
	Entries  []Entry       `json:"entries"`
	// Incomplete is set if the result omits the zero Key, which may include load of the caller.
	Incomplete bool `json:"incomplete,omitempty"`
}

// ConnectionFilter selects connections. An empty field matches all.
type ConnectionFilter struct {
	Principal string `json:"principal,omitempty"`
	Listener  string `json:"listener,omitempty"`
	Topic     string `json:"topic,omitempty"`
	// OldPassword selects the connections that have it set.
	OldPassword bool `json:"oldPassword,omitempty"`
	// Closed adds the last connection of each client that has closed one.
	Closed bool `json:"closed,omitempty"`
}

// Connections is the result of a ConnectionsQuery.
type Connections struct {
	Connections []Connection `json:"connections"`
	// ClosedFor is how far back the closed connections are complete.
	ClosedFor time.Duration `json:"closedFor"`
}

// MaxListedTopics limits Connection.Topics.
const MaxListedTopics = 10

// Connection is a client's connection that has completed a request.
type Connection struct {
	Client
	Port     uint16 `json:"port"`
	Listener string `json:"listener"`
	TLS      bool   `json:"tls"`
	// Mechanism is the SASL mechanism, if any.
	Mechanism string `json:"mechanism,omitempty"`
	// OldPassword is set if the client has logged in with a password that is no longer its user's current one.
	OldPassword bool `json:"oldPassword,omitempty"`
	// Software and Version are as the client has reported them (KIP-511).
	Software string `json:"software,omitempty"`
	Version  string `json:"version,omitempty"`
	// Age and Idle are the times since the connection was opened and since its last request completed.
	Age    time.Duration `json:"age"`
	Idle   time.Duration `json:"idle"`
	Closed bool          `json:"closed,omitempty"`
	// Topics has the first of the topics that the connection has written or read. MoreTopics is set if there are others.
	Topics     []string `json:"topics,omitempty"`
	MoreTopics bool     `json:"moreTopics,omitempty"`
}
