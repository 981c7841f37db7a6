package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

func TestCommitsOfALiveSourceDoNotHideALostObject(t *testing.T) {
	for name, lost := range map[string]int{"in the manifest": 1, "in a page": layout.PageExtents + 5} {
		t.Run(name, func(t *testing.T) {
			const records = 3 * layout.PageExtents
			source := newLeader(t, false, nil).write(strings.Repeat("a", records))
			source.lose(layout.DataDir, lost)
			source.sweepAt = source.now.Monotonic.Add(sweepInterval)
			l := newLeader(t, false, source)
			l.policy.Restore.Rewrite = func(_ context.Context, batches []byte) ([]byte, error) {
				source.write("x")
				return batches, nil
			}
			l.settle(time.Second)
			l.expectProblem(nodeapi.BackupInvalid)
			l.policy.SkipInvalid = true
			l.settle(time.Minute)
			l.expectProblem("")
			if got := strings.Count(l.committed(), "a"); got != records-1 {
				t.Errorf("restored %d of %d records", got, records)
			}
		})
	}
}

func TestObjectThatALiveSourceHasReplacedIsNotSkipped(t *testing.T) {
	source := newLeader(t, false, nil).write("abc")
	source.lose(layout.DataDir, 1)
	l := newLeader(t, false, source)
	l.policy.SkipInvalid = true
	l.policy.Restore.Rewrite = func(_ context.Context, batches []byte) ([]byte, error) {
		source.settle(sweepDelay)
		return batches, nil
	}
	l.settle(time.Second)
	if l.settle(time.Minute); l.committed() != "abc" {
		t.Errorf("restored %q: %+v", l.committed(), l.Status())
	}
}

func TestSkippingAManifestDiscardsAPartialDownload(t *testing.T) {
	source := newLeader(t, false, nil).write("Abc+")
	source.lose(layout.DataDir, 2)
	l := newLeader(t, false, source)
	l.settle(time.Second)
	source.lose(layout.ManifestsDir, 0)
	l.policy.SkipInvalid = true
	l.settle(time.Minute)
	if got := l.write("d").committed(); got != "d" {
		t.Errorf("the log has %q: %+v", got, l.Status())
	}
}

func TestSkippingAManifestKeepsALogThatHasServed(t *testing.T) {
	source := newLeader(t, false, nil).write("ab")
	l := newLeader(t, false, source)
	l.settle(time.Second)
	source.lose(layout.ManifestsDir, 0)
	l.policy.SkipInvalid = true
	l.elect(11, true)
	if l.settle(time.Second); l.committed() != "ab" {
		t.Errorf("the log has %q: %+v", l.committed(), l.Status())
	}
}

// spoil removes or corrupts the nth object whose key contains part, and returns a function that repairs it.
func (l *leader) spoil(part string, n int, remove bool) (repair func()) {
	ctx := l.t.Context()
	key := slices.DeleteFunc(l.store.Keys(), func(key string) bool { return !strings.Contains(key, part) })[n]
	data, err := objstore.Read(ctx, l.store, key, 1<<20)
	l.must(errors.Join(err, l.store.Delete(ctx, key)))
	if !remove {
		l.must(put(ctx, l.store, key, slices.Concat(data[:30], []byte{^data[30]}, data[31:])))
	}
	return func() { l.must(put(ctx, l.store, key, data)) }
}

func TestRestoreNamesWhatTheSourceLacksAndWaitsForItOrForConsent(t *testing.T) {
	const records = 3 * layout.PageExtents
	for _, test := range []struct {
		part string
		n    int
		want string
	}{
		{layout.Records, 1, "t-0 offsets 1-1"},
		{layout.Records, records - 1, "t-0 offsets 191-191"},
		{layout.Page, 0, "t-0 offsets 64-127"},
		{layout.ManifestsDir, 0, "t-0 all offsets"},
	} {
		for variant := range 8 {
			tiered, remove, consent := variant&1 > 0, variant&2 > 0, variant&4 > 0
			t.Run(fmt.Sprintf("%s,tiered=%t,removed=%t,consent=%t", test.want, tiered, remove, consent), func(t *testing.T) {
				source := newLeader(t, tiered, nil).write(strings.Repeat("a", records))
				repair := source.spoil(test.part, test.n, remove)
				l := newLeader(t, tiered, source)
				l.settle(time.Second)
				l.elect(11, l.replica.Log().EndOffset() < records)
				l.settle(time.Hour)
				l.expectProblem(nodeapi.BackupInvalid)
				if s := l.Status(); !s.Restoring || !strings.Contains(s.Problem.Message, "lacks "+test.want+" (") {
					t.Fatalf("got %+v", s)
				}
				wantSkipped := []string{test.want}
				if l.policy.SkipInvalid = consent; !consent {
					repair()
					wantSkipped = nil
				}
				if l.settle(time.Minute); l.Status().Restoring || !slices.Equal(l.skipped, wantSkipped) {
					t.Fatalf("skipped %q: %+v", l.skipped, l.Status())
				} else if consent {
					return
				}
				l.expectProblem("")
				end, err := RestoredEnd(t.Context(), l.stores, false)
				second := newLeader(t, false, l)
				second.policy.Restore.FirstEpoch = 20
				second.elect(20, true)
				if second.settle(time.Second); len(second.committed()) != records || end != records {
					t.Errorf("the own bucket has %d records, and groups end at %d, %v", len(second.committed()), end, err)
				}
			})
		}
	}
}

func TestRestoreNamesAllMissingObjectsBeforeConsent(t *testing.T) {
	for _, tiered := range []bool{false, true} {
		source := newLeader(t, tiered, nil).write("abcde")
		source.lose(layout.DataDir, 3)
		source.lose(layout.DataDir, 1)
		l := newLeader(t, tiered, source)
		if l.settle(time.Second); l.Status().Missing.String() != "offsets 1-1, offsets 3-3" {
			t.Errorf("tiered: %t: %+v", tiered, l.Status())
		}
	}
}

func TestRestoreRecordsWhatALiveSourceHasDeleted(t *testing.T) {
	source := newLeader(t, true, nil).write("abcd")
	source.lose(layout.DataDir, 1)
	l := newLeader(t, true, source)
	l.settle(time.Second)
	source.replica.DeleteRecords(0, replication.DeleteRecords{Before: 2})
	source.settle(time.Second)
	l.settle(time.Minute)
	if l.Status().Restoring || l.replica.StartOffset() != 2 || !slices.Equal(l.skipped, []string{"t-0 offsets 0-1"}) {
		t.Errorf("skipped %q: %+v", l.skipped, l.Status())
	}
}

func TestBackupThatStartsAfterTheLogIsReportedUntilItIsUploadedAgain(t *testing.T) {
	earlier, l := newLeader(t, false, nil).write("abcd"), newLeader(t, false, nil).write("abcd")
	earlier.replica.DeleteRecords(0, replication.DeleteRecords{Before: 2})
	earlier.settle(time.Second)
	l.stores, l.policy.CopyDisabled = earlier.stores, true
	l.elect(1, false)
	if l.settle(time.Second); l.Status().Missing.String() != "offsets 0-1" {
		t.Errorf("got %+v", l.Status())
	}
	l.policy.CopyDisabled = false
	l.settle(time.Second)
	restored := newLeader(t, false, earlier)
	if restored.settle(time.Second); restored.committed() != "abcd" || l.Status().Missing != nil {
		t.Errorf("restored %q: %+v", restored.committed(), l.Status())
	}
}

func TestSkippedRangeIncludesTheTransactionsThatItAborts(t *testing.T) {
	source := newLeader(t, false, nil).write("aB+c")
	source.lose(layout.DataDir, 2)
	l := newLeader(t, false, source)
	l.settle(time.Second)
	l.expectMissing(layout.Range{From: 1, Below: 3})
	l.policy.SkipInvalid = true
	l.settle(time.Minute)
	if l.committed() != "ac" || !slices.Equal(l.skipped, []string{"t-0 offsets 1-2"}) {
		t.Errorf("restored %q without %q", l.committed(), l.skipped)
	}
}

func TestEmptiedPrefixHasNoCompleteBackupUntilItsObjectsAreBack(t *testing.T) {
	l := newLeader(t, false, nil).write("abc")
	l.lose(layout.DataDir, 0)
	l.elect(1, false)
	l.SuspectAll()
	for work := l.Poll(l.now, l.policy); work != Idle && l.Status().CompleteAtMs == 0; work = l.Poll(l.now, l.policy) {
		l.must(l.Step(t.Context(), l.now, l.policy, work))
	}
	l.expectUploaded(3, true)
	restored := newLeader(t, false, l)
	restored.settle(time.Second)
	if restored.committed() != "abc" {
		t.Errorf("restored %q from a backup that was reported as complete", restored.committed())
	}
}

func TestRestoreIntoAWriteOnceBucketSurvivesAFailedCommit(t *testing.T) {
	for failing := 1; failing <= 3; failing++ {
		l := newLeader(t, true, newLeader(t, true, nil).write("abc"))
		l.store.Intercept = func(op storetest.Op, key string, do func() error) error {
			if op == storetest.OpCreate && l.store.Requests(op) == failing {
				return errors.New("timeout")
			}
			return l.store.WriteOnce(op, key, do)
		}
		l.settle(time.Second)
		l.settle(time.Minute)
		if s := l.Status(); s.Restoring || len(l.skipped) > 0 {
			t.Errorf("after commit %d failed, skipped %q: %+v", failing, l.skipped, s)
		}
	}
}

func TestWriteOnceBucketAcceptsOnlyAnIdenticalRepetition(t *testing.T) {
	store := storetest.NewMemory(time.Now)
	store.Intercept = store.WriteOnce
	for range 2 {
		if err := put(t.Context(), store, "key", []byte("a")); err != nil {
			t.Fatal(err)
		}
	}
	if err := put(t.Context(), store, "key", []byte("b")); !errors.Is(err, objstore.ErrDenied) {
		t.Errorf("got %v for other content, want a denial", err)
	}
}
