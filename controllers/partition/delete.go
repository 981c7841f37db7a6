package partition

import (
	"context"
	"fmt"
	"slices"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/finalizers"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// finalizer lets the operator delete the topic with its last Partition. A Topic adds it to its witness.
const finalizer = "replication.highwater.dev/topic"

// finish finalizes a deleted Partition, and deletes the topic if it is the last Partition and the policies allow it.
func (r *Reconciler) finish(ctx context.Context, cached *hwv1alpha1.Partition, set *resolved.ReplicaSet, siblings []hwv1alpha1.Partition) (ctrl.Result, error) {
	r.shrinks.drop(cached.UID)
	r.Statuses.Forget(cached.UID)
	p := &hwv1alpha1.Partition{}
	if err := r.liveReader().Get(ctx, client.ObjectKeyFromObject(cached), p); client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, fmt.Errorf("read Partition %s: %w", cached.Name, err)
	}
	if p.UID != cached.UID || !controllerutil.ContainsFinalizer(p, finalizer) {
		r.deletionStarts.Delete(cached.UID)
		return ctrl.Result{}, nil
	}
	if p.OwningTopic() != nil {
		return r.finishWitness(ctx, p)
	}
	// The cache has seen p's deletion, so it has also seen every sibling created before that.
	members := membersOf(p, siblings).with(p)
	if p.IsView() { // It has the finalizer from an earlier release, and no policy to hand over.
		members = members[:1]
	}
	if err := r.handOverPolicy(ctx, p, members[1:]); err != nil {
		return ctrl.Result{}, err
	}
	result, err := r.deleteTopic(ctx, p, set, members)
	if err != nil || result.RetryAfter > 0 {
		return ctrl.Result{RequeueAfter: result.RetryAfter}, err
	}
	if err := r.Events.Write(ctx, hwv1alpha1.KindPartition, p, result.Events...); err != nil {
		return ctrl.Result{}, err
	}
	// The optimistic lock repeats the handover if the policy was edited meanwhile.
	if _, err := finalizers.Remove(ctx, r.Client, p, finalizer); err != nil {
		return ctrl.Result{}, err
	}
	r.deletionStarts.Delete(p.UID)
	return ctrl.Result{}, nil
}

// liveReader bypasses the cache. A Reconciler that runs without a manager has only its Client.
func (r *Reconciler) liveReader() client.Reader {
	if r.apiReader != nil {
		return r.apiReader
	}
	return r.Client
}

// handOverPolicy records p's final policy on its siblings, where it outlives p. A stale sibling causes a conflict.
func (r *Reconciler) handOverPolicy(ctx context.Context, p *hwv1alpha1.Partition, siblings topicMembers) error {
	for _, sibling := range siblings {
		next := sibling.Status
		next.InheritedDeletionPolicy = inheritedPolicy(p, sibling)
		if next.InheritedDeletionPolicy == sibling.Status.InheritedDeletionPolicy || sibling.OwningTopic() != nil {
			continue
		}
		if err := r.Statuses.Apply(ctx, sibling, &next); err != nil {
			return err
		}
		r.Statuses.Forget(sibling.UID) // A terminating sibling may never be reconciled again.
	}
	return nil
}

// deleteTopic applies the deletion rule. Cached objects are enough to keep a topic; deleting it takes the live ones.
func (r *Reconciler) deleteTopic(ctx context.Context, p *hwv1alpha1.Partition, set *resolved.ReplicaSet, members topicMembers) (_ topicplan.Verdict, err error) {
	started, _ := r.deletionStarts.LoadOrStore(p.UID, time.Now())
	d := deletion{p: p, members: members, set: set, waited: time.Since(started.(time.Time))}
	var connection cluster.Connection
	if set != nil {
		connection, d.clusterID, _ = r.Clusters.Lookup(set.Key(), set.UID)
	}
	if connection != nil {
		d.state = connection.State()
	}
	if verdict := d.decide(); verdict.Delete == nil {
		return verdict, nil
	}
	// One snapshot: between two reads, a sibling could hand over Retain and disappear.
	live, err := caches.ScanPartitionsOfTopic(ctx, r.liveReader(), p.ReplicaSetKey(), p.EffectiveTopic())
	if err != nil {
		return topicplan.Verdict{}, err
	}
	d.members = membersOf(p, live)
	if d.successor, err = r.successor(ctx, p, set); err != nil {
		return topicplan.Verdict{}, err
	}
	verdict := d.decide()
	if verdict.Delete == nil {
		return verdict, nil
	}
	return topicadmin.Delete(ctx, connection.Admin(), r.liveReader(), d.rule(), verdict.Delete.ID)
}

// successor returns the name of a Topic on the API server that names p's topic, or "".
func (r *Reconciler) successor(ctx context.Context, p *hwv1alpha1.Partition, set *resolved.ReplicaSet) (string, error) {
	topics, err := r.topicsNaming(ctx, caches.TopicsOf, r.liveReader(), p)
	if err != nil {
		return "", err
	}
	if i := slices.IndexFunc(topics, func(t *hwv1alpha1.Topic) bool { return t.DeletionTimestamp.IsZero() }); i >= 0 {
		return topics[i].Name, nil
	}
	ofTenant, err := tenants.Successor(ctx, r.liveReader(), set, p.EffectiveTopic())
	if ofTenant == nil {
		return "", err
	}
	return tenancy.Name(ofTenant), err
}
