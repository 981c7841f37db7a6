package coordinatortopic

import (
	"slices"
	"strconv"

	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Descriptor describes a coordinator, and how its topic differs from others. The zero value describes an ordinary
// topic. Descriptors are shared and must not be modified.
type Descriptor struct {
	Topic string
	// Contents is what the topic stores, for messages.
	Contents string
	// KeyType selects the coordinator in FindCoordinator.
	KeyType int8
	// Unsupported means that Highwater only reserves the topic's name.
	Unsupported bool
	// Feature, if set, enables the coordinator at a level above 0.
	Feature string
	Markers Markers
	Backup  Backup
	// Permanent topics cannot be deleted while they work, because nothing would report the loss of their state.
	Permanent bool
	// Configs are set when the topic is created, and apply instead of the cluster's defaults.
	Configs map[string]string
}

// The key types of FindCoordinator.
const (
	GroupKey int8 = iota
	TransactionKey
	ShareKey
)

// Markers specifies how transaction markers reach a topic.
type Markers int

const (
	// MarkersToLog are appended by the leader.
	MarkersToLog Markers = iota
	// MarkersToCoordinator go through the coordinator, which writes transactional batches without sequence numbers.
	MarkersToCoordinator
	// MarkersRejected means that the topic cannot be part of a transaction.
	MarkersRejected
)

// Backup specifies how a backup and its restore treat a topic.
type Backup int

const (
	// BackupRecords restores the records unchanged.
	BackupRecords Backup = iota
	// BackupOffsets restores the topic with priority, and limits its committed offsets to the restored partitions.
	BackupOffsets
	// BackupNothing omits the topic.
	BackupNothing
)

var descriptors = []*Descriptor{
	{
		Topic: Offsets, Contents: "offsets", KeyType: GroupKey,
		Markers:   MarkersToCoordinator,
		Backup:    BackupOffsets,
		Permanent: true,
		Configs: map[string]string{
			topicconfig.CleanupPolicy:   "compact",
			topicconfig.CompressionType: "producer",
			topicconfig.MaxMessageBytes: strconv.Itoa(12 << 20), // leaves room for group.MaxChangeBytes
			topicconfig.SegmentBytes:    strconv.Itoa(SegmentBytes),
		},
	},
	{
		Topic: Transactions, Contents: "transactions", KeyType: TransactionKey,
		Feature: metadata.FeatureTransaction,
		Markers: MarkersRejected,
		Backup:  BackupNothing, // A restore aborts the open transactions, so their state would be wrong.
		Configs: map[string]string{
			topicconfig.CleanupPolicy:   "compact",
			topicconfig.CompressionType: "uncompressed",
			topicconfig.MaxMessageBytes: strconv.Itoa(1 << 20), // leaves room for txn.MaxRecordBytes
			topicconfig.SegmentBytes:    strconv.Itoa(SegmentBytes),
			// An unclean election could turn a commit back into an open transaction, which its timeout would abort.
			topicconfig.UncleanLeaderElectionEnable: "false",
		},
	},
	{Topic: "__share_group_state", Contents: "share coordinators", KeyType: ShareKey, Unsupported: true},
}

var ordinary Descriptor

// Of returns the descriptor of any topic.
func Of(topic string) *Descriptor {
	for _, d := range descriptors {
		if d.Topic == topic {
			return d
		}
	}
	return &ordinary
}

// ForKeyType returns the coordinator that a FindCoordinator request asks for.
func ForKeyType(keyType int8) (*Descriptor, bool) {
	if i := slices.IndexFunc(descriptors, func(d *Descriptor) bool { return d.KeyType == keyType }); i >= 0 {
		return descriptors[i], true
	}
	return nil, false
}

// Topics returns the topics of the supported coordinators.
func Topics() []string {
	var topics []string
	for _, d := range descriptors {
		if d.Served() {
			topics = append(topics, d.Topic)
		}
	}
	return topics
}

// Internal reports whether the topic's name is reserved for a coordinator.
func (d *Descriptor) Internal() bool { return d.Topic != "" }

// Served reports whether brokers run a coordinator on the topic.
func (d *Descriptor) Served() bool { return d.Internal() && !d.Unsupported }

// Enabled reports whether Feature allows the topic. One that exists, as in data from Kafka, is served at any level.
func (d *Descriptor) Enabled(image *metadata.Image) bool {
	if d.Feature == "" || image.Feature(d.Feature) > 0 {
		return true
	}
	_, exists := image.Topic(d.Topic)
	return exists
}
