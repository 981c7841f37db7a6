package kraft

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// KAFKA-18940: an election from the ELR is no unclean one, and one of the last leader is. See TestElectionsAreToldApart for what
// each is called.
func TestElectionsAreCountedByWhatMayBeLost(t *testing.T) {
	registry := prometheus.NewRegistry()
	counts := electionCounts{startedMs: 1000}
	registry.MustRegister(electionCollector{&counts})
	all := []metadata.Election{{Kind: metadata.ElectedInSync}, {Kind: metadata.ElectedEligible}, {Kind: metadata.ElectedEligible}, {Kind: metadata.ElectedLastKnown}, {Kind: metadata.ElectedUnclean}}
	counts.follow(all, 999) // of the time before this process
	counts.follow(all, 1000)
	counts.follow(all[:2], 2000)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		if f.GetName() == "highwater_controller_leader_elections_total" {
			for _, m := range f.GetMetric() {
				got[m.GetLabel()[0].GetValue()] = m.GetCounter().GetValue()
			}
		}
	}
	for from, want := range map[string]float64{"isr": 2, "elr": 3, "last_known": 1, "unclean": 1} {
		if got[from] != want {
			t.Errorf("%s: %v, want %v", from, got[from], want)
		}
	}
}
