package share

import "github.com/highwater-io/highwater/pkg/kafka/brokerquery"

// TargetQuery asks a broker what writing a queue's dead letters to a topic would affect. It needs Write on the topic. Kafka's
// APIs cannot tell that, because they omit the groups that a client may not describe.
const TargetQuery brokerquery.Kind[Redrive, Target] = "redriveTarget"

// MaxNamedReaders limits Target.Readers.
const MaxNamedReaders = 20

// Redrive is the argument of TargetQuery.
type Redrive struct {
	Queue string `json:"queue"`
	Topic string `json:"topic"`
}

// Target is one broker's knowledge of a topic.
type Target struct {
	// Readers has the groups, apart from the queue, that subscribe to the topic or have offsets in it. Unnamed counts those
	// that the client may not describe, or that exceed MaxNamedReaders.
	Readers []string `json:"readers,omitempty"`
	Unnamed int      `json:"unnamed,omitempty"`
	// Searched has the partitions of the offsets topic that this broker has searched, out of Shards.
	Searched []int32 `json:"searched,omitempty"`
	Shards   int     `json:"shards"`

	Compacted       bool  `json:"compacted,omitempty"`
	MaxMessageBytes int32 `json:"maxMessageBytes"`
}
