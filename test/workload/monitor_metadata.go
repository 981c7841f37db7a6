package workload

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// MonitoredPartition is the committed state of a partition.
type MonitoredPartition struct {
	Topic         string
	Index         int32
	Replicas, ISR []ident.NodeID
	Leader        ident.NodeID
}

// Name returns the partition's name as Kafka prints it.
func (p MonitoredPartition) Name() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// metadataLog follows the metadata log and checks each committed change of a partition.
type metadataLog struct {
	*Follower

	mu          sync.Mutex
	changes     int
	belowMinISR []string
}

// followMetadata returns once it has read everything that is committed.
func followMetadata(ctx context.Context, config observer.Config) (_ *metadataLog, err error) {
	l := &metadataLog{}
	config.OnStep = l.check
	config.MaxBytes = 1 // One batch per fetch. Otherwise an observer that fell behind would skip intermediate states.
	l.Follower, err = Follow(ctx, config)
	return l, err
}

func (l *metadataLog) check(step observer.Step) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range partitionsOf(step.New, step.Old) {
		l.changes++
		if len(p.ISR) < MinISR || p.Leader == ident.NoNode {
			l.belowMinISR = append(l.belowMinISR, fmt.Sprintf("%s: %s has replicas %v, ISR %v and leader %d",
				time.UnixMilli(step.Timestamp).UTC().Format(time.StampMilli), p.Name(), p.Replicas, p.ISR, p.Leader))
		}
	}
}

// partitionsOf returns the partitions of image that have changed since an earlier image.
func partitionsOf(image, since *metadata.Image) (changed []MonitoredPartition) {
	for topic := range image.Topics() {
		earlier, existed := since.Topic(topic.Name)
		for index, p := range topic.Partitions() {
			if existed {
				if old, ok := earlier.Partition(index); ok && old.PartitionEpoch == p.PartitionEpoch {
					continue
				}
			}
			changed = append(changed, MonitoredPartition{topic.Name, index, p.Replicas, p.ISR, p.Leader})
		}
	}
	return changed
}

func (l *metadataLog) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changes, l.belowMinISR = 0, nil
}

func (l *metadataLog) report(r *MonitorReport) {
	image := l.Image()
	r.Offset, _ = image.Position()
	r.Partitions, r.Racks = partitionsOf(image, metadata.Empty()), map[int32]string{}
	for broker := range image.Brokers() {
		r.Racks[int32(broker.ID)] = ""
		if broker.Rack != nil {
			r.Racks[int32(broker.ID)] = *broker.Rack
		}
	}
	if err := l.State().Err; err != nil {
		r.Failures = append(r.Failures, "follow the metadata log: "+err.Error())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	r.Changes, r.BelowMinISR = l.changes, slices.Clone(l.belowMinISR)
}
