package autoflush

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type ids = []ident.NodeID

// onHosts registers a broker for each character, which is its boot id. ? cannot read its boot id, and - is an earlier release.
func onHosts(hosts string) *metadata.Image {
	image := metadata.Empty()
	for id, host := range hosts {
		incarnation := ident.UUID{15: byte(id + 1)}
		if host == '?' {
			incarnation = Incarnation(incarnation, "")
		} else if host != '-' {
			incarnation = Incarnation(incarnation, string(host))
		}
		image = imagetest.With(image, &metadata.RegisterBrokerRecord{BrokerID: ident.NodeID(id), IncarnationID: incarnation})
	}
	return image
}

func TestReplicasFlushIfTheirHostCouldHaveEveryCopy(t *testing.T) {
	three := metadata.Partition{Replicas: ids{0, 1, 2}, ISR: ids{0, 1, 2}}
	for name, c := range map[string]struct {
		hosts     string
		partition metadata.Partition
		minISR    int
		want      ids
	}{
		"a single replica":          {"abc", metadata.Partition{Replicas: ids{1}, ISR: ids{1}}, 2, ids{1}},
		"3 hosts":                   {"abc", three, 2, nil},
		"1 host":                    {"aaa", three, 2, ids{0, 1, 2}},
		"2 hosts":                   {"aba", three, 2, ids{0, 2}},
		"2 hosts and min ISR 3":     {"aba", three, 3, nil},
		"min ISR above the factor":  {"aab", metadata.Partition{Replicas: ids{0, 1}, ISR: ids{0, 1}}, 3, ids{0, 1}},
		"min ISR 1":                 {"abc", three, 1, nil},
		"a lone leader":             {"abc", metadata.Partition{Replicas: ids{0, 1, 2}, ISR: ids{2}}, 1, ids{2}},
		"a leader below min ISR":    {"abc", metadata.Partition{Replicas: ids{0, 1, 2}, ISR: ids{2}}, 2, nil},
		"a single replica moves":    {"abc", metadata.Partition{Replicas: ids{1, 0}, ISR: ids{0}, Adding: ids{1}, Removing: ids{0}}, 2, ids{1, 0}},
		"a single replica is added": {"abc", metadata.Partition{Replicas: ids{0, 1}, ISR: ids{0}, Adding: ids{1}}, 2, ids{0}},
		"an unknown host":           {"a?c", three, 2, ids{0, 1, 2}},
		"earlier releases":          {"a--", three, 2, nil},
	} {
		var got ids
		for _, id := range c.partition.Replicas {
			if Needed(onHosts(c.hosts), &c.partition, c.minISR, id) {
				got = append(got, id)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: brokers %v flush, want %v", name, got, c.want)
		}
	}
}

func TestAnISRThatMayAcknowledgeSpansHostsOrFlushes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		hosts, minISR := rapid.StringMatching(`[abc]{1,5}`).Draw(t, "hosts"), rapid.IntRange(1, 5).Draw(t, "min ISR")
		var p metadata.Partition
		inSync, reported := map[byte]bool{}, []byte(hosts)
		for id := range ident.NodeID(len(hosts)) {
			p.Replicas = append(p.Replicas, id)
			if id == 0 || rapid.Bool().Draw(t, "in sync") {
				p.ISR, inSync[hosts[id]] = append(p.ISR, id), true
			}
			if rapid.IntRange(0, 5).Draw(t, "boot id") == 0 {
				reported[id] = '?'
			}
		}
		if len(inSync) > 1 || len(p.ISR) < p.EffectiveMinISR(minISR) {
			return
		}
		for _, id := range p.ISR {
			if !Needed(onHosts(string(reported)), &p, minISR, id) {
				t.Fatalf("broker %d does not flush, although the ISR %v is on one host", id, p.ISR)
			}
		}
	})
}

func TestIncarnationsOnOneHostDiffer(t *testing.T) {
	if a, b := Incarnation(ident.UUID{8: 1}, "boot"), Incarnation(ident.UUID{8: 2}, "boot"); a == b {
		t.Errorf("both incarnations are %s", a)
	}
}
