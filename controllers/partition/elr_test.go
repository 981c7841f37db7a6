package partition

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// elrWatch is one Partition whose status follows what is committed.
type elrWatch struct {
	t      *testing.T
	p      hwv1alpha1.Partition
	state  cluster.State
	offset ident.Offset
	told   *cluster.FactBook
}

func newELRWatch(t *testing.T) *elrWatch {
	w := &elrWatch{t: t, p: member(0, nil), offset: 10, told: cluster.NewFactBook()}
	w.state.Image = image(1, map[string]string{"min.insync.replicas": "2"})
	w.pass()
	return w
}

func (w *elrWatch) commit(leader ident.NodeID, recovery int8, isr, elr, last []ident.NodeID) {
	w.t.Helper()
	delta := metadata.NewDelta(w.state.Image)
	r := &metadata.PartitionChangeRecord{TopicID: topicID, Leader: leader, LeaderRecoveryState: recovery, ISR: isr, EligibleLeaderReplicas: elr, LastKnownELR: last}
	metadata.Pinned.Stamp(r)
	if err := delta.Replay(r); err != nil {
		w.t.Fatal(err)
	}
	w.offset++
	w.state = w.state.WithElections(delta)
	w.state.Image = delta.Image(w.offset, 1)
}

// pass has the operator look, and returns the leader's events.
func (w *elrWatch) pass() (told []string) {
	w.t.Helper()
	f := facts{p: &w.p, state: w.state, leftAfter: -1, defaultMinISR: 1, now: metav1.NewTime(time.Unix(100, 0)), told: w.told, flapping: DefaultFlapping}
	f.judge([]hwv1alpha1.Partition{w.p}, true)
	next := status(f)
	for _, e := range events(&w.p.Status, &next, f.committed(), &f) {
		if strings.Contains(e.Reason, "Leader") {
			told = append(told, e.Reason+": "+e.Message)
		}
	}
	w.p.Status = next
	return told
}

func (w *elrWatch) ready() string {
	for _, c := range w.p.Status.Conditions {
		if c.Type == hwv1alpha1.PartitionReady {
			return c.Message
		}
	}
	return ""
}

var (
	none = []ident.NodeID{}
	ids  = func(ids ...ident.NodeID) []ident.NodeID { return ids }
)

const recoveryAsItIs = metadata.NoLeaderRecoveryChanged

// Somebody at night must know which node to bring back.
func TestReadySaysWhomALeaderlessPartitionWaitsFor(t *testing.T) {
	for want, c := range map[string]struct{ elr, last []ident.NodeID }{
		"the first of brokers 1, 2 to return becomes leader without data loss": {ids(1, 2), ids(1)},
		"broker 2 becomes leader without data loss":                            {ids(2), ids(1)},
		"the previous leader, broker 1, is elected when it returns":            {none, ids(1)},
		"only an unclean election":                                             {none, none},
	} {
		w := newELRWatch(t)
		w.commit(ident.NoNode, recoveryAsItIs, none, c.elr, c.last)
		told := w.pass()
		if !strings.Contains(w.ready(), want) || len(told) != 1 || !strings.Contains(told[0], want) {
			t.Errorf("Ready says %q, told is %q, want %q", w.ready(), told, want)
		}
		s := w.p.Status
		if !slices.Equal(s.ELR, brokerlist.Of(c.elr)) || (s.LastKnownLeader == nil) != (len(c.last) == 0) || len(s.ISR) != 0 {
			t.Errorf("status has ISR %v, ELR %v, last leader %v", s.ISR, s.ELR, s.LastKnownLeader)
		}
	}
}

// KAFKA-18940: only what may have lost records is called unclean, and the last leader is told apart; also when its mark is gone
// again before anybody looks.
func TestUncleanElectionsAreToldApart(t *testing.T) {
	for name, c := range map[string]struct {
		elr, last []ident.NodeID
		recovery  int8
		want      string
	}{
		"eligible":    {ids(1), ids(0), recoveryAsItIs, "LeaderElected: broker 1 is the leader in epoch 2"},
		"led last":    {none, ids(1), metadata.Recovering, "UncleanLeaderElected: LastKnownLeader: elected the previous leader, broker 1"},
		"out of sync": {none, ids(0), metadata.Recovering, "UncleanLeaderElected: elected broker 1, which was not in sync"},
	} {
		for _, coalesced := range []bool{false, true} {
			w := newELRWatch(t)
			w.commit(ident.NoNode, recoveryAsItIs, none, c.elr, c.last)
			w.pass()
			w.commit(1, c.recovery, ids(1), none, none)
			if coalesced {
				w.commit(metadata.NoLeaderChange, metadata.Recovered, ids(1, 2), nil, nil)
			}
			told := w.pass()
			if len(told) != 1 || !strings.HasPrefix(told[0], c.want) {
				t.Errorf("%s, coalesced %v: told %q, want %q", name, coalesced, told, c.want)
			}
			if len(w.p.Status.ELR) > 0 || w.p.Status.LastKnownLeader != nil {
				t.Errorf("%s: status has ELR %v, last leader %v", name, w.p.Status.ELR, w.p.Status.LastKnownLeader)
			}
			if again := w.pass(); len(again) > 0 {
				t.Errorf("%s: told again: %q", name, again)
			}
			w.commit(2, recoveryAsItIs, ids(2), none, none) // a later clean one is no unclean one
			if told := w.pass(); !coalesced {
				continue // 2 was not in sync there
			} else if len(told) != 1 || !strings.HasPrefix(told[0], "LeaderElected") {
				t.Errorf("%s: then told %q", name, told)
			}
		}
	}
}

// An unclean election is told of though its leader is gone, or another one leads, before anybody looks: it is what may
// have lost records, whoever leads afterwards.
func TestUncleanElectionIsToldThoughItsLeaderIsGone(t *testing.T) {
	const unclean = "UncleanLeaderElected: elected broker 1, which was not in sync"
	for name, c := range map[string]struct {
		after func(w *elrWatch)
		want  string
	}{
		"no leader again": {func(w *elrWatch) { w.commit(ident.NoNode, recoveryAsItIs, ids(1), none, none) }, ""},
		"another leader":  {func(w *elrWatch) { w.commit(2, metadata.Recovered, ids(1, 2), none, none) }, "LeaderElected: broker 2"},
	} {
		w := newELRWatch(t)
		w.commit(ident.NoNode, recoveryAsItIs, none, none, ids(0))
		w.pass()
		w.commit(1, metadata.Recovering, ids(1), none, none)
		c.after(w)
		told := w.pass()
		if len(told) == 0 || !strings.HasPrefix(told[0], unclean) || c.want == "" && len(told) != 1 || c.want != "" && (len(told) != 2 || !strings.HasPrefix(told[1], c.want)) {
			t.Errorf("%s: told %q", name, told)
		}
		if again := w.pass(); len(again) > 0 {
			t.Errorf("%s: told again: %q", name, again)
		}
	}
}
