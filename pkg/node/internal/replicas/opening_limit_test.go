package replicas

import "testing"

func TestWorkersForSmallLogsDoNotTakeLargeOnes(t *testing.T) {
	q := newOpenings(&Manager{})
	q.manager.cfg.RecoveryThreads = 2
	q.queue, q.workers = []*opening{{small: true}, {}, {}}, 3
	if q.next() == nil || q.next() != nil || q.next() == nil {
		t.Errorf("%d workers are left for %d logs", q.workers, len(q.queue))
	}
}
