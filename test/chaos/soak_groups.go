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
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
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
	deletedChecks       atomic.Int64 // successful offset fetches for deleted groups
}

func newGroupChurn(ctx context.Context, s *soak) (soakWorkload, error) {
	g := &groupChurn{soak: s}
	for _, member := range groups {
		g.lanes = append(g.lanes, &groupLane{clients: s.clients, protocol: member.Protocol, random: s.newRandom()})
	}
	return g, s.shortenSegments(ctx, group.OffsetsTopic, (*kadm.Client).FindGroupCoordinators)
}

// shortenSegments gives a coordinator's topic small segments too. Looking for a coordinator with find creates it.
func (s *soak) shortenSegments(ctx context.Context, topic string, find func(*kadm.Client, context.Context, ...string) kadm.FindCoordinatorResponses) error {
	admin := kadm.NewClient(s.clients.admin)
	return s.Eventually(ctx, time.Minute, func(ctx context.Context) error {
		if err := find(admin, ctx, "any").Error(); err != nil {
			return err
		}
		altered, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{
			{Name: topicconfig.SegmentMs, Value: new("10000")}, {Name: topicconfig.DeleteRetentionMs, Value: new("3000")},
		}, topic)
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
		id := nextGroupID(l.protocol, &l.named)
		l.live(ctx, id)
		l.idle = append(l.idle, id)
		for _, id := range l.idle {
			l.awaitOffsets(ctx, id) // endGroup checks them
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

// nextGroupID advances counter to the next id that belongs to one of the used partitions of the offsets topic.
func nextGroupID(prefix any, counter *int) string {
	for {
		*counter++
		if id := fmt.Sprintf("%s-%d", prefix, *counter); group.PartitionFor(id, offsetsPartitions) < usedOffsetsPartitions {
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
	limited, cancel := context.WithTimeout(ctx, wait.Scaled(4*time.Minute))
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

// retry repeats a request until it succeeds, and reports whether it has. The timeout covers a long outage and the
// session of a lost member.
func (l *groupLane) retry(ctx context.Context, what string, request func(context.Context) error) bool {
	limited, cancel := context.WithTimeout(ctx, wait.Scaled(4*time.Minute))
	defer cancel()
	for {
		err := request(limited)
		if err == nil {
			return true
		}
		if !rest(limited, time.Second) {
			if ctx.Err() == nil {
				l.record.complain("cannot %s: %v", what, err)
			}
			return false
		}
	}
}

// awaitOffsets records and returns a group's offsets once it has a coordinator.
func (l *groupLane) awaitOffsets(ctx context.Context, id string) (offsets map[int32]int64, ok bool) {
	ok = l.retry(ctx, "fetch the offsets of group "+id, func(ctx context.Context) (err error) {
		offsets, err = l.fetchOffsets(ctx, id)
		return err
	})
	return offsets, ok
}

// remove deletes a group, which succeeds once the sessions of its members have expired. The group has offsets, so it
// must exist until a request may have deleted it.
func (l *groupLane) remove(ctx context.Context, id string) {
	l.endGroup(id)
	mayBeDeleted := false
	removed := l.retry(ctx, "delete group "+id+", which has no clients", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		coordinator, err := l.confirmedCoordinator(ctx, id)
		if err != nil {
			return err
		}
		request := kmsg.NewPtrDeleteGroupsRequest()
		request.Groups = []string{id}
		response, err := request.RequestWith(ctx, coordinator) // the client does not resend a request to a single broker
		if err == nil {
			err = kerr.ErrorForCode(response.Groups[0].ErrorCode)
		}
		if errors.Is(err, kerr.GroupIDNotFound) {
			if !mayBeDeleted {
				l.record.complain("group %s was gone before its deletion", id)
			}
			return nil
		}
		mayBeDeleted = mayBeDeleted || !errors.Is(err, kerr.NonEmptyGroup)
		return err
	})
	if removed {
		l.deleted = append(l.deleted[max(0, len(l.deleted)-idleGroups+1):], id)
		l.removals++
	}
}

func (l *groupLane) checkDeleted(ctx context.Context, id string) {
	offsets, ok := l.awaitOffsets(ctx, id)
	if !ok {
		return
	}
	for _, offset := range offsets {
		if offset != history.NoOffset {
			l.record.complain("the deleted group %s has offsets again", id)
		}
	}
	l.endGroup(id)
	l.deletedChecks.Add(1)
}

// settle requires that, after the faults, a group of each protocol catches up and a deleted one is checked. After a short
// run, the first deletion is still several groups away.
func (g *groupChurn) settle(ctx context.Context) error {
	g.Say("a group of each protocol must catch up, and a deleted one must have no offsets")
	caughtUp, checks := map[*groupLane]int64{}, map[*groupLane]int64{}
	for _, l := range g.lanes {
		caughtUp[l], checks[l] = l.caughtUp.Load(), l.deletedChecks.Load()
	}
	return g.Eventually(ctx, 4*time.Minute, func(context.Context) error {
		for _, l := range g.lanes {
			if l.caughtUp.Load() == caughtUp[l] {
				return fmt.Errorf("no %s group has caught up since the faults ended", l.protocol)
			}
			if l.deletedChecks.Load() == checks[l] {
				return fmt.Errorf("no deleted %s group was checked since the faults ended", l.protocol)
			}
		}
		return nil
	})
}

func (g *groupChurn) String() string {
	text := "groups:"
	for _, l := range g.lanes {
		text += fmt.Sprintf(" %d %s (%d abandoned, %d deleted, %d checks of deleted ones)", l.caughtUp.Load(), l.protocol, l.abandoned, l.removals, l.deletedChecks.Load())
	}
	return text
}
