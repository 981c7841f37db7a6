package restoremark

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	// MaxLosses is how many losses the metadata lists. A full list means that any topic may have further ones.
	MaxLosses = 100
	// MaxLossBytes limits Loss.Text.
	MaxLossBytes = 512

	lossPrefix = "loss."
)

// Loss is something that the restore has skipped. The metadata keeps it for the life of the cluster, because the hole
// that it leaves in a log cannot be distinguished from compaction.
type Loss struct {
	// Topic is zero for a loss of metadata.
	Topic ident.UUID
	// Text is as in "orders-0 offsets 100-199".
	Text string
}

// key is the same each time that a loss is reported.
func (l Loss) key() string {
	return fmt.Sprintf("%s%s.%.8x", lossPrefix, l.Topic, sha256.Sum256([]byte(l.Text)))
}

func parseLoss(key, value string) (Loss, bool) {
	rest, isLoss := strings.CutPrefix(key, lossPrefix)
	id, _, _ := strings.Cut(rest, ".")
	topic, err := ident.ParseUUID(id)
	return Loss{topic, value}, isLoss && err == nil && len(value) <= MaxLossBytes
}

// Losses returns the recorded losses, sorted by their text.
func Losses(image *metadata.Image) (losses []Loss) {
	for key, value := range configs(image).All() {
		if loss, ok := parseLoss(key, value); ok {
			losses = append(losses, loss)
		}
	}
	slices.SortFunc(losses, func(a, b Loss) int { return strings.Compare(a.Text, b.Text) })
	return losses
}

// CoveredBy reports whether an image lists the loss, or has a full list.
func (l Loss) CoveredBy(image *metadata.Image) bool {
	losses := Losses(image)
	return len(losses) >= MaxLosses || slices.Contains(losses, l)
}

// Record returns the record that stores the loss.
func (l Loss) Record() *metadata.ConfigRecord { return record(l.key(), &l.Text) }

// Request returns the request with which a node reports the loss to the controller.
func (l Loss) Request() *kmsg.IncrementalAlterConfigsRequest {
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: ResourceName,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: l.key(), Value: &l.Text}},
	}}}
}

// RequestedLoss is the inverse of Request, for one resource.
func RequestedLoss(r *kmsg.IncrementalAlterConfigsRequestResource) (Loss, bool) {
	ours := r.ResourceType == kmsg.ConfigResourceTypeBroker && r.ResourceName == ResourceName
	if !ours || len(r.Configs) != 1 || r.Configs[0].Value == nil {
		return Loss{}, false
	}
	return parseLoss(r.Configs[0].Name, *r.Configs[0].Value)
}

// ReportsLoss reports whether a request would record a loss, which no client may do.
func ReportsLoss(request kmsg.Request) bool {
	alter, ok := request.(*kmsg.IncrementalAlterConfigsRequest)
	return ok && slices.ContainsFunc(alter.Resources, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
		_, isLoss := RequestedLoss(&r)
		return isLoss
	})
}
