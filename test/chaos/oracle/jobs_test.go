package oracle

import (
	"strings"
	"testing"
	"time"
)

func TestOnlyAnAcknowledgedRecordWithoutAnOutcomeIsOverdue(t *testing.T) {
	var l Jobs
	now := time.Unix(100, 0)
	early, failed, lost, dead := l.Send(), l.Send(), l.Send(), l.Send()
	l.Send() // still in flight
	if l.Accepted(early) != nil || l.Exercised() == nil {
		t.Fatal("want an accepted record, which alone does not exercise the queue")
	}
	for _, n := range []uint64{early, failed, lost, dead} {
		l.Produced(n, n != failed, now)
	}
	for range 2 {
		if l.DeadLettered(dead) != nil || l.Exercised() != nil || l.Overdue(now) != nil {
			t.Errorf("a repeated dead letter or a recent record was reported: %s", &l)
		}
	}
	err := l.Overdue(now.Add(time.Second))
	if err == nil || !strings.HasPrefix(err.Error(), "1 ") || !strings.HasSuffix(err.Error(), "number 3") {
		t.Errorf("got %v, want only record 3", err)
	}
	if l.Accepted(6) == nil {
		t.Error("a record that was never sent was accepted")
	}
}
