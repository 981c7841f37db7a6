package tenantlimit

import (
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// MarksResourceName is the name of the resource of type metadata.ResourceBroker that has, by topic id, the size limit
// under which a client created or reconfigured a topic, or it was restored. Only the controller writes it.
const MarksResourceName = "highwater.tenants.topics"

// Quota is the size limit of each partition of a topic. The zero value is no limit.
type Quota struct {
	Bytes int64
	// RejectsWrites is set unless retention by size keeps the partitions within Bytes.
	RejectsWrites bool
}

// QuotaOf returns the quota of a topic that a client has created or reconfigured under a size limit, or that has a
// retention.bytes without the delete policy, as a tenant's compacted Topic does.
func QuotaOf(image *metadata.Image, topic *metadata.Topic, values topicconfig.Values) Quota {
	limit := sizeLimit(image, topic.Name)
	if limit == 0 {
		return Quota{}
	}
	size, sized := retentionBytes(suspension.ResumeRetention(topicconfig.In(image, topic.Name).Topic))
	text, marked := quotaMarks(image).Get(topic.ID.String())
	if !marked && (values.Delete || !sized) {
		return Quota{}
	}
	granted, _ := strconv.ParseInt(text, 10, 64)
	bytes := max(limit, granted, size)
	trimmed := values.Delete && 0 <= values.RetentionBytes && (sized || values.RetentionBytes <= bytes)
	return Quota{Bytes: bytes, RejectsWrites: !trimmed}
}

// Marked reports whether a topic has a Quota whatever its configs are.
func Marked(image *metadata.Image, topic ident.UUID) bool {
	_, marked := quotaMarks(image).Get(topic.String())
	return marked
}

// CopyMark returns the records that give a topic of a restored cluster the mark that it has in the backup.
func CopyMark(backup *metadata.Image, topic ident.UUID) []metadata.Record {
	text, _ := quotaMarks(backup).Get(topic.String())
	if bytes, err := strconv.ParseInt(text, 10, 64); err == nil && bytes > 0 {
		return []metadata.Record{markRecord(topic, new(strconv.FormatInt(bytes, 10)))}
	}
	return nil
}

// Unmark returns the records that remove the mark of a deleted topic.
func Unmark(image *metadata.Image, topic ident.UUID) []metadata.Record {
	if !Marked(image, topic) {
		return nil
	}
	return []metadata.Record{markRecord(topic, nil)}
}

// sizeLimit returns the lowest PartitionBytes for a topic, or 0.
func sizeLimit(image *metadata.Image, topic string) (bytes int64) {
	for _, limits := range of(image, topic) {
		if limits.PartitionBytes > 0 && (bytes == 0 || limits.PartitionBytes < bytes) {
			bytes = limits.PartitionBytes
		}
	}
	return bytes
}

// retentionBytes returns a topic's own retention.bytes, and false if that is unset or unlimited.
func retentionBytes(configs topicconfig.Get) (int64, bool) {
	text, _ := configs(topicconfig.RetentionBytes)
	size, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	return size, err == nil && size >= 0
}

func quotaMarks(image *metadata.Image) metadata.Config {
	return image.Config(metadata.ResourceBroker, MarksResourceName)
}

func markRecord(topic ident.UUID, value *string) metadata.Record {
	return &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: MarksResourceName, Name: topic.String(), Value: value}
}
