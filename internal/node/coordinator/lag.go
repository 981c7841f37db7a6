package coordinator

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// maxLagSeries limits both the groups and the pairs of group and topic that one broker exports.
	maxLagSeries = 1000
	// maxLabelBytes is the longest group id that is exported unchanged.
	maxLabelBytes = 200
	// stallRanksAfter exceeds the usual intervals between commits.
	stallRanksAfter = time.Minute
)

// logRange is the part of a partition that consumers can read.
type logRange struct {
	start int64
	tail  nodeapi.Tail
}

// rangeFunc returns the range of a partition, and false if it is unknown.
type rangeFunc func(topic string, partition int32) (logRange, bool)

// lagInputs has what is known of the partitions and the groups' isolation levels.
type lagInputs struct {
	ranges rangeFunc
	// uncommitted has the queues that are read_uncommitted.
	uncommitted map[string]bool
	// ages may be nil.
	ages nodeapi.Ages
}

type groupTopic struct{ group, topic string }

// topicLag is a group's lag in one topic.
type topicLag struct {
	groupTopic
	active bool // the group has members
	queue  bool // it is a share group
	// records, worst, deleted and archived cover only the partitions whose range is known.
	records, worst, deleted, archived int64
	unknown                           int
	stalled                           time.Duration
	// behind has the positions with lag, until setAges replaces them with the largest known age and the number of partitions
	// without one.
	behind      []nodeapi.Position
	age         time.Duration
	unknownAges int
}

type groupStatus struct {
	id, state string
	members   int
}

// lagReport is the result of one measurement. It is immutable once it is published.
type lagReport struct {
	topics                       []topicLag
	groups                       []groupStatus
	omittedTopics, omittedGroups int
	byState                      map[string]int
}

// stall is a committed offset that has had unread records after it since an instant.
type stall struct {
	partition int32
	offset    int64
	since     ident.Instant
}

// lagTracker computes lag, and remembers between measurements which offsets have not moved. The zero value is ready.
type lagTracker struct {
	stalls map[groupTopic][]stall // sorted by partition
}

// measure reports on the given groups, with at most limit groups and limit pairs of group and topic.
func (t *lagTracker) measure(now ident.Instant, groups []group.Summary, in lagInputs, limit int) *lagReport {
	// A group is in 2 shards if partitions were added to the offsets topic, and a repeated series would fail the scrape.
	groups = slices.SortedFunc(slices.Values(groups), func(a, b group.Summary) int { return cmp.Or(cmp.Compare(a.Group, b.Group), b.Members-a.Members) })
	groups = slices.CompactFunc(groups, func(a, b group.Summary) bool { return a.Group == b.Group })

	report := &lagReport{byState: map[string]int{}}
	stalls := map[groupTopic][]stall{}
	for _, g := range groups {
		report.byState[g.State]++
		report.groups = append(report.groups, groupStatus{id: g.Group, state: g.State, members: g.Members})
		for _, positions := range byTopic(g.Positions) {
			key := groupTopic{g.Group, positions[0].Topic}
			lag, stalled := in.measureTopic(now, g.Group, positions, t.stalls[key])
			lag.groupTopic, lag.active, lag.queue = key, g.Members > 0, positions[0].Share != nil
			if report.topics = append(report.topics, lag); len(stalled) > 0 {
				stalls[key] = stalled
			}
		}
	}
	t.stalls = stalls
	report.truncate(limit)
	return report
}

// byTopic sorts positions and splits them by topic. It drops negative offsets, which clients commit to mean "none".
func byTopic(positions []group.Position) (topics [][]group.Position) {
	positions = slices.DeleteFunc(slices.Clone(positions), func(p group.Position) bool { return p.Offset < 0 })
	slices.SortFunc(positions, func(a, b group.Position) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	first := 0
	for i := range positions {
		if i+1 == len(positions) || positions[i+1].Topic != positions[i].Topic {
			topics, first = append(topics, positions[first:i+1]), i+1
		}
	}
	return topics
}

func (in lagInputs) measureTopic(now ident.Instant, id string, positions []group.Position, before []stall) (lag topicLag, stalls []stall) {
	for _, p := range positions {
		i, unmoved := slices.BinarySearchFunc(before, p.Partition, func(s stall, partition int32) int { return cmp.Compare(s.partition, partition) })
		unmoved = unmoved && before[i].offset == p.Offset
		behind := unmoved // unread records do not go away while their leader is unreachable
		if r, known := in.ranges(p.Topic, p.Partition); known {
			at := nodeapi.Position{Topic: p.Topic, Partition: p.Partition, Offset: p.First(), Uncommitted: in.uncommitted[id]}
			unread := p.Lag(r.start, r.tail.End(at.Cursor))
			if in.ages.AtEnd(at) {
				unread = 0
			}
			lag.records += unread
			lag.worst = max(lag.worst, unread)
			lag.deleted += p.From(r.start) - p.Offset
			lag.archived += p.Archive.From(ident.Offset(r.start)).Count()
			if behind = unread > 0; behind {
				lag.behind = append(lag.behind, at)
			}
		} else {
			lag.unknown++
		}
		if behind {
			s := stall{partition: p.Partition, offset: p.Offset, since: now}
			if unmoved {
				s = before[i]
			}
			stalls = append(stalls, s)
			lag.stalled = max(lag.stalled, now.Sub(s.since))
		}
	}
	return lag, stalls
}

// urgency ranks running groups above empty ones, because the lag of an abandoned group grows until its offsets expire.
func (l *topicLag) urgency() int {
	switch {
	case l.records == 0 && l.deleted == 0 && l.archived == 0 && l.unknown == 0:
		return 0
	case !l.active:
		return 1
	case l.stalled < stallRanksAfter:
		return 2
	}
	return 3
}

// byUrgency puts the most urgent first. Ties stay in the order of their names, so that the same series are exported each time.
func byUrgency(a, b topicLag) int {
	if order := cmp.Or(b.urgency()-a.urgency(), cmp.Compare(b.records, a.records)); order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.topic, b.topic))
}

// truncate keeps the most urgent topics, their groups, and then the groups with the most members.
func (r *lagReport) truncate(limit int) {
	if r.omittedTopics = max(len(r.topics)-limit, 0); r.omittedTopics > 0 {
		slices.SortFunc(r.topics, byUrgency)
		r.topics = slices.Clone(r.topics[:limit])
	}
	if r.omittedGroups = max(len(r.groups)-limit, 0); r.omittedGroups > 0 {
		exported := map[string]int{}
		for _, t := range r.topics {
			exported[t.group] = 1
		}
		slices.SortFunc(r.groups, func(a, b groupStatus) int {
			return cmp.Or(exported[b.id]-exported[a.id], b.members-a.members, cmp.Compare(a.id, b.id))
		})
		r.groups = slices.Clone(r.groups[:limit])
	}
}

// groupLabel returns a distinct, valid label value for each group id. An id that is too long or is not UTF-8 becomes a
// prefix, a marker and a hash. So does an id that contains the marker, or it could equal the label of another.
func groupLabel(id string) string {
	const marker, hashBytes = "…", 16
	if len(id) <= maxLabelBytes && utf8.ValidString(id) && !strings.Contains(id, marker) {
		return id
	}
	hash := sha256.Sum256([]byte(id))
	prefix := id[:min(len(id), maxLabelBytes-len(marker)-2*hashBytes)]
	return fmt.Sprintf("%s%s%x", strings.ToValidUTF8(prefix, "?"), marker, hash[:hashBytes])
}
