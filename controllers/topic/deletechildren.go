package topic

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// deleteChildren deletes a batch of the Partitions, and reports a rejection in the status. It returns when to continue, or
// 0 after the last batch.
func (r *Reconciler) deleteChildren(ctx context.Context, o observed) (again time.Duration, err error) {
	remaining := slices.DeleteFunc(slices.AppendSeq(slices.Clone(o.duplicates), maps.Values(o.children)),
		func(p *hwv1alpha1.Partition) bool { return !p.DeletionTimestamp.IsZero() })
	// In a fixed order, each retry reports the same Partition.
	slices.SortFunc(remaining, byName)
	for _, p := range remaining[:min(len(remaining), writesPerReconcile)] {
		err := r.deleteChild(ctx, p)
		// Without a topic ID, the stored reason decides whether the topic may be deleted, so it must stay.
		if obstacle, _ := classify(err, "delete", p.Name); obstacle.reason != "" && o.t.Status.TopicID != "" {
			now := time.Now().Truncate(time.Second)
			next := blockedStatus(o, obstacle, metav1.NewTime(now))
			return cmp.Or(report.StallRecheck(next.Conditions, now), afterRejection), r.writeStatus(ctx, o.t, &next)
		}
		if err != nil {
			return 0, fmt.Errorf("delete Partition %s: %w", p.Name, err)
		}
	}
	if len(remaining) > writesPerReconcile {
		return afterRace, nil
	}
	return 0, nil
}

func (r *Reconciler) deleteChild(ctx context.Context, p *hwv1alpha1.Partition) error {
	return client.IgnoreNotFound(r.Client.Delete(ctx, p.DeepCopy(), client.Preconditions{UID: &p.UID}))
}
