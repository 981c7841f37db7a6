package cluster

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestAStatusDoesNotWaitForMetadataThatOlderVolumesLack(t *testing.T) {
	since := time.Unix(1000, 0)
	for _, c := range []struct {
		reach Reach
		after time.Duration
		want  bool
	}{
		{Following, rewindAfter - time.Second, true},
		{Following, rewindAfter, false},
		{NoLeader, rewindAfter - time.Second, true},
		{NoLeader, rewindAfter, false},
		{Disconnected, rewindAfter, false},
	} {
		state := State{Image: metadata.Empty(), Reach: c.reach, Since: since}
		if got := state.Lags(500, since.Add(c.after)); got != c.want {
			t.Errorf("%v for %v: got %t, want %t", c.reach, c.after, got, c.want)
		}
	}
}
