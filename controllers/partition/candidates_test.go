package partition

import (
	"fmt"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestLeaderlessPartitionListsItsCandidates(t *testing.T) {
	w := newELRWatch(t)
	register := func(id ident.NodeID, epoch int64, fenced bool) {
		delta := metadata.NewDelta(w.state.Image)
		record := &metadata.RegisterBrokerRecord{BrokerID: id, BrokerEpoch: epoch, IncarnationID: ident.UUID{byte(epoch)}, Fenced: fenced}
		metadata.Pinned.Stamp(record)
		if err := delta.Replay(record); err != nil {
			t.Fatal(err)
		}
		w.offset++
		w.state.Image = delta.Image(w.offset, 1)
	}
	report := func(id ident.NodeID, end ident.Offset, epochs ...nodeapi.EpochStart) {
		broker, _ := w.state.Image.Broker(id)
		w.told.AddLeaderless(broker, []nodeapi.Replica{{
			TopicID: topicID, Leader: ident.NoNode, LeaderEpoch: 1, PartitionEpoch: 1, LogEndOffset: end, Epochs: append([]nodeapi.EpochStart{{}}, epochs...),
		}})
	}
	expect := func(want string) {
		t.Helper()
		w.pass()
		var got []string
		for _, c := range w.p.Status.Candidates {
			if c.LogEndOffset == nil {
				got = append(got, fmt.Sprint(c.ID, " ", c.State))
			} else {
				got = append(got, fmt.Sprintf("%d at %d/%d loses %d", c.ID, *c.LastEpoch, *c.LogEndOffset, *c.MinLostOffsets))
			}
		}
		if strings.Join(got, ", ") != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}

	register(0, 1, true)
	w.commit(ident.NoNode, recoveryAsItIs, none, ids(0), ids(0))
	expect("1 Unreported, 2 Unreported, 0 Offline")
	if remedy := "kubectl highwater elect " + w.p.Name; !strings.Contains(w.ready(), remedy) {
		t.Errorf("Ready lacks %q: %s", remedy, w.ready())
	}
	report(1, 100)
	report(2, 70, nodeapi.EpochStart{Epoch: 1, Offset: 60})
	expect("2 at 1/70 loses 40, 1 at 0/100 loses 10, 0 Offline")

	register(2, 2, false) // a restart may have shortened the log
	expect("1 at 0/100 loses 0, 2 Unreported, 0 Offline")
	w.commit(1, metadata.Recovering, ids(1), none, none)
	expect("")
	w.commit(ident.NoNode, recoveryAsItIs, none, none, ids(1)) // broker 1 may have written since its report
	expect("1 Unreported, 2 Unreported, 0 Offline")

	register(1, 1, true)
	register(2, 2, true)
	if expect("0 Offline, 1 Offline, 2 Offline"); strings.Contains(w.ready(), "highwater elect") {
		t.Errorf("Ready suggests an election without a candidate: %s", w.ready())
	}
}
