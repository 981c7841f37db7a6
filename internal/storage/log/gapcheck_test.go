package log

import (
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestReadSkipsNoRecordAfterAFlippedBit(t *testing.T) {
	const batches, perBatch = 3, 8
	for _, valueBytes := range []int{1, 1000} { // without and with an index entry for each batch
		for target := range batches {
			for bit := range batch.HeaderSize * 8 {
				l, m := newLog(t, Config{})
				var starts []int64
				for range batches {
					starts = append(starts, l.Size())
					mustAppend(t, l, 1, perBatch, valueBytes)
				}
				start := starts[target]
				mustRoll(t, l)
				mustAppend(t, l, 1, 1, 1)
				patch(t, m, logfile.Name(0, logSuffix), flipBitAt(start+int64(bit/8), bit%8))
				first := ident.Offset(target * perBatch)
				c, err := l.Read(first+perBatch-1, 1<<20, l.EndOffset(), true)
				if err != nil && !l.Suspect(err) {
					t.Fatalf("bit %d of batch %d: %v", bit, target, err)
				}
				if err == nil && int64(c.Bytes) != l.Size()-start {
					t.Fatalf("bit %d of batch %d: the read has %d bytes from offset %d", bit, target, c.Bytes, c.First)
				}
				c.Release()
			}
		}
	}
}
