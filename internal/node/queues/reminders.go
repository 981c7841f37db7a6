package queues

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/share"
)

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

// unloadedKey identifies a partition for which a reminder found no memory.
type unloadedKey struct {
	group string
	id    ident.TopicPartition
}

// Remind loads a group's partitions, as a fetch does. It skips those that this broker does not lead.
func (s *Service) Remind(r share.Reminder) {
	// No session has paid for these partitions, so each is loaded only if its memory is free.
	deposit := reservation{principal: r.Owner}
	for _, id := range r.Partitions {
		switch {
		case s.find(r.Group, id) != nil:
		case s.resize(&deposit, partitionBytes, needed):
			p, _ := s.attach(r.Group, r.Owner, id)
			p.detach() // It stays loaded until its dead letters are stored.
			s.resize(&deposit, 0, forced)
		default:
			s.noteUnloaded(unloadedKey{r.Group, id})
		}
	}
}

func (s *Service) noteUnloaded(key unloadedKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.unloaded[key]; known || len(s.unloaded) < nodeapi.MaxBlockedQueues {
		s.unloaded[key] = s.o.Clock.Now()
	}
}

// unloadedQueues reports those partitions as blocked, until they are loaded or their reminders end.
func (s *Service) unloadedQueues() (report []nodeapi.Queue) {
	image, now := s.o.Replicas.Image(), s.o.Clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, reminded := range s.unloaded {
		topic, exists := image.TopicByID(key.id.Topic)
		if q := s.queues[key.group]; !exists || q != nil && q.partitions[key.id] != nil || now.Sub(reminded) > blockedAfter {
			delete(s.unloaded, key)
			continue
		}
		report = append(report, nodeapi.Queue{
			Group: key.group, Topic: topic.Name, TopicID: topic.ID, Index: key.id.Index,
			Start: ident.UnknownOffset, End: ident.UnknownOffset,
			Blocked: &nodeapi.QueueBlock{
				Reason: nodeapi.QueueStateUnavailable, Offset: ident.UnknownOffset, Message: errNoMemory.Error(),
			},
		})
	}
	return report
}
