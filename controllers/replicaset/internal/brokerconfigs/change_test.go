package brokerconfigs

import (
	"maps"
	"testing"

	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestASuspensionRestoresOnlyTheLagsOfAClient(t *testing.T) {
	const minLag, maxLag = "log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"
	type configs = map[string]string
	for name, c := range map[string]struct {
		before, after configs
		managed       []string
	}{
		"no lags":               {configs{}, configs{}, nil},
		"a client's lags":       {configs{minLag: "60000", maxLag: "90000"}, configs{minLag: "60000", maxLag: "90000"}, nil},
		"an earlier spec's lag": {configs{minLag: "60000", maxLag: "90000"}, configs{minLag: "60000"}, []string{maxLag}},
	} {
		committed := maps.Clone(c.before)
		apply := func(managed []string, suspend bool) (changed bool) {
			delta := metadata.NewDelta(metadata.Empty())
			for name, value := range committed {
				if err := delta.Replay(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: name, Value: &value}); err != nil {
					t.Fatal(err)
				}
			}
			change := changeOf(nil, managed, suspend, clusterDefault(delta.Image(1, 1)))
			maps.Copy(committed, change.set)
			for _, name := range change.remove {
				delete(committed, name)
			}
			return len(change.names()) > 0
		}
		if !apply(nil, true) || apply(nil, true) {
			t.Errorf("%s: the suspension does not take exactly 1 change, and ends with %v", name, committed)
		}
		if apply(c.managed, false); !maps.Equal(committed, c.after) {
			t.Errorf("%s: ends with %v", name, committed)
		}
	}
}
