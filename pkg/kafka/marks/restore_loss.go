package marks

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	// MaxLosses is how many losses the metadata lists. A full list means that any topic may have further ones.
	MaxLosses = 100
	// maxLossBytes limits the key and the value of a loss.
	maxLossBytes = 512

	lossPrefix = "loss."
)

// LossKind specifies what a restore lacks, and so which fields of a Loss are set.
type LossKind string

// The kinds of losses. The names are stored.
const (
	// LostOffsets is a hole in a partition: the offsets from From up to, but excluding, Below.
	LostOffsets LossKind = "offsets"
	// LostPartition is a partition without a valid manifest, which starts empty.
	LostPartition LossKind = "partition"
	// ErasedTopic is a topic that was erased from the restore point. It has only a Name.
	ErasedTopic LossKind = "erased"
	// LostMetadata is the changes of the metadata after a time, whose backup is corrupt.
	LostMetadata LossKind = "metadata"
)

// Loss is something that the restore has skipped. The metadata keeps it for the life of the cluster, because the hole
// that it leaves in a log cannot be distinguished from compaction.
//
// The key of its config is "loss.", the topic id, a dot, and the other fields as JSON. A loss that is reported twice thus
// has 1 entry. The value is its String, for people.
type Loss struct {
	Kind LossKind `json:"kind"`
	// Topic is zero for an ErasedTopic and for LostMetadata. Name is the topic's name at the restore.
	Topic     ident.UUID   `json:"-"`
	Name      string       `json:"name,omitempty"`
	Partition int32        `json:"partition,omitempty"`
	From      ident.Offset `json:"from,omitempty"`
	Below     ident.Offset `json:"below,omitempty"`
	// AfterSeconds is the time of LostMetadata, since 1970.
	AfterSeconds int64 `json:"afterSeconds,omitempty"`
}

// String describes the loss for a status, as in "orders-0 offsets 100-199".
func (l Loss) String() string {
	switch l.Kind {
	case LostOffsets:
		return fmt.Sprintf("%s-%d offsets %d-%d", l.Name, l.Partition, l.From, l.Below-1)
	case LostPartition:
		return fmt.Sprintf("%s-%d all offsets", l.Name, l.Partition)
	case ErasedTopic:
		return "the erased topic " + l.Name
	case LostMetadata:
		return "the changes of the metadata after " + time.Unix(l.AfterSeconds, 0).UTC().Format(time.RFC3339)
	}
	return "data that this release cannot identify"
}

func lossKeyPrefix(topic ident.UUID) string { return lossPrefix + topic.String() + "." }

func (l Loss) key() string { return lossKeyPrefix(l.Topic) + *encodeRestore(l) }

func parseLoss(key, value string) (l Loss, ok bool) {
	rest, isLoss := strings.CutPrefix(key, lossPrefix)
	if !isLoss || max(len(key), len(value)) > maxLossBytes {
		return Loss{}, false
	}
	id, fields, _ := strings.Cut(rest, ".")
	topic, err := ident.ParseUUID(id)
	if err != nil {
		return Loss{}, false
	}
	if json.Unmarshal([]byte(fields), &l) != nil {
		l = lossFromText(value)
	}
	l.Topic = topic
	return l, true
}

// Losses returns the recorded losses, sorted by their descriptions.
func Losses(image *metadata.Image) (losses []Loss) {
	for key, value := range restoreConfigs(image).All() {
		if loss, ok := parseLoss(key, value); ok {
			losses = append(losses, loss)
		}
	}
	slices.SortFunc(losses, func(a, b Loss) int { return strings.Compare(a.String(), b.String()) })
	return losses
}

// CoveredBy reports whether an image lists the loss, or has a full list.
func (l Loss) CoveredBy(image *metadata.Image) bool {
	losses := Losses(image)
	return len(losses) >= MaxLosses || slices.Contains(losses, l)
}

// Record returns the record that stores the loss.
func (l Loss) Record() *metadata.ConfigRecord { return restoreRecord(l.key(), new(l.String())) }

// Request returns the request with which a node reports the loss to the controller.
func (l Loss) Request() *kmsg.IncrementalAlterConfigsRequest {
	return Request(RestoreResource, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: l.key(), Value: new(l.String())})
}

// RequestedLoss is the inverse of Request, for one resource.
func RequestedLoss(r *kmsg.IncrementalAlterConfigsRequestResource) (Loss, bool) {
	ours := r.ResourceType == kmsg.ConfigResourceTypeBroker && r.ResourceName == RestoreResource
	if !ours || len(r.Configs) != 1 || r.Configs[0].Value == nil {
		return Loss{}, false
	}
	return parseLoss(r.Configs[0].Name, *r.Configs[0].Value)
}
