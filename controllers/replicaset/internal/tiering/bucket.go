package tiering

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// check is a broker's last check of the bucket that its pod has.
type check struct {
	broker  string
	bucket  hwv1alpha1.Bucket
	problem *nodeapi.TieringProblem
}

func (in Input) checks() iter.Seq[check] {
	return func(yield func(check) bool) {
		for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
			given, _ := specs.TieringOf(in.Pods[int32(id)])
			if r := in.Reports[id].Report; r != nil && r.Checked && !yield(check{fmt.Sprintf("broker %d", id), given.Bucket, r.Bucket}) {
				return
			}
		}
	}
}

// ownedBucket pins a location at its first successful check, because that broker may upload and then delete local records.
// Until then a typo can be corrected. Afterwards only the way to reach the location follows the spec, once it has worked.
func (in Input) ownedBucket() *hwv1alpha1.Bucket {
	owned, wanted := in.RS.Status.Bucket, specs.Bucket(in.RS)
	if owned == nil && wanted != nil && in.volumesUse(wanted) {
		owned = wanted
	}
	for c := range in.checks() {
		switch {
		case c.problem != nil:
		case equality.Semantic.DeepEqual(&c.bucket, wanted):
			return &c.bucket
		case owned == nil:
			owned = &c.bucket
		}
	}
	return owned
}

// volumesUse reports whether an earlier ReplicaSet on the same PVCs has pinned a bucket's location.
func (in Input) volumesUse(bucket *hwv1alpha1.Bucket) bool {
	for _, c := range in.Claims {
		if c.Annotations[observed.AnnotationBucket] == bucket.Location() {
			return true
		}
	}
	return false
}

// heldBucket returns the bucket of a pod that has not been asked yet, if the spec has left its location before it was pinned.
func (in Input) heldBucket() *hwv1alpha1.Bucket {
	if in.RS.Status.Bucket != nil {
		return nil
	}
	wanted := specs.Bucket(in.RS)
	for _, id := range slices.Sorted(maps.Keys(Pods(in.Snapshot))) {
		given, _ := specs.TieringOf(in.Pods[int32(id)])
		if _, asked := in.Reports[id]; !asked && (wanted == nil || wanted.Location() != given.Bucket.Location()) {
			return &given.Bucket
		}
	}
	return nil
}

func (in Input) availability() finding {
	const condition = hwv1alpha1.ReplicaSetBucketAvailable
	bucket := specs.Bucket(in.RS)
	switch {
	case bucket == nil:
		return finding{}
	case in.Missing.bucket != finding{}:
		return in.Missing.bucket
	}
	pending := finding{metav1.ConditionUnknown, hwv1alpha1.ReasonPending, "no broker has checked " + bucket.Location() + " yet"}
	result := pending
	for c := range in.checks() {
		if c.bucket.Location() != bucket.Location() {
			continue
		}
		switch problem, known := reported(condition, c.broker, c.problem); {
		case known:
			return problem
		case c.problem != nil:
			return failed(hwv1alpha1.ReasonStoreUnreachable, "%s: %s: %s", c.broker, c.problem.Reason, c.problem.Message)
		}
		result.status = metav1.ConditionTrue
	}
	if result.status == metav1.ConditionTrue {
		result = in.usable(bucket)
	}
	if !in.allAsked() { // The broker with the stored problem may be among the others.
		return in.stored(condition, result)
	}
	return result
}

// usable describes a bucket that has passed its checks.
func (in Input) usable(bucket *hwv1alpha1.Bucket) finding {
	var deleted []string
	rejected := false
	for _, t := range in.Reports {
		if t.Report == nil {
			continue
		}
		rejected = rejected || t.Report.DeletionsRejected
		for _, p := range t.Partitions {
			if p.DeletedByNewerState != "" {
				deleted = append(deleted, p.DeletedByNewerState)
			}
		}
	}
	f := finding{metav1.ConditionTrue, hwv1alpha1.ReasonBucketVerified, "the cluster owns " + bucket.Location()}
	if rejected {
		f.reason = hwv1alpha1.ReasonDeletionsRejected
		f.message += "; the store denies deletions, so expired records and deleted topics stay: " +
			"allow them, unless the bucket is meant to be write-once"
	}
	if len(deleted) > 0 {
		slices.Sort(deleted)
		f.reason = hwv1alpha1.ReasonDeletedByNewerState
		f.message += "; the discarded newer state had deleted " + nodeapi.JoinRanges(slices.Compact(deleted))
	}
	return f
}
