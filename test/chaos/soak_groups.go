package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testscale"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/test/history"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	// A group has members for between 1 and 2 times minGroupLife.
	minGroupLife = 20 * time.Second
	// usedOffsetsPartitions is how many partitions of the offsets topic the groups use. With all 50, the number in use
	// would grow for an hour, and few would be compacted.
	usedOffsetsPartitions = 3
	// idleGroups is how many groups of each protocol wait for their deletion, and how many deleted ones are still checked.
	idleGroups = 2
)

// groupChurn runs one group of each protocol after another. A group consumes orders, is left or abandoned, keeps its
// offsets while it is idle, is deleted, and must then stay without offsets.
type groupChurn struct {
	*soak
	lanes []*groupLane
}

// groupLane is the succession of the groups of one protocol.
type groupLane struct {
	*clients
	protocol            workload.Protocol
	random              *rand.Rand
	named               int
	idle, deleted       []string
	abandoned, removals int
	caughtUp            atomic.Int64 // groups that have committed what there was at the end of their life
}

func newGroupChurn(ctx context.Context, s *soak) (soakWorkload, error) {
	g := &groupChurn{soak: s}
	for _, member := range groups {
		g.lanes = append(g.lanes, &groupLane{clients: s.clients, protocol: member.Protocol, random: s.newRandom()})
	}
	// The offsets topic gets small segments too. Looking for a coordinator creates it.
	admin := kadm.NewClient(s.clients.admin)
	return g, s.Eventually(ctx, time.Minute, func(ctx context.Context) error {
		if err := admin.FindGroupCoordinators(ctx, "any").Error(); err != nil {
			return err
		}
		altered, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{
			{Name: topicconfig.SegmentMs, Value: new("10000")}, {Name: topicconfig.DeleteRetentionMs, Value: new("3000")},
		}, group.OffsetsTopic)
		if err != nil {
			return err
		}
		return altered[0].Err
	})
}

func (g *groupChurn) run(ctx context.Context) {
	var running sync.WaitGroup
	for _, l := range g.lanes {
		running.Go(func() { l.run(ctx) })
	}
	running.Wait()
}

func (l *groupLane) run(ctx context.Context) {
	for ctx.Err() == nil {
		id := l.nextID()
		l.live(ctx, id)
		l.idle = append(l.idle, id)
		for _, id := range l.idle {
			_, _ = l.fetchOffsets(ctx, id) // it fails while the group has no coordinator
		}
		for _, id := range l.deleted {
			l.checkDeleted(ctx, id)
		}
		if len(l.idle) > idleGroups {
			l.remove(ctx, l.idle[0])
			l.idle = l.idle[1:]
		}
	}
	for _, id := range l.idle {
		l.endGroup(id)
	}
}

func (l *groupLane) nextID() string {
	for {
		l.named++
		if id := fmt.Sprintf("%s-%d", l.protocol, l.named); group.PartitionFor(id, offsetsPartitions) < usedOffsetsPartitions {
			return id
		}
	}
}

// live runs a group's members until its time is up and it has caught up. Every second group is abandoned: its resident
// is a static member, which does not leave, so the coordinator has to expire its session.
func (l *groupLane) live(ctx context.Context, id string) {
	member, life := workload.Member{Group: id, Topic: ordersTopic, Protocol: l.protocol}, minGroupLife+time.Duration(l.random.Int64N(int64(minGroupLife)))
	var options []kgo.Opt
	if l.caughtUp.Load()%2 == 0 {
		options = append(options, kgo.InstanceID("resident"))
		l.abandoned++
	}
	var running sync.WaitGroup
	defer running.Wait()
	living, stop := context.WithCancel(ctx)
	defer stop()
	running.Go(func() { l.runMember(living, member, id+" resident", options...) })
	running.Go(func() { l.runVisitors(living, member, l.random) })
	running.Go(func() { l.watchOffsets(living, id) })
	rest(ctx, life)
	// The timeout covers a long outage and the session of a lost member.
	limited, cancel := context.WithTimeout(ctx, testscale.Duration(4*time.Minute))
	defer cancel()
	if err := l.awaitGroup(limited, id, l.seen.highest()); err == nil {
		l.caughtUp.Add(1)
	} else if ctx.Err() == nil {
		l.record.complain("%v", err)
	}
}

// endGroup checks a group's commits and forgets them.
func (l *groupLane) endGroup(id string) {
	for _, p := range partitionsOf(ordersTopic, ordersPartitions) {
		l.record.stream(p, func(s *history.Stream) { s.EndGroup(id) })
	}
}

// remove deletes a group, which succeeds once the sessions of its members have expired.
func (l *groupLane) remove(ctx context.Context, id string) {
	l.endGroup(id)
	limited, cancel := context.WithTimeout(ctx, testscale.Duration(4*time.Minute))
	defer cancel()
	for {
		response, err := kadm.NewClient(l.admin).DeleteGroup(limited, id)
		switch err = errors.Join(err, response.Err); {
		case err == nil:
			l.deleted = append(l.deleted[max(0, len(l.deleted)-idleGroups+1):], id)
			l.removals++
			return
		case errors.Is(err, kerr.GroupIDNotFound): // an earlier attempt has succeeded
			return
		case !rest(limited, time.Second):
			if ctx.Err() == nil {
				l.record.complain("group %s has no clients but cannot be deleted: %v", id, err)
			}
			return
		}
	}
}

func (l *groupLane) checkDeleted(ctx context.Context, id string) {
	offsets, _ := l.fetchOffsets(ctx, id)
	for _, offset := range offsets {
		if offset != history.NoOffset {
			l.record.complain("the deleted group %s has offsets again", id)
		}
	}
	l.endGroup(id)
}

// settle requires a group of each protocol to catch up after the faults.
func (g *groupChurn) settle(ctx context.Context) error {
	g.Say("a group of each protocol must catch up")
	before := map[*groupLane]int64{}
	for _, l := range g.lanes {
		before[l] = l.caughtUp.Load()
	}
	return g.Eventually(ctx, 3*time.Minute, func(context.Context) error {
		for _, l := range g.lanes {
			if l.caughtUp.Load() == before[l] {
				return fmt.Errorf("no %s group has caught up since the faults ended", l.protocol)
			}
		}
		return nil
	})
}

func (g *groupChurn) String() string {
	text := "groups:"
	for _, l := range g.lanes {
		text += fmt.Sprintf(" %d %s (%d abandoned, %d deleted)", l.caughtUp.Load(), l.protocol, l.abandoned, l.removals)
	}
	return text
}
