package mirror

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// holdOmissions puts the omitted selectors that stay in force into the spec, and returns the Mirror with its next
// status.guarded.
func (s *subject) holdOmissions(records omission.MirrorRecords) *hwv1alpha1.Mirror {
	inForce, held := omission.Mirror(records.Inherit(s.Mirror))
	s.Spec, s.held, s.guarded = inForce.Spec, held, inForce.Status.Guarded
	return inForce
}

// selectorRecords are the selectors of a ReplicaSet's Mirrors, and the PVCs that store them. They are valid for one
// reconciliation.
type selectorRecords struct {
	claims   []corev1.PersistentVolumeClaim
	subjects []*subject
	inForce  []*hwv1alpha1.Mirror
}

// guard holds the Mirrors' omissions, and records their selectors.
func (r *Reconciler) guard(ctx context.Context, set *resolved.ReplicaSet, subjects []*subject) (selectorRecords, error) {
	if len(subjects) == 0 {
		return selectorRecords{}, nil
	}
	var reader client.Reader = r.Client
	if slices.ContainsFunc(subjects, func(s *subject) bool { return s.Status.Guarded == nil }) {
		reader = r.Live // A new Mirror inherits only once.
	}
	var claims corev1.PersistentVolumeClaimList
	if err := reader.List(ctx, &claims, client.InNamespace(set.Namespace), client.MatchingLabels{specs.LabelReplicaSet: set.Name}); err != nil {
		return selectorRecords{}, fmt.Errorf("list the PVCs of ReplicaSet %s: %w", set.Name, err)
	}
	stored := omission.MirrorRecordsOn(claims.Items)
	records := selectorRecords{claims: claims.Items, subjects: subjects}
	for _, s := range subjects {
		records.inForce = append(records.inForce, s.holdOmissions(stored))
	}
	return records, r.record(ctx, records)
}

// record writes the selectors to the PVCs, also those of the Mirrors whose plan has their first topic. A PVC that cannot
// be written does not stop the copy.
func (r *Reconciler) record(ctx context.Context, records selectorRecords) error {
	var starting []string
	for _, s := range records.subjects {
		if s.linksATopic() {
			starting = append(starting, s.Name)
		}
	}
	next := omission.MirrorRecordsOn(records.claims).Next(records.inForce, starting...).Annotation()
	for i := range records.claims {
		claim := &records.claims[i]
		if claim.Annotations[omission.AnnotationMirrors] == next {
			continue
		}
		patch := client.MergeFromWithOptions(claim.DeepCopy(), client.MergeFromWithOptimisticLock{})
		metav1.SetMetaDataAnnotation(&claim.ObjectMeta, omission.AnnotationMirrors, next)
		problem, err := classify(client.IgnoreNotFound(r.Client.Patch(ctx, claim, patch)), "annotate PVC "+claim.Name)
		if err != nil {
			return err
		}
		for _, s := range records.subjects {
			if problem != nil {
				s.remark = "a recreated Mirror may not hold omitted selectors: " + problem.Message
			}
		}
	}
	return nil
}

// linksATopic reports whether the plan creates or takes over a topic.
func (s *subject) linksATopic() bool {
	return slices.ContainsFunc(s.topics, func(t mirrorplan.Topic) bool { return t.Next != nil && !t.Linked() })
}
