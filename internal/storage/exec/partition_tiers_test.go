package exec

import (
	"errors"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/replication"
)

// A follower that took a seed without producers would append their retries again once it leads.
func TestUnreadableProducerSnapshotFailsTheFetchOfASeed(t *testing.T) {
	const leaderEpoch = 3
	r := newRig(t, 1, false)
	r.cfg.Log.SegmentBytes = 1024
	r.open()
	r.Tiers().Configure(r.now, Tiering{Enabled: true})
	r.role(1, leaderEpoch, 1)
	for sequence := range int32(2) {
		r.produce(1, records(strings.Repeat("a", 600)).Producer(9, 0, sequence).Build())
	}
	archive, _ := r.AsArchive(r.now, leaderEpoch)
	if err := archive.Flush(); err != nil {
		t.Fatal(err)
	}
	archive.Uploaded(1)
	fetch := Fetch{MinOne: true, Fetch: replication.Fetch{Replica: 2, BrokerEpoch: 102, LeaderEpoch: leaderEpoch, LastFetchedEpoch: -1}}
	if seed, err := tierlog.ParseSeed(r.Fetch(r.now, fetch).Seed); err != nil || seed.Offset != 1 || len(seed.Producers) == 0 {
		t.Fatalf("got the seed %+v and error %v, want producers at offset 1", seed, err)
	}

	broken := errors.New("input/output error")
	r.fault = func(_, path string) error {
		if strings.HasSuffix(path, ".snapshot") {
			return broken
		}
		return nil
	}
	if res := r.Fetch(r.now, fetch); res.Code != replication.KafkaStorageError || res.Seed != nil {
		t.Errorf("got code %d and a seed of %d bytes, want KafkaStorageError and no seed", res.Code, len(res.Seed))
	}
	if failed := r.drain().Failed; !errors.Is(failed, broken) {
		t.Errorf("the replica reported %v, want the read error", failed)
	}
}
