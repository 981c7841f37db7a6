package ledger

import "testing"

func TestOnlyPrincipalsThatHoldSomethingHaveAnEntry(t *testing.T) {
	var l Ledger[string, Bytes]
	for _, step := range []struct {
		principal    string
		change, want Bytes
		entries      int
	}{{"a", 0, 0, 0}, {"a", 5, 5, 1}, {"b", 2, 2, 2}, {"a", -1, 4, 2}, {"a", -4, 0, 1}, {"b", -2, 0, 0}} {
		got := l.Add(step.principal, step.change)
		if got != step.want || l.Of(step.principal) != step.want || l.Len() != step.entries {
			t.Errorf("%+v: got %d, and the ledger is %v", step, got, l)
		}
	}
}

func TestAShareLeavesRoomForOthers(t *testing.T) {
	const capacity, step = 1600, 100
	for share, want := range map[Share]int64{1: 800, 3: 1200, 7: 1400, 15: 1500} {
		var held int64
		for share.Needs(held, step) <= capacity-held {
			held += step
		}
		if held != want {
			t.Errorf("share %d admits %d bytes, want %d", share, held, want)
		}
	}
}
