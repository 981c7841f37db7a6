package replicas

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestMetricsAreServedWhileAReplicaHangsOnItsDisk(t *testing.T) {
	t.Parallel()
	m := newMeasured(t, []ident.NodeID{0, 1}, []ident.NodeID{0}, "1")
	m.want("log_bytes", 0)
	m.MustWrite("t", 0, m.topic, "v")
	m.want("log_bytes", 69) // a batch's header and one record
	r := m.hostedReplica(m.topic, 0)
	r.mu.Lock()
	defer r.mu.Unlock()
	m.want("log_segments", 1)
}
