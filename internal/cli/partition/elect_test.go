package partition

import (
	"errors"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestChoiceOfACandidate(t *testing.T) {
	unchanged := func(*observed) {}
	silent := func(o *observed) { o.views[2] = session.NodeResult[nodeapi.Broker]{Err: errors.New("no route")} }
	for _, c := range []struct {
		name    string
		fenced  []int32
		disturb func(*observed)
		wanted  *int32
		broker  int32
		says    []string
	}{
		{"the longest log", []int32{0}, unchanged, nil, 2, []string{"2 Reported 0 100 unknown", "log on broker 0 could not be compared", "To lose nothing, restore broker 0"}},
		{"a named broker", []int32{0}, unchanged, new(int32(1)), 1, []string{"broker 1 discards 40 offsets"}},
		{"a corrupt tail", []int32{0}, func(o *observed) { viewOf(o.views, 2).CorruptTail = 50 }, nil, 1, []string{"2 Reported 0 50 at least 10 offsets"}},
		{"a named broker that is down", []int32{0}, unchanged, new(int32(0)), -1, []string{"is offline; restore it, or choose broker 2 or 1"}},
		{"a named broker without a replica", []int32{0}, unchanged, new(int32(7)), -1, []string{"has no replica of the partition"}},
		{"a log is unknown", []int32{0}, silent, nil, -1, []string{"no route", "choose one with --broker"}},
		{"a view is stale", []int32{0}, func(o *observed) { viewOf(o.views, 2).LeaderEpoch-- }, nil, -1, []string{"2 Unreported"}},
		{"a named broker whose log is unknown", []int32{0}, silent, new(int32(2)), 2, []string{"broker 2 and 0 could not be compared"}},
		{"no active broker", []int32{0, 1, 2}, unchanged, nil, -1, []string{"restore broker 0, 1 or 2"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := observe(gatetest.Partition{ELR: ids{0}}, c.fenced...)
			viewOf(o.views, 1).LogEndOffset = 60
			c.disturb(o)
			r := compareCandidates(o, c.wanted)
			var out strings.Builder
			if r.render(&out); r.obstacle != nil {
				out.WriteString(r.obstacle.Error())
			}
			if r.Broker != c.broker || (r.obstacle != nil) != (c.broker < 0) {
				t.Errorf("chose broker %d, want %d:\n%s", r.Broker, c.broker, &out)
			}
			for _, want := range c.says {
				if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
					t.Errorf("the output lacks %q:\n%s", want, &out)
				}
			}
		})
	}
}
