package audit

import (
	"fmt"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/wire"
)

func TestOnePrincipalLeavesRoomForTheCommitsOfOthers(t *testing.T) {
	cs := newCommits()
	commit := func(name string, group int) bool {
		offsets := map[partition]int64{}
		for index := range int32(20) {
			offsets[partition{"orders", index}] = 1
		}
		return cs.isProgress(&line{subject: subject{principal: wire.Principal{Type: "User", Name: name}, resource: fmt.Sprint(group)}}, offsets)
	}
	for group := range maxCommitters {
		commit("flood", group)
	}
	if commit("app", 0) || !commit("app", 0) {
		t.Error("want a line for the first commit only")
	}
	cs.flush()
	if cs.flush(); len(cs.shares) > 0 || cs.positions > 0 {
		t.Errorf("%d principals and %d positions remain after an idle interval", len(cs.shares), cs.positions)
	}
}

func TestQueueKeepsItsOrderAndFlushWaitsForIt(t *testing.T) {
	trail := Discard()
	var got []int
	for i := range 1000 {
		trail.Queue(func() { got = append(got, i) })
	}
	if trail.Flush(); len(got) != 1000 || !slices.IsSorted(got) {
		t.Errorf("got %v", got)
	}
}
