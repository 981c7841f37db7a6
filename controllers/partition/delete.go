package partition

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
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
func (r *Reconciler) finish(ctx context.Context, cached *hwv1alpha1.Partition, set *resolved.ReplicaSet) (ctrl.Result, error) {
	r.shrinks.drop(cached.UID)
	r.Statuses.Forget(cached.UID)
	survivor, _ := r.survivors.Load(topicKeyOf(cached))
	index, _ := survivor.(int32)
	siblings, err := r.partitionsAt(ctx, cached, 0, index)
	if err != nil {
		return ctrl.Result{}, err
	}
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
	if handsOver(p) {
		// The cache has seen p's deletion, so it has also seen every sibling created before that.
		if siblings, err = r.partitionsOfTopic(ctx, p); err != nil {
			return ctrl.Result{}, err
		}
	}
	d := r.observeDeletion(p, set, membersOf(p, siblings).with(p))
	if handsOver(p) {
		if delay := d.handOverDelay(); delay > 0 {
			return ctrl.Result{RequeueAfter: delay}, nil
		}
		if err := r.handOver(ctx, p, d.members[1:], d.ownedPartitions()); err != nil {
			return ctrl.Result{}, err
		}
	}
	result, err := r.deleteTopic(ctx, d)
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

// handOver records p's final policy on its siblings, where it outlives p, and from index 0 also the size of the topic that it
// may delete. A stale sibling causes a conflict, but only after the others have been written.
func (r *Reconciler) handOver(ctx context.Context, p *hwv1alpha1.Partition, siblings topicMembers, owned int32) (conflict error) {
	for _, sibling := range siblings {
		next := sibling.Status
		next.InheritedDeletionPolicy = inheritedPolicy(p, sibling)
		if p.Spec.Index == 0 && p.Status.TopicID != "" && p.Status.TopicID == next.TopicID && next.InheritedDeletionPolicy == hwv1alpha1.DeletionDelete {
			if next.OwnedPartitions = nil; owned > 0 {
				next.OwnedPartitions = &owned
			}
		}
		if reflect.DeepEqual(next, sibling.Status) || sibling.OwningTopic() != nil {
			continue
		}
		if err := r.Statuses.Apply(ctx, sibling, &next); apierrors.IsConflict(err) {
			conflict = err
		} else if err != nil {
			return err
		}
		r.Statuses.Forget(sibling.UID) // A terminating sibling may never be reconciled again.
	}
	return conflict
}

// noteSurvivor remembers a member that is not being deleted, so that the next deleted ones need not read all members to
// find one. The median outlasts half of the others on average, in any order of deletion.
func (r *Reconciler) noteSurvivor(members topicMembers) {
	var indexes []int32
	for _, m := range members {
		if m.DeletionTimestamp.IsZero() {
			indexes = append(indexes, m.Spec.Index)
		}
	}
	if slices.Sort(indexes); len(indexes) > 0 {
		r.survivors.Store(topicKeyOf(members[0]), indexes[len(indexes)/2])
	}
}

func (r *Reconciler) observeDeletion(p *hwv1alpha1.Partition, set *resolved.ReplicaSet, members topicMembers) deletion {
	started, _ := r.deletionStarts.LoadOrStore(p.UID, time.Now())
	d := deletion{p: p, members: members, set: set, waited: time.Since(started.(time.Time))}
	if set != nil {
		d.connection, d.clusterID, _ = r.Clusters.Lookup(set.Key(), set.UID)
	}
	if d.connection != nil {
		d.state = d.connection.State()
	}
	return d
}

// deleteTopic applies the deletion rule, first to the few members that it is given, then to all in the cache, and then to
// the live ones. Each step can keep the topic, but only the last can delete it.
func (r *Reconciler) deleteTopic(ctx context.Context, d deletion) (_ topicplan.Verdict, err error) {
	p := d.p
	if d.successor, err = r.successor(ctx, caches.CachedTopicsOf, r.Client, p); err != nil {
		return topicplan.Verdict{}, err
	}
	// Without a recorded ID, it takes all members to tell whether the topic is theirs.
	if verdict := d.decide(); verdict.Delete == nil && verdict.RetryAfter == 0 && (p.Status.TopicID != "" || verdict.Events == nil) {
		return verdict, nil
	}
	cached, err := r.partitionsOfTopic(ctx, p)
	if err != nil {
		return topicplan.Verdict{}, err
	}
	d.members = membersOf(p, cached).with(p)
	r.noteSurvivor(d.members)
	if verdict := d.decide(); verdict.Delete == nil {
		return verdict, nil
	}
	// One snapshot: between two reads, a sibling could hand over Retain and disappear.
	live, err := caches.ScanPartitionsOfTopic(ctx, r.liveReader(), p.ReplicaSetKey(), p.EffectiveTopic())
	if err != nil {
		return topicplan.Verdict{}, err
	}
	d.members = membersOf(p, live)
	if d.successor, err = r.successor(ctx, caches.TopicsOf, r.liveReader(), p); err != nil {
		return topicplan.Verdict{}, err
	}
	switch ofTenant, err := tenants.Successor(ctx, r.liveReader(), d.set, p.EffectiveTopic()); {
	case err != nil:
		return topicplan.Verdict{}, err
	case ofTenant != nil:
		d.successor = tenancy.Name(ofTenant)
	}
	verdict := d.decide()
	if verdict.Delete == nil {
		return verdict, nil
	}
	return topicadmin.Delete(ctx, d.connection.Admin(), r.liveReader(), d.rule(), verdict.Delete.ID)
}

// successor returns the name of a Topic in p's namespace that names its topic, or "".
func (r *Reconciler) successor(ctx context.Context, list topicLister, reader client.Reader, p *hwv1alpha1.Partition) (string, error) {
	topics, err := r.topicsNaming(ctx, list, reader, p)
	if i := slices.IndexFunc(topics, func(t *hwv1alpha1.Topic) bool { return t.DeletionTimestamp.IsZero() }); i >= 0 {
		return topics[i].Name, nil
	}
	return "", err
}
