package precedence

import (
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

func TestYieldWaitsForOneWriteOfItsReplicaSet(t *testing.T) {
	set := types.NamespacedName{Name: "a"}
	for name, c := range map[string]struct {
		taken      types.NamespacedName
		held, want time.Duration
	}{
		"short":              {set, 30 * time.Millisecond, 30 * time.Millisecond},
		"hanging":            {set, time.Minute, limit},
		"another ReplicaSet": {types.NamespacedName{Name: "b"}, time.Minute, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var table Table
			began, release := time.Now(), table.Take(t.Context(), c.taken)
			time.AfterFunc(c.held, func() {
				release()
				table.Take(t.Context(), c.taken)
			})
			table.Yield(set)
			if waited := time.Since(began); waited != c.want {
				t.Errorf("%s: waited %s, want %s", name, waited, c.want)
			}
		})
	}
}
