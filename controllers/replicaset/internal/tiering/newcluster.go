package tiering

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// firstCheckDelay is how long a new cluster's readiness waits for the first check of its bucket.
const firstCheckDelay = 30 * time.Second

// readiness keeps a new cluster with the prefix of another from being ready: the manifests of a lost cluster would
// otherwise appear to have brought it back. A cluster that got its bucket later stays ready.
func (in Input) readiness(available finding) finding {
	if in.RS.Status.Bucket != nil {
		return finding{}
	}
	ready := in.stored(hwv1alpha1.ReplicaSetReady, finding{})
	switch available.reason {
	case hwv1alpha1.ReasonForeignBucket:
		empty := in.State.Image != nil && in.State.Image.NumTopics() == 0
		if empty || in.createdWithBucket() || ready.reason == hwv1alpha1.ReasonForeignBucket {
			return failed(hwv1alpha1.ReasonForeignBucket, "%s belongs to another cluster, and this new one has none of its records. "+
				"To restore them, create a ReplicaSet with a new prefix and this one in spec.tieredStorage.restore.from: use another name, "+
				"or first delete this ReplicaSet and its PVCs. To continue without them, change spec.tieredStorage.prefix",
				specs.Bucket(in.RS).Location())
		}
	case hwv1alpha1.ReasonPending:
		if ready.status != metav1.ConditionTrue && len(in.Reports) > 0 && in.createdWithBucket() && in.justStarted() {
			return failed(hwv1alpha1.ReasonStarting, "%s", available.message)
		}
	}
	return finding{}
}

// createdWithBucket is false if the spec has been edited, or the ReplicaSet has adopted volumes.
func (in Input) createdWithBucket() bool {
	for _, c := range in.Claims {
		if c.Formatted && c.CreationTimestamp.Before(&in.RS.CreationTimestamp) {
			return false
		}
	}
	return in.RS.Generation == 1
}

func (in Input) justStarted() bool {
	for _, pod := range in.Pods {
		if in.Now.Sub(observed.LastTransition(pod, corev1.PodReady)) < firstCheckDelay {
			return true
		}
	}
	return false
}
