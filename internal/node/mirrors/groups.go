package mirrors

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/coordinator"
	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/share"
)

// A round starts groupsInterval after the last, or groupsRetry after one that failed or during a promotion.
const groupsInterval, groupsRetry = 5 * time.Second, time.Second

// refreshMs is the age at which an unchanged offset is committed again. A copied group has no members, so its offsets would
// otherwise expire although the source keeps them.
const refreshMs = 3_600_000

// groupCopier copies the offsets of the groups that this broker coordinates, and the configs of the share groups among them.
type groupCopier struct {
	options *Options
	mirror  string
	client  *source.Client
	selects func(id string) bool
	// known has the groups of the source that exist here too, until their coordinator there responds that they have no offsets.
	// ListGroups omits a group without an error while its coordinator is down or changes. Only run uses it.
	known map[source.Group]bool

	mu      sync.Mutex
	last    *nodeapi.MirrorGroups
	began   ident.Instant // of last
	problem *nodeapi.MirrorProblem
}

// round is one copy of the offsets. The image at its start decides which topics and groups it covers.
type round struct {
	*groupCopier
	image  *metadata.Image
	links  map[string]mirrorlink.Link
	result nodeapi.MirrorGroups
	// unseen has the known groups for which no coordinator has responded yet.
	unseen map[source.Group]bool
	// queues has the share groups with offsets in the topics of links.
	queues map[string]bool
}

func (g *groupCopier) run(ctx context.Context) {
	cluster, conns := g.client.Cluster(), map[string]*source.Conn{}
	defer func() {
		cluster.Close()
		closeExcept(conns, nil)
	}()
	for interval := groupsRetry; sleep(ctx, interval); {
		began, r := g.options.Clock.Now(), g.newRound()
		if interval = groupsRetry; len(r.links) == 0 {
			continue
		}
		problem := r.copyAll(ctx, cluster, conns)
		g.mu.Lock()
		if g.problem = problem; problem == nil {
			g.last, g.began = &r.result, began
		}
		g.mu.Unlock()
		if problem == nil && !r.finishing() {
			interval = groupsInterval
		}
	}
}

func closeExcept(conns map[string]*source.Conn, addresses []string) {
	for address, conn := range conns {
		if !slices.Contains(addresses, address) {
			conn.Close()
			delete(conns, address)
		}
	}
}

func (g *groupCopier) report() (*nodeapi.MirrorGroups, *nodeapi.MirrorProblem) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.last == nil {
		return nil, g.problem
	}
	last := *g.last
	last.AgeMillis = g.options.Clock.Now().Sub(g.began).Milliseconds()
	return &last, g.problem
}

func (g *groupCopier) newRound() *round {
	r := &round{groupCopier: g, image: g.options.Replicas.Image(), links: map[string]mirrorlink.Link{}, queues: map[string]bool{}}
	maps.DeleteFunc(g.known, func(known source.Group, _ bool) bool { return !r.coordinates(known.ID) })
	r.unseen = maps.Clone(g.known)
	for topic := range r.image.Topics() {
		// After a truncation, the source's offsets refer to other records than the copy's.
		if link := mirrorlink.Of(r.image, topic.Name); link.Mirror == g.mirror && link.State.Copies() && !link.Truncated {
			r.links[topic.Name] = link
		}
	}
	if topic, exists := r.image.Topic(group.OffsetsTopic); exists {
		for index, state := range topic.Partitions() {
			if state.Leader == g.options.NodeID {
				r.result.Shards = append(r.result.Shards, index)
			}
		}
	}
	return r
}

func (r *round) finishing() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.links)), func(l mirrorlink.Link) bool { return l.State == mirrorlink.Finishing })
}

// copyAll continues after a problem with one broker or group, and returns the first.
func (r *round) copyAll(ctx context.Context, cluster *source.Cluster, conns map[string]*source.Conn) (first *nodeapi.MirrorProblem) {
	m, problem := cluster.Metadata(ctx, slices.Sorted(maps.Keys(r.links)), r.covers)
	if problem != nil {
		return problem
	}
	// The offsets of a recreated topic refer to other records.
	maps.DeleteFunc(r.links, func(name string, link mirrorlink.Link) bool {
		_, problem := pinnedTopic(m, name, link)
		if link.State == mirrorlink.Finishing {
			first = cmp.Or(first, problem)
		}
		return problem != nil
	})
	addresses := slices.Sorted(maps.Values(m.Brokers))
	closeExcept(conns, addresses)
	use := func(groups map[source.Group][]source.Offset) { first = cmp.Or(first, r.copyGroups(ctx, groups)) }
	_, hasCoordinators := r.image.Topic(group.OffsetsTopic)
	for _, address := range addresses {
		if conns[address] == nil {
			conns[address] = r.client.Conn(address)
		}
		ids, problem := source.ListGroups(ctx, conns[address], func(id string) bool { return r.selects(id) && (r.coordinates(id) || !hasCoordinators) })
		if len(ids) > 0 && !hasCoordinators {
			return nodeapi.Problemf(nodeapi.MirrorPending, "%s is being created", group.OffsetsTopic)
		}
		if len(ids) > 0 {
			problem = cmp.Or(problem, source.FetchOffsets(ctx, conns[address], ids, r.finishing(), r.covers, use))
		}
		first = cmp.Or(first, problem)
	}
	for _, address := range addresses {
		if first == nil && len(r.unseen) > 0 { // All brokers but a group's coordinator reject it.
			_ = source.FetchOffsets(ctx, conns[address], slices.Collect(maps.Keys(r.unseen)), r.finishing(), r.covers, use)
		}
	}
	if len(r.unseen) > 0 {
		byID := func(a, b source.Group) int { return cmp.Compare(a.ID, b.ID) }
		first = cmp.Or(first, nodeapi.Problemf(nodeapi.MirrorUnreachable, "no broker of the source returns the offsets of group %.100q; check its coordinator and its ACLs",
			slices.MinFunc(slices.Collect(maps.Keys(r.unseen)), byID).ID))
	}
	return cmp.Or(first, r.copyConfigs(ctx, cluster))
}

// coordinates also has the offsets topic created.
func (r *round) coordinates(id string) bool {
	coordinator, _ := r.options.Groups.Find(r.image, id)
	return coordinator == r.options.NodeID
}

func (r *round) covers(topic string) bool { return r.links[topic].Mirror != "" }

func (r *round) copyGroups(
	ctx context.Context, groups map[source.Group][]source.Offset,
) (first *nodeapi.MirrorProblem) {
	// The copy's ends are read after the offsets, so that an offset is lowered only if its records are really missing.
	var summary group.Summary
	for _, offsets := range groups {
		for _, o := range offsets {
			summary.Positions = append(summary.Positions, group.Position{Topic: o.Topic, Partition: o.Partition})
		}
	}
	bounds := coordinator.LogBounds(ctx, r.options.Request, r.image, summary)
	for g, offsets := range groups {
		if delete(r.unseen, g); len(offsets) == 0 {
			delete(r.known, g)
		} else if g.Share && share.Enabled(r.image) {
			r.queues[g.ID] = true
		}
		var topics []kmsg.OffsetCommitRequestTopic
		for _, o := range offsets {
			topic, _ := r.image.Topic(o.Topic)
			_, tail, known := bounds(o.Topic, o.Partition)
			switch _, exists := topic.Partition(o.Partition); {
			case exists && known && !o.Unstable:
				// The source's leader epochs mean nothing here.
				partitions := []kmsg.OffsetCommitRequestTopicPartition{
					{Partition: o.Partition, Offset: min(o.Offset, tail.HighWatermark), LeaderEpoch: -1, Metadata: &o.Metadata},
				}
				topics = append(topics, kmsg.OffsetCommitRequestTopic{Topic: o.Topic, Partitions: partitions})
			case r.links[o.Topic].State == mirrorlink.Finishing:
				first = cmp.Or(first, nodeapi.Problemf(nodeapi.MirrorPending, "an offset in %s-%d belongs to an open transaction, or the partition is offline", o.Topic, o.Partition))
			}
		}
		if len(topics) > 0 {
			first = cmp.Or(first, r.commit(ctx, g, topics))
		}
	}
	return first
}

// needsOffset reports whether a group's offset must change to the source's. It need not if a consumer in this cluster has read
// further: the copies have no leader epoch, and an older commit may refer to discarded records.
func needsOffset(link mirrorlink.Link, own group.Commit, copied kmsg.OffsetCommitRequestTopicPartition, nowMs int64) bool {
	if own.Offset > copied.Offset {
		return own.LeaderEpoch < 0 || own.AtMillis <= max(link.SeededAtMs, link.TakenOverAtMs)
	}
	return own.Offset != copied.Offset || own.Metadata != *copied.Metadata || nowMs-own.AtMillis > refreshMs
}

// commit stores the offsets that differ. Each of the topics has 1 partition.
func (r *round) commit(
	ctx context.Context, g source.Group, topics []kmsg.OffsetCommitRequestTopic,
) *nodeapi.MirrorProblem {
	done := make(chan *kerr.Error, 1)
	var behind string // a topic that is being promoted, in which the group would repeat records
	code := r.options.Groups.Do(g.ID, func(s *group.Shard, now group.Time) {
		positions, sameType := s.Positions(g.ID, g.Share)
		image := r.options.Replicas.Image() // A promoted topic's offsets belong to this cluster's consumers.
		topics = slices.DeleteFunc(topics, func(t kmsg.OffsetCommitRequestTopic) bool {
			link, p := mirrorlink.Of(image, t.Topic), t.Partitions[0]
			own, found := positions.Latest(t.Topic, p.Partition)
			if link.State == mirrorlink.Finishing && (!found || own.Offset < p.Offset) {
				behind = t.Topic
			}
			return !link.State.Copies() || found && !needsOffset(link, own, p, now.WallMillis)
		})
		switch {
		case g.Share && !share.Enabled(image):
			done <- kerr.UnsupportedVersion
		case !sameType:
			done <- kerr.GroupIDNotFound
		case s.HasMembers(g.ID): // It is skipped even if no offset has to change now.
			done <- kerr.UnknownMemberID
		case len(topics) == 0:
			done <- nil
		default:
			positions.Store(now, topics, func(code *kerr.Error) { done <- code })
		}
	})
	if code == nil {
		select {
		case code = <-done:
		case <-ctx.Done():
			code = kerr.CoordinatorNotAvailable
		}
	}
	return r.count(g, code, behind)
}

// count adds the outcome of a commit to the result. A group that is skipped only delays the promotion of behind.
func (r *round) count(g source.Group, code *kerr.Error, behind string) *nodeapi.MirrorProblem {
	var delay string
	switch result := &r.result; code {
	case nil:
		result.Copied++
	case kerr.UnknownMemberID:
		result.Active, result.ActiveIDs = result.Active+1, withID(result.ActiveIDs, g.ID)
		delay = "group %.100q has members in this cluster, so its offsets in %s cannot be copied; stop them for a moment"
	case kerr.UnsupportedVersion:
		result.Disabled, result.DisabledIDs = result.Disabled+1, withID(result.DisabledIDs, g.ID)
		delay = "queues are not enabled, so the offsets of share group %.100q in %s cannot be copied; " +
			"set spec.queues.enabled in the ReplicaSet, or exclude the group in spec.groups"
	case kerr.GroupIDNotFound:
		return nodeapi.Problemf(nodeapi.MirrorLocalError, "group %.100q is a share group in only one of the clusters; "+
			"delete it in this one, or exclude it in spec.groups", g.ID)
	default:
		return nodeapi.Problemf(nodeapi.MirrorLocalError, "the group coordinator rejected the copied offsets with %s", code.Message)
	}
	if r.known[g] = true; delay == "" || behind == "" {
		return nil
	}
	return nodeapi.Problemf(nodeapi.MirrorPending, delay, g.ID, behind)
}

func withID(ids []string, id string) []string {
	ids = append(ids, fmt.Sprintf("%.100s", id))
	slices.Sort(ids)
	return ids[:min(len(ids), nodeapi.MaxActiveIDs)]
}
