package mirrorlink

import "github.com/highwater-io/highwater/pkg/topicconfig"

// FollowedConfigs returns the topic configs that a mirrored topic takes from its source, even if they are defaults there. They
// decide which records it keeps and accepts. Those for durability and storage are left to this cluster.
func FollowedConfigs() []string {
	return []string{
		topicconfig.CleanupPolicy, topicconfig.CompressionType, topicconfig.DeleteRetentionMs, topicconfig.MaxCompactionLagMs,
		topicconfig.MaxMessageBytes, topicconfig.MessageTimestampAfterMaxMs, topicconfig.MessageTimestampBeforeMaxMs, topicconfig.MessageTimestampType,
		topicconfig.MinCleanableDirtyRatio, topicconfig.MinCompactionLagMs, topicconfig.RetentionBytes, topicconfig.RetentionMs, topicconfig.SegmentMs,
	}
}
