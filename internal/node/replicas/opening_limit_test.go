package replicas

import (
	"testing"

	"github.com/highwater-io/highwater/internal/node/replicas/host"
)

func TestWorkersForSmallLogsDoNotTakeLargeOnes(t *testing.T) {
	q := newOpenings(new(host.Env), nil, nil)
	q.env.Config.RecoveryThreads = 2
	q.queue, q.workers = []*opening{{small: true}, {}, {}}, 3
	if q.next() == nil || q.next() != nil || q.next() == nil {
		t.Errorf("%d workers are left for %d logs", q.workers, len(q.queue))
	}
}
