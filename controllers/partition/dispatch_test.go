package partition

import (
	"fmt"
	"testing"
	"testing/synctest"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/controllers/cluster"
)

func TestSlowChangeDelaysOnlyItsReplicaSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d dispatcher
		handled, proceed := make(chan string, 10), make(chan struct{})
		send := func(set string, everything bool, topics ...string) {
			d.dispatch(cluster.Change{ReplicaSet: types.NamespacedName{Name: set}, Everything: everything, Topics: topics}, func(c cluster.Change) {
				handled <- fmt.Sprintf("%s %v %t", c.ReplicaSet.Name, c.Topics, c.Everything)
				if c.ReplicaSet.Name == "large" {
					<-proceed
				}
			})
		}
		expect := func(want string) {
			t.Helper()
			synctest.Wait()
			if got := <-handled; got != want || len(handled) > 0 {
				t.Errorf("handled %q and %d more, want %q", got, len(handled), want)
			}
		}
		send("large", false, "a")
		expect("large [a] false")
		send("large", false, "c")
		send("large", true, "b", "c")
		send("small", false, "x")
		expect("small [x] false")
		close(proceed)
		expect("large [b c] true")
		if len(d.busy) > 0 {
			t.Errorf("an idle dispatcher retains %v", d.busy)
		}
	})
}
