package cluster

import (
	"slices"
	"sync"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ISRExitLog has the latest exit of each replica, so its size is bounded by the number of replicas. It must be fed a stretch of
// the metadata log without gaps; otherwise an old exit could pass for the latest. The zero value is empty, and a nil Log
// can be read. It is safe for concurrent use.
type ISRExitLog struct {
	mu     sync.Mutex
	topics map[ident.UUID]map[int32][]metadata.ISRExit
}

// Add records the exits of a delta, which led to image.
func (l *ISRExitLog) Add(delta *metadata.Delta, image *metadata.Image) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, topic := range delta.DeletedTopics() {
		delete(l.topics, topic.ID)
	}
	for _, exit := range delta.ISRExits() {
		partition, exists := image.Partition(exit.Partition)
		if !exists {
			continue
		}
		topic := l.topic(exit.Partition.Topic)
		topic[exit.Partition.Index] = append(slices.DeleteFunc(topic[exit.Partition.Index], func(old metadata.ISRExit) bool {
			return old.Replica == exit.Replica || !slices.Contains(partition.Replicas, old.Replica)
		}), exit)
	}
}

func (l *ISRExitLog) topic(id ident.UUID) map[int32][]metadata.ISRExit {
	if l.topics == nil {
		l.topics = map[ident.UUID]map[int32][]metadata.ISRExit{}
	}
	if l.topics[id] == nil {
		l.topics[id] = map[int32][]metadata.ISRExit{}
	}
	return l.topics[id]
}

// Until returns a partition's exits up to a partition epoch, in log order. The Log can be ahead of the caller's image.
func (l *ISRExitLog) Until(partition ident.TopicPartition, epoch int32) (exits []metadata.ISRExit) {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, exit := range l.topics[partition.Topic][partition.Index] {
		if exit.PartitionEpoch <= epoch {
			exits = append(exits, exit)
		}
	}
	return exits
}
