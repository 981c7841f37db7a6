package queues

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/share"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
)

// reminderInterval is far below idleAfter, so that a partition stays loaded through a failover of its coordinator.
const reminderInterval = 5 * time.Second

// sendReminders covers the groups that this broker coordinates. The next round repeats whatever fails.
func (s *Service) sendReminders() {
	image := s.o.Replicas.Image()
	if image == nil || !share.Enabled(image) {
		return
	}
	var all []share.Reminder
	s.o.EachShard(func(shard *group.Shard) { all = append(all, shard.ShareReminders()...) })
	byLeader := map[ident.NodeID][]share.Reminder{}
	for _, r := range all {
		led := map[ident.NodeID][]ident.TopicPartition{}
		for _, id := range r.Partitions {
			if p, exists := image.Partition(id); exists && p.Leader != ident.NoNode {
				led[p.Leader] = append(led[p.Leader], id)
			}
		}
		for leader, partitions := range led {
			for r.Partitions = range slices.Chunk(partitions, partitionsPerRequest) {
				byLeader[leader] = append(byLeader[leader], r)
			}
		}
	}
	var senders sync.WaitGroup
	for leader, reminders := range byLeader {
		senders.Go(func() { s.remindLeader(leader, reminders) })
	}
	senders.Wait()
}

func (s *Service) remindLeader(leader ident.NodeID, reminders []share.Reminder) {
	for _, r := range reminders {
		ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
		_, err := s.o.Send(ctx, leader, "share-reminders", r.Request())
		cancel()
		if err != nil {
			s.o.Logger.Debug("failed to remind a leader of pending dead letters", "leader", leader, "error", err)
			return
		}
	}
}

// Remind loads a group's partitions, or keeps them loaded, as a fetch does. It skips those that this broker does not lead.
func (s *Service) Remind(r share.Reminder) {
	// No session has paid for these partitions, so each is loaded only while its memory is free.
	deposit := reservation{principal: r.Owner}
	for _, id := range r.Partitions {
		if p := s.find(r.Group, id); p != nil {
			p.mu.Lock()
			p.health.used = s.o.Clock.Now()
			p.mu.Unlock()
		} else if s.resize(&deposit, partitionBytes, optional) {
			_, _ = s.attach(r.Group, r.Owner, id)
			s.resize(&deposit, 0, forced)
		}
	}
}
