package setup

import (
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
)

func TestMassChangeHasPrecedenceBeforeControllersSeeIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table report.Precedence
		open := withPrecedence(func(target cluster.Target, notify func(cluster.Change)) cluster.Connection {
			notify(cluster.Change{ReplicaSet: target.ReplicaSet, Partitions: 2000})
			return nil
		}, &table)
		began := time.Now()
		open(cluster.Target{ReplicaSet: types.NamespacedName{Name: "logs"}}, func(change cluster.Change) { table.Yield(change.ReplicaSet) })
		if waited := time.Since(began); waited != 500*time.Millisecond {
			t.Errorf("the controller waited %s, want 500ms", waited)
		}
	})
}
