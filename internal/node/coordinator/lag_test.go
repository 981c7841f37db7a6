package coordinator

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/share"
)

// lagGroup returns a group with an offset in each of the first partitions of topic t.
func lagGroup(id string, members int, offsets ...int64) group.Summary {
	g := group.Summary{Group: id, State: "Stable", Members: members}
	if members == 0 {
		g.State = "Empty"
	}
	for partition, offset := range slices.Backward(offsets) {
		g.Positions = append(g.Positions, group.Position{Topic: "t", Partition: int32(partition), Offset: offset})
	}
	return g
}

// firstRanges knows the first partitions of every topic.
func firstRanges(ranges ...logRange) rangeFunc {
	return func(_ string, partition int32) (logRange, bool) {
		if int(partition) < len(ranges) {
			return ranges[partition], true
		}
		return logRange{}, false
	}
}

func TestLagOfATopic(t *testing.T) {
	ranges := firstRanges(plain(0, 100), plain(40, 50))
	for name, c := range map[string]struct {
		offsets []int64
		want    topicLag
	}{
		"caught up":                       {[]int64{100, 50}, topicLag{}},
		"behind in both partitions":       {[]int64{70, 45}, topicLag{records: 35, worst: 30}},
		"behind the log start":            {[]int64{100, 15}, topicLag{records: 10, worst: 10, deleted: 25}},
		"an offset ahead cancels nothing": {[]int64{1 << 62, 45}, topicLag{records: 5, worst: 5}},
		"a negative offset is none":       {[]int64{-1, 45, -1}, topicLag{records: 5, worst: 5}},
		"an unknown partition":            {[]int64{99, 50, 0}, topicLag{records: 1, worst: 1, unknown: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			c.want.groupTopic, c.want.active = groupTopic{"g", "t"}, true
			got := new(lagTracker).measure(0, []group.Summary{lagGroup("g", 1, c.offsets...)}, lagInputs{ranges: ranges}, maxLagSeries).topics
			got[0].behind = nil
			if !reflect.DeepEqual(got, []topicLag{c.want}) {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}

func TestAgesAreRequestedInTheOrderOfUrgency(t *testing.T) {
	queue := lagGroup("queue", 1, 8)
	queue.Positions[0].Share = &share.State{Start: 6, Ranges: []share.Range{{First: 7, Last: 8, Status: share.Finished}}}
	groups := []group.Summary{lagGroup("abandoned", 0, 0), lagGroup("busy", 1, 1, 2), lagGroup("idle", 1, 10, 10), queue}
	report := new(lagTracker).measure(0, groups, lagInputs{ranges: firstRanges(plain(0, 10), plain(0, 10))}, maxLagSeries)
	for limit, want := range map[int][]int64{1: {1}, 2: {1, 2}, 3: {1, 2, 6}, 9: {1, 2, 6, 0}} {
		var got []int64
		for _, p := range report.agePositions(limit) {
			got = append(got, p.Offset)
		}
		if !slices.Equal(got, want) {
			t.Errorf("limit %d: requested the offsets %v, want %v", limit, got, want)
		}
	}
}

func TestLagIsSeparateForEachTopic(t *testing.T) {
	g := lagGroup("g", 1, 1, 2)
	g.Positions = slices.Insert(g.Positions, 1, group.Position{Topic: "u", Offset: 7})
	got := new(lagTracker).measure(0, []group.Summary{g, g}, lagInputs{ranges: firstRanges(plain(0, 10), plain(0, 10))}, maxLagSeries)
	if len(got.groups) != 1 || len(got.topics) != 2 || got.topics[0].records != 17 || got.topics[1].records != 3 {
		t.Errorf("got %+v, want 1 group with a lag of 17 in t and 3 in u", got)
	}
}

func TestStallLastsWhileAnOffsetWithLagIsUnchanged(t *testing.T) {
	var tracker lagTracker
	for minute, step := range []struct {
		why     string
		offsets []int64
		ranges  []logRange
		want    time.Duration
	}{
		{"idle", []int64{5, 5}, []logRange{plain(0, 5), plain(0, 5)}, 0},
		{"the idle time does not count", []int64{5, 5}, []logRange{plain(0, 9), plain(0, 9)}, 0},
		{"one partition's progress does not hide the other", []int64{6, 5}, []logRange{plain(0, 9), plain(0, 9)}, time.Minute},
		{"an unreachable leader does not end it", []int64{7, 5}, nil, 2 * time.Minute},
		{"nor does the leader's return", []int64{7, 5}, []logRange{plain(0, 9), plain(0, 9)}, 3 * time.Minute},
		{"the other partition remains", []int64{7, 9}, []logRange{plain(0, 9), plain(0, 9)}, time.Minute},
		{"a rewind is a change", []int64{0, 9}, []logRange{plain(0, 9), plain(0, 9)}, 0},
		{"nothing is left to read", []int64{0, 9}, []logRange{plain(9, 9), plain(0, 9)}, 0},
	} {
		now := ident.Instant(0).Add(time.Duration(minute) * time.Minute)
		report := tracker.measure(now, []group.Summary{lagGroup("g", 1, step.offsets...)}, lagInputs{ranges: firstRanges(step.ranges...)}, maxLagSeries)
		if got := report.topics[0].stalled; got != step.want {
			t.Errorf("%s: stalled for %v, want %v", step.why, got, step.want)
		}
	}
	if len(tracker.stalls) != 0 {
		t.Errorf("the tracker retains %v", tracker.stalls)
	}
}

func TestSeriesLimitKeepsTheMostUrgentGroups(t *testing.T) {
	ranges := firstRanges(plain(0, 1000))
	byUrgency := func(progress int64) []group.Summary {
		return []group.Summary{
			lagGroup("stalled", 1, 999), lagGroup("slow", 1, 500+progress), lagGroup("busy", 1, 900+progress), lagGroup("unknown", 1, 1000, 0),
			lagGroup("abandoned", 0, 0), lagGroup("current", 1, 1000), lagGroup("large", 9), lagGroup("a small one", 1),
		}
	}
	const groups, topics = 8, 6
	for limit := 1; limit <= groups; limit++ {
		var tracker lagTracker
		tracker.measure(0, byUrgency(0), lagInputs{ranges: ranges}, limit)
		report := tracker.measure(ident.Instant(0).Add(stallRanksAfter), byUrgency(1), lagInputs{ranges: ranges}, limit)
		for i, g := range byUrgency(0) {
			hasGroup := slices.ContainsFunc(report.groups, func(s groupStatus) bool { return s.id == g.Group })
			hasTopic := slices.ContainsFunc(report.topics, func(l topicLag) bool { return l.group == g.Group })
			if hasGroup != (i < limit) || hasTopic != (i < min(limit, topics)) {
				t.Errorf("limit %d: group %q exported: %v, its lag: %v", limit, g.Group, hasGroup, hasTopic)
			}
		}
		if report.omittedGroups != groups-limit || report.omittedTopics != max(topics-limit, 0) {
			t.Errorf("limit %d: omitted %d groups and %d topics", limit, report.omittedGroups, report.omittedTopics)
		}
		if want := map[string]int{"Stable": groups - 1, "Empty": 1}; !maps.Equal(report.byState, want) {
			t.Errorf("limit %d: counted %v, want %v", limit, report.byState, want)
		}
	}
}

func TestGroupLabelsAreValidBoundedAndDistinct(t *testing.T) {
	longest := strings.Repeat("x", maxLabelBytes)
	unchanged := []string{"", "billing", "größe \"1\"\n", longest}
	seen := map[string]bool{}
	for _, id := range append(unchanged, longest+"1", longest+"2", strings.Repeat("€", 300), "a\xff", "a\xfe", groupLabel("a\xff")) {
		label := groupLabel(id)
		if !utf8.ValidString(label) || len(label) > maxLabelBytes || seen[label] || (label == id) != slices.Contains(unchanged, id) {
			t.Errorf("id %q has the label %q", id, label)
		}
		seen[label] = true
	}
}

// plain is the range of a partition without transactions.
func plain(start, end int64) logRange {
	return logRange{start, nodeapi.Tail{HighWatermark: end, Stable: end, VisibleEnd: end}}
}

func TestLagEndsAtTheLastRecordThatAGroupCanConsume(t *testing.T) {
	var r leaderRange
	for _, step := range []struct {
		name string
		tail nodeapi.Tail
		lags map[int64]int64 // by committed offset
	}{
		{"a trailing marker", nodeapi.Tail{HighWatermark: 11, Stable: 11, VisibleEnd: 10}, map[int64]int64{4: 6, 10: 0, 11: 0}},
		{"idle", nodeapi.Tail{HighWatermark: 11, Stable: 11, VisibleEnd: 11}, map[int64]int64{4: 6, 10: 0}},
		{"an open transaction", nodeapi.Tail{HighWatermark: 20, Stable: 11, VisibleEnd: 11}, map[int64]int64{10: 0, 11: 0, 12: 8}},
		{"aborted", nodeapi.Tail{HighWatermark: 21, Stable: 21, VisibleEnd: 11}, map[int64]int64{4: 6, 10: 0, 20: 0}},
		{"a new record", nodeapi.Tail{HighWatermark: 22, Stable: 22, VisibleEnd: 22}, map[int64]int64{10: 12, 21: 1, 22: 0}},
	} {
		r.update(0, step.tail)
		for offset, want := range step.lags {
			lag, stalls := lagInputs{ranges: firstRanges(r.logRange)}.measureTopic(0, "g", []group.Position{{Offset: offset}}, nil)
			if lag.records != want || (len(stalls) > 0) != (want > 0) {
				t.Errorf("%s: lag %d and stalls %v at offset %d, want %d", step.name, lag.records, stalls, offset, want)
			}
		}
	}
}

func TestLagCountsWhatTheGroupReceives(t *testing.T) {
	in := lagInputs{
		ranges:      firstRanges(logRange{tail: nodeapi.Tail{HighWatermark: 20, Stable: 15, VisibleEnd: 11}}),
		uncommitted: map[string]bool{"queue": true},
		ages:        nodeapi.Ages{{Offset: 10}: 0},
	}
	for _, c := range []struct {
		group        string
		offset, want int64
	}{{"queue", 11, 9}, {"group", 11, 0}, {"group", 9, 2}, {"group", 10, 0}, {"queue", 10, 10}} {
		lag, stalls := in.measureTopic(0, c.group, []group.Position{{Offset: c.offset}}, nil)
		if lag.records != c.want || (len(stalls) > 0) != (c.want > 0) {
			t.Errorf("%+v: got a lag of %d and the stalls %v", c, lag.records, stalls)
		}
	}
}

func TestAFinishedMarkerDoesNotHideTheRecordBeforeIt(t *testing.T) {
	in := lagInputs{ranges: firstRanges(logRange{tail: nodeapi.Tail{HighWatermark: 2, Stable: 2, VisibleEnd: 1}})}
	state := &share.State{Ranges: []share.Range{{First: 1, Last: 1, Status: share.Finished}}}
	if lag, _ := in.measureTopic(0, "queue", []group.Position{{Offset: 1, Share: state}}, nil); lag.records != 1 {
		t.Errorf("got a lag of %d, want 1", lag.records)
	}
}

func TestAMeasurementCanBeRepeated(t *testing.T) {
	groups := []group.Summary{lagGroup("g", 1, -1, 5), lagGroup("g", 0, 5)}
	in := lagInputs{ranges: firstRanges(plain(0, 10), plain(0, 10))}
	for range 2 {
		report := new(lagTracker).measure(0, groups, in, maxLagSeries)
		if len(report.groups) != 1 || len(report.topics) != 1 || report.topics[0].records != 5 {
			t.Fatalf("got %+v", report)
		}
	}
}
