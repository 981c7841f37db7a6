package membudget

import "testing"

func TestSharesFitTheLimit(t *testing.T) {
	b := New(512 << 20)
	sum := b.Decompression.Capacity() + b.ProducerState.Capacity() + b.CleanerMapBytes + b.IndexCacheBytes
	for _, traffic := range []Traffic{b.Clients, b.Peers} {
		sum += traffic.Bodies.Capacity() + traffic.Decoded.Capacity() + traffic.Fetches.Capacity() + traffic.Responses.Capacity() +
			traffic.Unsent.Capacity() + traffic.SendBuffers.Capacity() + traffic.Sessions.Capacity() +
			int64(traffic.MaxConnections)*connectionBytes
	}
	if sum >= b.Limit {
		t.Errorf("shares add up to %d MiB", sum>>20)
	}
	if got := b.Clients.Bodies.Largest(); got < 100<<20 {
		t.Errorf("largest request is %d MiB, want Kafka's 100 MiB", got>>20)
	}
}

func TestQuotaRejectsUntilAnOverdraftIsRepaid(t *testing.T) {
	q := NewQuota(10)
	q.Overdraw(12)
	if q.TryAcquire(1) {
		t.Error("granted a reservation while overdrawn")
	}
	q.Release(5)
	if q.TryAcquire(4) || !q.TryAcquire(3) {
		t.Errorf("%d bytes used, want exactly the capacity", q.Used())
	}
}
