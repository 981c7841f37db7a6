package topic

import (
	"context"
	"fmt"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/finalizers"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
)

// finalize deletes the Partitions of a deleted Topic, then the Kafka topic if the policy allows it. It reads the Topic
// and then the related objects from the API server, because a stale policy or a missed object could destroy records.
func (r *Reconciler) finalize(ctx context.Context, cached *hwv1alpha1.Topic) (again time.Duration, err error) {
	t := &hwv1alpha1.Topic{}
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(cached), t); client.IgnoreNotFound(err) != nil {
		return 0, fmt.Errorf("read Topic %s: %w", cached.Name, err)
	}
	if t.UID != cached.UID || !controllerutil.ContainsFinalizer(t, finalizer) {
		return 0, nil
	}
	t.Status.Conditions = report.OwnConditions(hwv1alpha1.KindTopic, t.Status.Conditions)
	o, connection, err := r.observe(ctx, t)
	if err != nil {
		return 0, err
	}
	if err := r.observeLive(ctx, &o); err != nil {
		return 0, err
	}
	if !orphaning(t) {
		if err := r.holdWitness(ctx, o); err != nil {
			return 0, err
		}
		// The Partitions go first, so that they do not report the topic as deleted elsewhere. The witness stays
		// terminating until t has lost its finalizer.
		if again, err := r.deleteChildren(ctx, o); err != nil || again > 0 {
			return again, err
		}
	}
	started, _ := r.deletionStarts.LoadOrStore(t.UID, time.Now())
	d := deletion{observed: o, waited: time.Since(started.(time.Time))}
	_, d.orphanedEarlier = r.orphaned.Load(t.UID)
	r.forgetGroups(t)
	// After topicplan.DeleteTimeout, the request is left to the ReplicaSet's reconciler.
	if connection != nil && d.mayHaveRequest() && d.waited <= topicplan.DeleteTimeout && (!d.reachable() || !withdrawObsolete(ctx, connection, &d.observed)) {
		return time.Second, nil
	}
	planned := d.rule().Decide()
	if planned.Delete != nil {
		if planned, err = r.deleteKafkaTopic(ctx, connection.Admin(), d, planned.Delete.ID); err != nil {
			return 0, err
		}
	}
	if planned.RetryAfter > 0 {
		return planned.RetryAfter, nil
	}
	if err := r.Events.Write(ctx, hwv1alpha1.KindTopic, t, planned.Events...); err != nil {
		return 0, err
	}
	_, err = finalizers.Remove(ctx, r.Client, t, finalizer)
	return 0, err
}

func (r *Reconciler) deleteKafkaTopic(ctx context.Context, admin cluster.Admin, d deletion, id ident.UUID) (topicplan.Verdict, error) {
	// Deleting the Partitions can take seconds, in which a user may have changed the policy or the cascade.
	var latest hwv1alpha1.Topic
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(d.t), &latest); client.IgnoreNotFound(err) != nil {
		return topicplan.Verdict{}, fmt.Errorf("read Topic %s: %w", d.t.Name, err)
	}
	if latest.ResourceVersion != d.t.ResourceVersion {
		return topicplan.Verdict{RetryAfter: time.Second}, nil
	}
	if current, err := tenants.GrantIsCurrent(ctx, r.Live, d.t, d.set); err != nil || !current {
		return topicplan.Verdict{RetryAfter: time.Second}, err
	}
	return topicadmin.Delete(ctx, admin, r.Live, d.rule(), id)
}
