package operator

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// seen is a version of an object and when the watch delivered it.
type seen[T any] struct {
	at     time.Time
	object *T
}

type (
	seenPartition = seen[hwv1alpha1.Partition]
	// snapshot has the Partitions of one namespace by name.
	snapshot map[string]seenPartition
)

// updates is how many versions of a namespace's Partitions the watch has delivered, and when the last one.
type updates struct {
	n    int
	last time.Time
}

// statuses records what watches deliver: the latest version of each Partition and Topic, and every version of each
// ReplicaSet.
type statuses struct {
	mu         sync.Mutex
	partitions map[string]snapshot // by namespace
	updates    map[string]updates  // by namespace
	sets       map[string][]seen[hwv1alpha1.ReplicaSet]
	topics     map[string]*hwv1alpha1.Topic
	lastTopic  time.Time
}

func watchStatuses(ctx context.Context, config *rest.Config, scheme *runtime.Scheme, more ...client.Object) (*statuses,
	error) {
	s := &statuses{partitions: map[string]snapshot{}, updates: map[string]updates{}, sets: map[string][]seen[hwv1alpha1.ReplicaSet]{}}
	s.topics = map[string]*hwv1alpha1.Topic{}
	informers, err := cache.New(config, cache.Options{Scheme: scheme, DefaultTransform: cache.TransformStripManagedFields()})
	if err != nil {
		return nil, err
	}
	for _, kind := range append(more, &hwv1alpha1.Partition{}, &hwv1alpha1.ReplicaSet{}) {
		informer, err := informers.GetInformer(ctx, kind)
		if err != nil {
			return nil, err
		}
		if _, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: s.note, UpdateFunc: func(_, object any) { s.note(object) }}); err != nil {
			return nil, err
		}
	}
	go informers.Start(ctx) //nolint:errcheck // it fails only if it was started before
	if !informers.WaitForCacheSync(ctx) {
		return nil, errors.New("the watches did not start")
	}
	return s, nil
}

func (s *statuses) note(object any) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch o := object.(type) {
	case *hwv1alpha1.Partition:
		if s.partitions[o.Namespace] == nil {
			s.partitions[o.Namespace] = snapshot{}
		}
		s.partitions[o.Namespace][o.Name] = seenPartition{now, o}
		s.updates[o.Namespace] = updates{s.updates[o.Namespace].n + 1, now}
	case *hwv1alpha1.Topic:
		s.topics[o.Name], s.lastTopic = o, now
	case *hwv1alpha1.ReplicaSet:
		s.sets[o.Name] = append(s.sets[o.Name], seen[hwv1alpha1.ReplicaSet]{now, o})
	}
}

func (s *statuses) partitionsOf(set string) snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.partitions[set])
}

// count returns how many Partitions of a ReplicaSet match.
func (s *statuses) count(set string, matches func(seenPartition) bool) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.partitions[set] {
		if matches(p) {
			n++
		}
	}
	return n
}

func (s *statuses) updatesOf(namespace string) updates {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.updates[namespace]
}

// all reports whether every Partition of a ReplicaSet matches. It stops at the first mismatch, so polling it is cheap.
func (s *statuses) all(set string, matches func(seenPartition) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.partitions[set] {
		if !matches(p) {
			return false
		}
	}
	return true
}

// allTopics reports whether there are n Topics and all of them match.
func (s *statuses) allTopics(n int, matches func(*hwv1alpha1.Topic) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.topics {
		if !matches(t) {
			return false
		}
	}
	return len(s.topics) == n
}

func (s *statuses) lastTopicWrite() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lastTopic
}

func (s *statuses) history(set string) []seen[hwv1alpha1.ReplicaSet] {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clip(s.sets[set])
}

// latest returns an empty ReplicaSet if the watch has delivered none.
func (s *statuses) latest(set string) *hwv1alpha1.ReplicaSet {
	if history := s.history(set); len(history) > 0 {
		return history[len(history)-1].object
	}
	return &hwv1alpha1.ReplicaSet{}
}
