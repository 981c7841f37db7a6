package mirrors

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

func TestUnchangedOffsetIsCommittedAgainBeforeItCanExpire(t *testing.T) {
	own, copied := group.Commit{Offset: 5, LeaderEpoch: -1, AtMillis: 1000}, kmsg.OffsetCommitRequestTopicPartition{Offset: 5, Metadata: new("")}
	for age, want := range map[int64]bool{0: false, refreshMs: false, refreshMs + 1: true} {
		if got := needsOffset(mirrorlink.Link{}, own, copied, own.AtMillis+age); got != want {
			t.Errorf("after %d ms: got %t", age, got)
		}
	}
}
