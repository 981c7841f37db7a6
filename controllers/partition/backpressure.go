package partition

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

const (
	// maxUnseenWrites is how many of a ReplicaSet's status writes the watch may lag behind. A saturated API server accepts
	// writes faster than its watch cache processes them, and that delays every watcher of Partitions in the cluster.
	maxUnseenWrites = 2 * workersPerReplicaSet
	// watchPatience is the longest wait for the watch, so that statuses are still written while it is interrupted.
	watchPatience = time.Second
	watchPoll     = 10 * time.Millisecond
	// unseenExpiry keeps a write that the cache will never show, as after a restore of etcd, from delaying all later ones.
	unseenExpiry = 10 * time.Second
)

// unseenWrites has each ReplicaSet's status writes that the cache may not show yet, oldest first. It is safe for concurrent use.
type unseenWrites struct {
	mu  sync.Mutex
	all map[types.NamespacedName][]unseenWrite
}

type unseenWrite struct {
	name types.NamespacedName
	at   time.Time
}

// add takes the key of p's share of the work queue, whose workers then wait for the write.
func (u *unseenWrites) add(set types.NamespacedName, p *hwv1alpha1.Partition) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.all == nil {
		u.all = map[types.NamespacedName][]unseenWrite{}
	}
	u.all[set] = append(u.all[set], unseenWrite{client.ObjectKeyFromObject(p), time.Now()})
}

// count forgets the oldest writes as long as they have been seen or have expired, and returns the number of the others.
func (u *unseenWrites) count(set types.NamespacedName, seen func(types.NamespacedName) bool) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	writes := u.all[set]
	for len(writes) > 0 && (time.Since(writes[0].at) >= unseenExpiry || seen(writes[0].name)) {
		writes = writes[1:]
	}
	if len(writes) == 0 {
		delete(u.all, set)
	} else {
		u.all[set] = writes
	}
	return len(writes)
}

// awaitWatch delays a worker while the watch is too far behind its ReplicaSet's writes.
func (r *Reconciler) awaitWatch(set types.NamespacedName) {
	for began := time.Now(); r.unseen.count(set, r.cacheIsCurrent) >= maxUnseenWrites && time.Since(began) < watchPatience; {
		time.Sleep(watchPoll)
	}
}

// cacheIsCurrent reports whether the cache has a Partition's last written status, or no longer has the Partition.
func (r *Reconciler) cacheIsCurrent(name types.NamespacedName) bool {
	var p hwv1alpha1.Partition
	return r.Client.Get(context.Background(), name, &p, client.UnsafeDisableDeepCopy) != nil || !r.Statuses.Outdated(&p)
}
