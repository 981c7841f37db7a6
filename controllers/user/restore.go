package user

import (
	"maps"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/kafka/login"
	"github.com/highwater-io/highwater/internal/operator/tenancy"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// restoreGracePeriod is how long after the creation of a ReplicaSet the grants on its volumes wait for their Users.
const restoreGracePeriod = 15 * time.Minute

// restores protects the principals of a ReplicaSet that was restored before its Users. It is safe for concurrent use, and
// the zero value is ready.
type restores struct {
	mu   sync.Mutex
	sets map[types.UID]restore
}

type restore struct {
	until time.Time
	// awaited are the Users that had a grant in the first metadata of the ReplicaSet, and have not been seen since. A new
	// cluster has none.
	awaited map[holder]bool
}

// restoresBucket reports whether a restore from a bucket is in the spec or incomplete.
func restoresBucket(set *hwv1alpha1.ReplicaSet) bool {
	return set.Spec.TieredStorage.Source() != nil || specs.RestoreSource(set) != nil
}

// graceEnd keeps moving during a restore from a bucket. Such a cluster may have nothing but its bucket, and recovering the
// manifests of its Users can take any time.
func graceEnd(now time.Time, set *hwv1alpha1.ReplicaSet) time.Time {
	if restoresBucket(set) {
		return now.Add(restoreGracePeriod)
	}
	return set.CreationTimestamp.Add(restoreGracePeriod)
}

// observe must see the metadata of a ReplicaSet before the operator writes a grant to it.
func (r *restores) observe(now time.Time, set *hwv1alpha1.ReplicaSet, image *metadata.Image, seen []hwv1alpha1.User) {
	r.mu.Lock()
	defer r.mu.Unlock()
	until := graceEnd(now, set)
	s, known := r.sets[set.UID]
	if known {
		s.until = until
		r.sets[set.UID] = s
	}
	maps.DeleteFunc(r.sets, func(_ types.UID, s restore) bool { return !now.Before(s.until) })
	if !known && now.Before(until) {
		s = restore{until: until, awaited: map[holder]bool{}}
		for grant := range login.Grants(image) {
			if h, ours := parseHolder(grant); ours {
				s.awaited[h] = true
			}
		}
		if r.sets == nil {
			r.sets = map[types.UID]restore{}
		}
		r.sets[set.UID] = s
	}
	for i := range seen {
		if _, granted := tenancy.For(set, seen[i].Namespace); granted { // Otherwise it still waits for spec.tenants.
			delete(s.awaited, holderOf(&seen[i]))
		}
	}
}

// delay returns how long the grant of a missing User must still be kept.
func (r *restores) delay(now time.Time, set *hwv1alpha1.ReplicaSet, h holder) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.sets[set.UID]; s.awaited[h] {
		return max(s.until.Sub(now), 0)
	}
	return 0
}
