package replicas

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
)

// countedBucket has objects of 100 blocks of 10 records, whose timestamps are their offsets. The records from
// slowFrom on are an hour apart. Each download takes 10 ms, and those of negative offsets fail.
type countedBucket struct{ indexes, blocks atomic.Int64 }

const slowFrom = 1_000_000

func timestampAt(offset ident.Offset) int64 {
	return int64(max(offset, 0)) + int64(max(offset-slowFrom, 0))*time.Hour.Milliseconds()
}

func countDownload(count *atomic.Int64, from remoteOffset) error {
	count.Add(1)
	if <-time.After(10 * time.Millisecond); from.offset < 0 {
		return errors.New("unavailable")
	}
	return nil
}

func (b *countedBucket) index(_ context.Context, from remoteOffset) (*remoteIndex, error) {
	base := from.offset / 10 * 10
	index := &remoteIndex{before: remoteBlock{base, timestampAt(base - 1)}}
	for end := base + 10; end <= from.offset/1000*1000+1000; end += 10 {
		index.blocks = append(index.blocks, remoteBlock{end, timestampAt(end - 1)})
	}
	return index, countDownload(&b.indexes, from)
}

func (b *countedBucket) record(_ context.Context, from remoteOffset) (remoteRecord, error) {
	return remoteRecord{timestamp: timestampAt(from.offset), found: true}, countDownload(&b.blocks, from)
}

func runRemoteRecords(t *testing.T) (*remoteRecords, *countedBucket) {
	bucket := &countedBucket{}
	rr := newRemoteRecords(loop.NewClock(), bucket)
	go rr.run(t.Context())
	return rr, bucket
}

// measureRemote returns the timestamp for an offset as a request does, or -1.
func measureRemote(rr *remoteRecords, partition int32, offset ident.Offset) int64 {
	from := remoteOffset{remoteLog{id: ident.TopicPartition{Index: partition}}, offset, true}
	record, loading := rr.find(from)
	for loading != nil {
		<-loading
		record, loading = rr.find(from)
	}
	if record == nil {
		return -1
	}
	return record.timestamp
}

func TestAGroupThatDoesNotMoveCostsOneBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rr, bucket := runRemoteRecords(t)
		for round := range 100 {
			if got := measureRemote(rr, 0, 7); round < 2 && got != 9 || round >= 2 && got != 7 {
				t.Fatalf("round %d: got the timestamp %d", round, got)
			}
			<-time.After(10 * time.Second)
		}
		<-time.After(2 * remoteSearchLifetime)
		rr.mu.Lock()
		defer rr.mu.Unlock()
		if kept := len(rr.searches) + len(rr.indexes) + rr.indexCount; bucket.indexes.Load() != 1 || bucket.blocks.Load() != 1 || kept != 0 {
			t.Errorf("read %d indexes and %d blocks, and kept %d", bucket.indexes.Load(), bucket.blocks.Load(), kept)
		}
	})
}

func TestAGroupThatMovesHasAnAgeAndCostsNoBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rr, bucket := runRemoteRecords(t)
		for offset := ident.Offset(0); offset < 2000; offset += 95 {
			for partition := range int32(50) {
				if got := measureRemote(rr, partition, offset); got != int64(offset/10*10+9) {
					t.Fatalf("offset %d: got the timestamp %d", offset, got)
				}
			}
			<-time.After(10 * time.Second)
		}
		if bucket.indexes.Load() != 2*50 || bucket.blocks.Load() != 0 {
			t.Errorf("read %d indexes and %d blocks", bucket.indexes.Load(), bucket.blocks.Load())
		}
	})
}

func TestABlockThatSpansHoursGivesNoEstimate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rr, bucket := runRemoteRecords(t)
		if got, want := measureRemote(rr, 0, slowFrom+12), timestampAt(slowFrom+12); got != want || bucket.blocks.Load() != 1 {
			t.Errorf("got the timestamp %d after %d blocks, want %d after 1", got, bucket.blocks.Load(), want)
		}
	})
}

func TestDownloadsAreLimitedAndCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rr, bucket := runRemoteRecords(t)
		for round := range int64(4) {
			var known int64
			for object := range ident.Offset(3 * remoteIndexBurst) {
				if record, _ := rr.find(remoteOffset{offset: 1000 * object}); record != nil {
					known++
				}
			}
			<-time.After(10 * time.Second)
			if known != round*remoteIndexBurst || bucket.indexes.Load() != min(round+1, 3)*remoteIndexBurst ||
				bucket.blocks.Load() > remoteBlockBurst+10*remoteBlockRate*round {
				t.Fatalf("round %d: %d were known after %d indexes and %d blocks", round, known, bucket.indexes.Load(), bucket.blocks.Load())
			}
		}
	})
}

func TestAFailedDownloadIsRepeatedOnlyAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rr, bucket := runRemoteRecords(t)
		for range 2 * remoteSearchLifetime / time.Second {
			if got := measureRemote(rr, 0, -1); got != -1 {
				t.Fatalf("got the timestamp %d", got)
			}
			<-time.After(time.Second)
		}
		if bucket.indexes.Load() != 2 || bucket.blocks.Load() != 0 {
			t.Errorf("read %d indexes and %d blocks, want 2 and 0", bucket.indexes.Load(), bucket.blocks.Load())
		}
	})
}
