package cluster

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/wire/observer"
)

func TestAnOutageKeepsItsStartWhileVotersComeAndGo(t *testing.T) {
	start := time.Unix(1000, 0)
	run := following{live: &live{state: State{Reach: NoLeader, Since: start}, notify: func(Change) {}}}
	for _, status := range []observer.Status{observer.Disconnected, observer.Searching, observer.NoLeader, observer.Connected} {
		run.stateChanged(observer.State{Status: status})
		if since := run.live.State().Since; since.Equal(start) == (status == observer.Connected) {
			t.Errorf("after %v: since %s", status, since)
		}
	}
}
