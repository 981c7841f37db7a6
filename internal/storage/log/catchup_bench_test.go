//go:build unix

package log

import (
	"syscall"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

// BenchmarkCatchUp reads old records as a fetch over TLS does, and reports CPU time. Only "locate" holds the replica's lock.
func BenchmarkCatchUp(b *testing.B) {
	for _, size := range batchSizes {
		l := benchLog(b, Config{})
		for raw := records(0, 0, size.records, 950); l.Size() < 64<<20; {
			if _, err := l.AppendAsLeader(raw, 0); err != nil {
				b.Fatal(err)
			}
		}
		if err := l.Roll(); err != nil {
			b.Fatal(err)
		}
		b.Run(size.name+"/locate", func(b *testing.B) { catchUp(b, l, func(*Chunk) error { return nil }) })
		staging := make([]byte, 64<<10)
		b.Run(size.name+"/send", func(b *testing.B) {
			catchUp(b, l, func(c *Chunk) error {
				err := c.Verify()
				r := c.Ranges[0]
				for at := 0; at < r.Len && err == nil; at += len(staging) {
					_, err = r.File.ReadAt(staging[:min(len(staging), r.Len-at)], r.Pos+int64(at))
				}
				return err
			})
		})
	}
}

func catchUp(b *testing.B, l *Log, use func(*Chunk) error) {
	from, bytes, began := ident.Offset(0), 0, cpuNanos(b)
	for b.Loop() {
		c, err := l.Read(from, 1<<20, l.EndOffset(), true)
		if err == nil {
			err = use(&c)
		}
		if err != nil {
			b.Fatal(err)
		}
		from, bytes = c.Next%l.EndOffset(), bytes+c.Bytes
		c.Release()
	}
	b.ReportMetric(float64(cpuNanos(b)-began)/1000/(float64(bytes)/(1<<20)), "cpu-µs/MiB")
}

func cpuNanos(b *testing.B) int64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return usage.Utime.Nano() + usage.Stime.Nano()
}
