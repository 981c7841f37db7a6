package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// longStoreOutage follows the measurement of the resources, because the volumes grow meanwhile.
var longStoreOutage = kind{name: "long-store-outage", announced: true, play: (*player).longStoreOutage}

// longStoreOutage lasts until every condition about the bucket is False, so that the status checker sees whether one of them
// sets Stalled. It injects 2 other faults meanwhile.
func (p *player) longStoreOutage() error {
	return p.bucket.during(func() error {
		if err := p.disturbUpdate(); err != nil {
			return err
		}
		err := p.Eventually(p.ctx, time.Minute+reportWithin, func(ctx context.Context) error {
			_, err := p.bucketConditionsAre(ctx, metav1.ConditionFalse)
			return err
		})
		if err != nil {
			return err
		}
		p.note("BucketAvailable, BackupCurrent and UploadsCurrent are False")
		return p.hold()
	})
}

// bucketUse returns nothing while the metadata is unknown.
func (s *soak) bucketUse() map[gauge]float64 {
	image, err := s.audit.current()
	if err != nil {
		return nil
	}
	var compacted []ident.UUID
	for topic := range image.Topics() {
		if config, err := (topicconfig.Defaults{}).Values(topicconfig.In(image, topic.Name)); err == nil && config.Compact {
			compacted = append(compacted, topic.ID)
		}
	}
	return s.bucket.use(compacted)
}

// settleBucket adds to settleTiers that each tiered log is read across both tiers, and that deleted topics leave the bucket.
func (l *logs) settleBucket(ctx context.Context) error {
	tiered := slices.DeleteFunc(slices.Clone(l.partitions), func(p topicPartition) bool { return !l.configs[p.topic].RemoteStorage })
	if err := l.settleTiers(ctx, tiered, math.MaxInt64); err != nil {
		return err
	}
	for _, p := range tiered {
		if err := l.Eventually(ctx, reportWithin, func(ctx context.Context) error { return l.readBothTiers(ctx, p) }); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	return l.awaitDeletedTopics(ctx)
}

// readBothTiers checks the leader's whole log. Cleanup must have shortened it, and its start must be in the bucket only.
func (l *logs) readBothTiers(ctx context.Context, p topicPartition) error {
	leader, state, err := l.tieredLeader(ctx, p)
	if err != nil {
		return err
	}
	snapshot, err := l.checkReplica(ctx, leader)
	if first := max(snapshot.LogStart, snapshot.LocalStart); err == nil && (first == 0 || first >= int64(state.Tier.LocalStartOffset)) {
		err = fmt.Errorf("the read began at offset %d, want one between 0 and the local start %d", first, state.Tier.LocalStartOffset)
	}
	return err
}

// awaitDeletedTopics waits until the bucket has objects of deleted topics, and then until those are gone.
func (s *soak) awaitDeletedTopics(ctx context.Context) error {
	var deleted []string
	err := s.Eventually(ctx, reportWithin, func(context.Context) (err error) {
		deleted, err = s.bucket.topicIDs()
		image, imageErr := s.audit.current()
		if err := errors.Join(err, imageErr); err != nil {
			return err
		}
		for topic := range image.Topics() {
			deleted = slices.DeleteFunc(deleted, func(id string) bool { return id == topic.ID.String() })
		}
		if len(deleted) == 0 {
			return errors.New("no topic was deleted while it had objects in the bucket")
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.Say("%d deleted topics must leave the bucket", len(deleted))
	return s.Eventually(ctx, reportWithin, func(context.Context) error {
		ids, err := s.bucket.topicIDs()
		if left := slices.DeleteFunc(ids, func(id string) bool { return !slices.Contains(deleted, id) }); len(left) > 0 {
			return fmt.Errorf("the bucket still has objects of the deleted topics %v", left)
		}
		return err
	})
}
