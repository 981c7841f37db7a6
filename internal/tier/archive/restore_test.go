package archive

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/internal/tier/layout"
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
			l.policy.Restore.SkipInvalid = true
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
	l.policy.Restore.SkipInvalid = true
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
	l.policy.Restore.SkipInvalid = true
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
	l.policy.Restore.SkipInvalid = true
	l.elect(11, true)
	if l.settle(time.Second); l.committed() != "ab" {
		t.Errorf("the log has %q: %+v", l.committed(), l.Status())
	}
}
