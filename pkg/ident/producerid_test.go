package ident

import "testing"

// Brokers and controllers of different releases must agree on the start.
func TestFirstIsStable(t *testing.T) {
	for cluster, want := range map[string]int64{"4L6g3nShT-eMCtK--X86sw": 5480827969951760384, "BwAAAAAAAAAAAAAAAAAAyA": 4646525143865098240} {
		if got := FirstProducerID(cluster); got != want {
			t.Errorf("cluster %s starts at %d, want %d", cluster, got, want)
		}
	}
}
