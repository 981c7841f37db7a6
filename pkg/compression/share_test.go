package compression

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/membudget"
)

func jobOf(ctx context.Context, l *Limiter, principal string) *Job {
	job := l.BoundedJob(ctx)
	job.LimitToShareOf(principal)
	return job
}

func expectIdle(t *testing.T, l *Limiter) {
	t.Helper()
	if l.codecs.Used() != 0 || l.stored.Used() != 0 || len(l.slots) != 0 || l.shares.Len() != 0 {
		t.Errorf("still held: %d and %d bytes, %d slots, %d shares", l.codecs.Used(), l.stored.Used(), len(l.slots), l.shares.Len())
	}
}

func TestBacklogOfOnePrincipalDelaysAnotherByOneBatch(t *testing.T) {
	const batchTime = time.Second
	decode := func(bytes int64, slot bool) func(*Job, func()) error {
		return func(job *Job, work func()) error {
			r, err := job.reserve(bytes, 0, slot)
			if err == nil {
				work()
				job.release(r)
			}
			return err
		}
	}
	for name, read := range map[string]func(job *Job, work func()) error{
		"large windows":     decode(40<<20, false),
		"medium windows":    decode(1<<20, false),
		"highly compressed": decode(1<<10, true),
		"stored batches": func(job *Job, work func()) error {
			return job.WithBuffer(2<<20, func([]byte) error { work(); return nil })
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := NewLimiter(membudget.NewPool(64<<20), 1)
			ctx, cancel := context.WithCancel(t.Context())
			for range 300 {
				go func() { _ = read(jobOf(ctx, l, "hog"), func() { virtualtime.Sleep(batchTime) }) }() // most are cancelled
			}
			synctest.Wait()
			started := time.Now()
			if err := read(jobOf(ctx, l, "other"), func() {}); err != nil || time.Since(started) > batchTime {
				t.Errorf("%s: waited %v: %v", name, time.Since(started), err)
			}
			cancel()
			virtualtime.Sleep(maxDuration)
			synctest.Wait()
			expectIdle(t, l)
		})
	}
}

func TestShareIsReleasedAfterRestartingAndTranscoding(t *testing.T) {
	const plainBytes = 8 << 20 // makes gzip restart in a slot
	l, input := NewLimiter(membudget.NewPool(64<<20), 1), compress(t, Gzip, false, make([]byte, plainBytes))
	job := jobOf(t.Context(), l, "a")
	if err := decompressTo(io.Discard, Gzip, input, Options{Job: job}); err != nil {
		t.Fatal(err)
	}
	out, err := Transcoding{From: Gzip, To: LZ4, PlainBytes: plainBytes, MaxBytes: 1 << 20}.Apply(input, job)
	if err != nil {
		t.Fatal(err)
	}
	s := l.shares.Enter("a")
	l.shares.Leave("a")
	if s.codecs.Used() != l.codecs.Used() || len(s.slots) != 0 {
		t.Errorf("the output holds %d bytes and %d slots of the share, and %d bytes of the node", s.codecs.Used(), len(s.slots), l.codecs.Used())
	}
	out.Release()
	expectIdle(t, l)
}
