package oracle

import (
	"testing"
	"time"
)

func TestAnExitIsAViolationIfOnlyTheStoreExplainsIt(t *testing.T) {
	const never = time.Hour
	now := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		storeAgo, otherAgo time.Duration
		otherPod           string
		violation          bool
	}{
		"only the store":           {0, never, AnyPod, true},
		"the store, a lag earlier": {15 * time.Second, never, AnyPod, true},
		"no fault":                 {never, never, AnyPod, false},
		"another recent fault":     {0, 15 * time.Second, AnyPod, false},
		"another old fault":        {0, 21 * time.Second, AnyPod, true},
		"a fault of another pod":   {0, 0, "logs-1", true},
	} {
		var shrinks Shrinks
		var others Causes
		shrinks.BeginStoreFault("store-hangs")(now.Add(-c.storeAgo))
		others.Begin(c.otherPod, "NodeFenced")(now.Add(-c.otherAgo))
		shrinks.Observe(now, "logs-0", "logs-0 left", &others)
		if err := shrinks.Err(); (err != nil) != c.violation {
			t.Errorf("%s: got %v, want a violation: %t", name, err, c.violation)
		}
	}
}
