package kraft

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestOnlyTheFirstReplayIsReportedAsLoading(t *testing.T) {
	disk := vfs.NewMem()
	for range 2 {
		v := newSoleVoter(t, disk)
		v.quorum.do(v.quorum.exec.Start)
		if v.publish(); v.Startup().LoadingMetadata {
			t.Error("loading although nothing is committed")
		}
		v.flush()
		before := v.Startup()
		if v.publish(); !before.LoadingMetadata || before.MetadataReadBytes == 0 || v.metadataDir.BytesRead() <= before.MetadataReadBytes {
			t.Errorf("%+v before the replay, and %d bytes read after it", before, v.metadataDir.BytesRead())
		}
		v.propose(metadata.EncodeBatch(0, 0, 1000, &metadata.NoOpRecord{}))
		if got := v.Startup(); got != (nodeapi.Startup{}) {
			t.Errorf("after the replay: %+v", got)
		}
		v.installs.goal.Store(100)
		if got := v.Startup(); got != (nodeapi.Startup{MetadataEndOffset: int64(v.quorum.exec.EndOffset())}) {
			t.Errorf("during an install: %+v", got)
		}
		if err := v.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCatchingUpWithTheLeaderIsReportedAsLoading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		observer := slowObserver(t, pace40kB)
		for _, want := range []bool{true, false} {
			virtualtime.Sleep(10 * time.Second)
			if got := observer.Startup(); got.LoadingMetadata != want {
				t.Errorf("got %+v, want loading=%t", got, want)
			}
		}
	})
}

// The metadata has no trace of the feature, like a snapshot from after it was disabled.
func TestStaleFormatVersionIsClearedOnceTheMetadataIsLoaded(t *testing.T) {
	disk := vfs.NewMem()
	v := newSoleVoter(t, disk)
	read := func() log.MetaProperties {
		properties, err := log.ReadMetaProperties(disk, v.cfg.MetadataDir)
		if err != nil {
			t.Fatal(err)
		}
		return properties
	}
	finalized := read()
	finalized.FormatVersion = 5
	if err := log.WriteMetaProperties(disk, v.cfg.MetadataDir, finalized); err != nil {
		t.Fatal(err)
	}
	if v.publish(); read() != finalized {
		t.Errorf("before the node has joined the quorum: %+v", read())
	}
	v.quorum.do(v.quorum.exec.Start)
	v.flush()
	if v.publish(); read().FormatVersion != 0 {
		t.Errorf("after loading: %+v", read())
	}
}
