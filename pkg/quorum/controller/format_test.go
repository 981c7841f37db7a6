package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

func (h *harness) setFormat(version release.Version, kind int8) (why string) {
	_, why = h.update(featureRequest(metadata.FeatureFormat, int16(version), kind))
	return why
}

func (h *harness) finalizeUpgrade() {
	h.t.Helper()
	if why := h.setFormat(release.Current, upgrade); release.Finalized(h.committed) != release.Current {
		h.t.Fatalf("the upgrade is not finalized: %s", why)
	}
}

func TestFinalizingAndThePreviousReleaseExcludeEachOther(t *testing.T) {
	previous := func(incarnation byte) *kmsg.BrokerRegistrationRequest {
		r := registration(1, incarnation)
		r.Features = r.Features[:len(r.Features)-1]
		return r
	}
	h := newHarness(t, testConfig())
	h.start(0)
	h.register(previous(1))
	if why := h.setFormat(release.Current, upgrade); !strings.Contains(why, "Broker 1 does not support") {
		t.Errorf("finalizing with an old broker: %q", why)
	}

	h = newHarness(t, testConfig())
	h.start(0)
	h.finalizeUpgrade()
	if code := h.register(previous(1)).ErrorCode; code != kerr.UnsupportedVersion.Code {
		t.Errorf("an old broker's registration got %s", name(code))
	}
	if why := h.setFormat(0, safeDowngrade); !strings.Contains(why, "unsafe downgrade") {
		t.Errorf("a safe downgrade: %q", why)
	}
}

func TestDeletedTopicsAreKeptOnlyOnceTheUpgradeIsFinalized(t *testing.T) {
	cfg := testConfig()
	cfg.Time = func() clustertime.Time { return clustertime.Time{Ms: 1} }
	h := newHarness(t, cfg)
	h.start(0)
	for want, topic := range []string{"before", "after"} {
		h.create(topic, []int32{0})
		h.take(h.c.DeleteTopics(h.now, &kmsg.DeleteTopicsRequest{TopicNames: []string{topic}}))
		if kept := deletedtopic.Named(h.committed, topic); len(kept) != want {
			t.Errorf("the metadata keeps %v of the topic deleted %s finalizing", kept, topic)
		}
		h.finalizeUpgrade()
	}
}

func formatRecord(version release.Version) metadata.Record {
	return &metadata.FeatureLevelRecord{Name: metadata.FeatureFormat, FeatureLevel: int16(version)}
}

func TestARestoredClusterHasTheFormatThatItsBackupNeeds(t *testing.T) {
	const now = 100
	for name, c := range map[string]struct {
		source []metadata.Record
		want   release.Version
	}{
		"without a version": {nil, release.Unversioned},
		"not finalized":     {[]metadata.Record{formatRecord(release.Previous)}, release.Previous},
		"finalized":         {[]metadata.Record{formatRecord(release.Current)}, release.Current},
	} {
		h := newRestoreHarness(t, nil)
		h.setFormat(0, unsafeDowngrade)
		backup, err := NewBackup(sourceImage(t, append(sourceTopic("a", 1), c.source...)...), sourceClusterID, now)
		if err != nil {
			t.Fatal(err)
		}
		h.restore(backup)
		if got := release.Finalized(h.committed); got != c.want {
			t.Errorf("%s: the format is that of %s, want %s", name, got, c.want)
		}
	}
}

func TestAFinalizedBackupWaitsForABrokerOfThePreviousRelease(t *testing.T) {
	h := newRestoreHarness(t, nil)
	h.setFormat(0, unsafeDowngrade)
	previous := registration(2, 1)
	previous.Features = previous.Features[:len(previous.Features)-1]
	h.register(previous)
	h.wantRestoreError(backupOf(t, formatRecord(release.Current)), ErrBackupTooLarge)
}

func TestTheBackupOfALaterReleaseIsRejected(t *testing.T) {
	later := sourceImage(t, append(sourceTopic("a", 1), formatRecord(release.Current+1))...)
	h := newHarness(t, testConfig())
	h.start(0, 1, 2)
	_, clusterErr := NewBackup(later, sourceClusterID, 1)
	for _, err := range []error{clusterErr, h.restoreTopic(h.requestRestore("b", "a", nil), later, marks.RestoreSource{})} {
		if err == nil || !strings.Contains(err.Error(), "format of release "+(release.Current+1).String()) {
			t.Errorf("got %v", err)
		}
	}
}
