package deletedtopic

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// MaxTopics and MaxReplicas limit what the metadata keeps of deleted topics, to about 2 MiB.
const (
	MaxTopics   = 1000
	MaxReplicas = 100_000
)

// Expiry is a deleted topic that is no longer to be kept.
type Expiry struct {
	Topic
	// Cause completes the sentence "the topic can no longer be restored, because".
	Cause string
}

// Expired returns the topics to remove, once nowMs has passed. One that a request is about to restore is removed only by an erasure.
func Expired(image *metadata.Image, nowMs int64, grace time.Duration) (expired []Expiry) {
	erasures, requested := marks.BackupOf(image).Erasures, Requested(image)
	var remaining []Topic
	for _, t := range All(image) {
		erased := func(e marks.Erasure) bool { return e.Topic == t.Name && t.DeletedAtMs <= e.BeforeMs && e.Due(nowMs) }
		switch {
		case slices.ContainsFunc(erasures, erased):
			expired = append(expired, Expiry{t, "it is erased"})
		case requested[t.ID]:
		case nowMs-t.DeletedAtMs >= grace.Milliseconds():
			expired = append(expired, Expiry{t, "its grace period has ended"})
		default:
			remaining = append(remaining, t)
		}
	}
	for i := surplus(remaining); i >= 0; i = surplus(remaining) {
		expired = append(expired, Expiry{remaining[i], "too many topics were deleted since"})
		remaining = slices.Delete(remaining, i, i+1)
	}
	return expired
}

// surplus returns the topic to remove first, or -1 within the limits. That is the oldest of the tenant with the largest
// share of them, so that a tenant that deletes many topics displaces only its own.
func surplus(topics []Topic) int {
	replicas, shares := 0, map[string]int{}
	for _, t := range topics {
		replicas += t.Replicas
		shares[t.Tenant] += MaxReplicas/MaxTopics + t.Replicas
	}
	if len(topics) <= MaxTopics && replicas <= MaxReplicas {
		return -1
	}
	chosen := 0
	for i, t := range topics {
		if shares[t.Tenant] > shares[topics[chosen].Tenant] {
			chosen = i
		}
	}
	return chosen
}
