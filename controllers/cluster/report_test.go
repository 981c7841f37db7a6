package cluster

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestCompactionNotifiesOnlyAboutChangedPartitions(t *testing.T) {
	topic := &metadata.TopicRecord{Name: "t", TopicID: ident.UUID{5}}
	metadata.Pinned.Stamp(topic)
	delta := metadata.NewDelta(metadata.Empty())
	if err := delta.Replay(topic); err != nil {
		t.Fatal(err)
	}
	var change Change
	l := &live{facts: NewFactBook(), state: State{Image: delta.Image(1, 1)}, notify: func(c Change) { change.Merge(c) }}

	var page atomic.Pointer[nodeapi.FactPage]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if p := page.Load(); p != nil {
			_ = json.NewEncoder(w).Encode(p)
		}
	}))
	defer server.Close()
	reader := &factReader{
		node:  watched(1, server).nodeClient,
		began: func(ident.UUID) {}, opened: func(ident.UUID) {}, take: func(ident.UUID, []nodeapi.Fact) {},
		settled: func(ident.Offset, []nodeapi.Leftover) {},
		report:  func(report nodeapi.Report) { l.takeReport(1, report) },
	}
	problem := func(index int32, message string) nodeapi.CompactionProblem {
		return nodeapi.CompactionProblem{TopicID: topic.TopicID, Index: index, Reason: nodeapi.CompactionFailed, Replica: 1, Message: message}
	}
	pageOf := func(incarnation byte, list ...nodeapi.CompactionProblem) *nodeapi.FactPage {
		return &nodeapi.FactPage{Incarnation: ident.UUID{incarnation}, Facts: []nodeapi.Fact{{Seq: 1}}, Report: nodeapi.Report{Compaction: list}}
	}
	for _, step := range []struct {
		name            string
		page            *nodeapi.FactPage
		changed, listed []int32
	}{
		{"unreachable at the start", nil, nil, []int32{3}},
		{"first response", pageOf(1, problem(0, "a"), problem(1, "a")), []int32{0, 1, 3}, []int32{0, 1}},
		{"no change", pageOf(1, problem(0, "a"), problem(1, "a")), nil, []int32{0, 1}},
		{"another cause", pageOf(1, problem(0, "a"), problem(1, "b")), []int32{1}, []int32{0, 1}},
		{"unreachable", nil, nil, []int32{0, 1}},
		{"restarted", pageOf(2, problem(1, "b"), problem(2, "a")), []int32{0, 2}, []int32{1, 2}},
		{"unknown topic", pageOf(2, nodeapi.CompactionProblem{TopicID: ident.UUID{6}}), []int32{1, 2}, nil},
	} {
		l.facts.RestoreCompaction(1, problem(3, "from a status"))
		page.Store(step.page)
		change = Change{}
		if err := reader.read(t.Context()); (err != nil) != (step.page == nil) {
			t.Fatalf("%s: error %v", step.name, err)
		}
		var changed, listed []int32
		for _, ref := range change.Single {
			changed = append(changed, ref.Index)
		}
		for index := range int32(4) {
			if _, found := l.facts.Compaction(ident.TopicPartition{Topic: topic.TopicID, Index: index}, 1); found {
				listed = append(listed, index)
			}
		}
		if !slices.Equal(changed, step.changed) || !slices.Equal(listed, step.listed) || len(change.Topics) > 0 || change.Everything {
			t.Errorf("%s: change %+v and problems of %v, want %v and %v", step.name, change, listed, step.changed, step.listed)
		}
	}
}

func TestMergeListsEachPartitionOnce(t *testing.T) {
	var c Change
	c.Merge(Change{Single: []PartitionRef{{"b", 0}, {"a", 1}}})
	c.Merge(Change{Single: []PartitionRef{{"a", 1}, {"a", 0}}})
	if want := []PartitionRef{{"a", 0}, {"a", 1}, {"b", 0}}; !slices.Equal(c.Single, want) {
		t.Errorf("got %v, want %v", c.Single, want)
	}
}

func TestOnlyADifferentReportIsAChange(t *testing.T) {
	book := NewFactBook()
	problems := func() []nodeapi.OIDCProblem { return []nodeapi.OIDCProblem{{Listener: "sso"}} }
	for _, step := range []struct {
		name    string
		report  nodeapi.Report
		changed bool
	}{
		{"the first", nodeapi.Report{}, true},
		{"the same", nodeapi.Report{}, false},
		{"a throttle", nodeapi.Report{Throttle: new(int64(0))}, true},
		{"the same throttle", nodeapi.Report{Throttle: new(int64(0))}, false},
		{"no throttle", nodeapi.Report{}, true},
		{"a provider fails", nodeapi.Report{OIDC: problems()}, true},
		{"it still fails", nodeapi.Report{OIDC: problems()}, false},
		{"other defaults", nodeapi.Report{OIDC: problems(), Defaults: nodeapi.Defaults{Flush: "Always"}}, true},
	} {
		if _, changed := book.SetReport(1, step.report).In(nil); changed != step.changed {
			t.Errorf("%s: changed is %t", step.name, changed)
		}
	}
}
