package partition

import (
	"maps"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func existingTopic(configs map[string]string) cluster.NewTopic {
	return cluster.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 3, Configs: configs}
}

func TestStoredMillibyteRetentionIsNotInForce(t *testing.T) {
	for committed, want := range map[string]string{"1": "", "500000000": "500000000"} {
		h := newHarness(t)
		h.cluster.MakeTopic(existingTopic(map[string]string{"retention.bytes": committed}))
		h.api.add(withSpec(t, 0, "retention: {size: 500m}"))
		h.settle()
		if got, _ := h.cluster.Config("t", "retention.bytes"); got != want {
			t.Errorf("retention.bytes went from %s to %q, want %q", committed, got, want)
		}
		if got := rejection(&h.api.latest()[0].Status).Reason; got != hwv1alpha1.ReasonInvalidSpec {
			t.Errorf("rejected with %q, want InvalidSpec", got)
		}
	}
}

func TestTopicCreatedByAnotherClientKeepsItsRetention(t *testing.T) {
	h := newHarness(t)
	h.cluster.Refuse(&cluster.RefusedError{Code: kerr.PolicyViolation})
	h.api.add(member(0, nil))
	h.settle()
	h.cluster.MakeTopic(existingTopic(map[string]string{"retention.ms": "-1"}))
	h.cluster.Refuse(nil)
	h.settle()
	if got, _ := h.cluster.Config("t", "retention.ms"); got != "-1" {
		t.Errorf("retention.ms is %q, want -1", got)
	}
}

func TestCrashDoesNotLeaveARemovedConfigInForce(t *testing.T) {
	h := newHarness(t)
	h.cluster.MakeTopic(existingTopic(nil))
	h.api.add(member(0, nil))
	h.settle()
	h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Spec = withSpec(t, 0, "retention: {time: 1h}").Spec })
	h.api.beforeRequest = func() error { return errCrash }
	h.settle()
	h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Spec.Retention = nil })
	h.api.beforeRequest = func() error { return nil }
	h.settle()
	if got, set := h.cluster.Config("t", "retention.ms"); set {
		t.Errorf("retention.ms is still %s", got)
	}
}

func TestAdoptionNeverLowersMinISR(t *testing.T) {
	const key = "min.insync.replicas"
	for _, c := range []struct{ topic, clusterDefault, want string }{
		{"2", "1", "2"}, {"3", "2", "3"}, {"2", "2", ""}, {"1", "2", ""}, {"2", "3", ""},
	} {
		h := newHarness(t)
		h.cluster.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: metadata.ClusterDefault, Name: key, Value: &c.clusterDefault})
		h.api.set.Spec.Config = &map[string]hwv1alpha1.ConfigValue{key: hwv1alpha1.ConfigValue(c.clusterDefault)}
		h.cluster.MakeTopic(existingTopic(map[string]string{key: c.topic}))
		h.apply(0, "")
		if got := h.status().Config[key]; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// setConfigs changes the topic as a Kafka client does.
func (h *harness) setConfigs(configs map[string]string) {
	for name, value := range configs {
		h.cluster.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: name, Value: &value})
	}
}

func TestAdoptionKeepsThePolicyOfACompactedTopic(t *testing.T) {
	h, g := newHarness(t), NewWithT(t)
	h.cluster.MakeTopic(existingTopic(map[string]string{"cleanup.policy": "compact"}))
	h.apply(0, "")
	h.expectCondition(hwv1alpha1.PartitionAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld)
	g.Expect(h.status().Config).To(And(HaveKeyWithValue("cleanup.policy", "compact"), HaveKeyWithValue("min.compaction.lag.ms", "6999999999999999999")))
}

func TestAnUpgradeKeepsAClientsConfigOnAPromotedTopic(t *testing.T) {
	link := mirrorlink.Link{
		Serial: 1, Mirror: "dr", State: mirrorlink.Promoted, PromotedAtMs: 1,
		Retention: mirrorlink.Retention{Policy: "delete", Ms: "604800000", Bytes: "-1"},
	}
	for _, origin := range []hwv1alpha1.Origin{hwv1alpha1.OriginCreated, hwv1alpha1.OriginAdopted} {
		h, g := withPartition(t, "")
		h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Status.Origin, p.Status.ManagedConfigKeys = origin, nil })
		h.setConfigs(map[string]string{mirrorlink.ConfigName: link.String(), "retention.ms": "3600000"})
		h.settle()
		g.Expect(h.expectReady().Config).To(Equal(map[string]string{"retention.ms": "3600000"}), "origin %s", origin)
	}
}

func TestAnUpgradeKeepsTheConfigsOfAnAdoptedTopicUntilItsSpecChanges(t *testing.T) {
	h, g := newHarness(t), NewWithT(t)
	h.cluster.MakeTopic(existingTopic(nil))
	h.apply(0, "")
	h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Status.ManagedConfigKeys = nil }) // as release 0.5.0 wrote it
	kept := map[string]string{"max.message.bytes": "9000000", "retention.ms": "604800000", "segment.ms": "1000"}
	h.setConfigs(kept)
	h.setConfigs(map[string]string{"min.insync.replicas": "1", "unclean.leader.election.enable": "true"}) // These are always reverted.
	held := h.expectCondition(hwv1alpha1.PartitionAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld)
	g.Expect(held.Message).To(HavePrefix("the topic has kept max.message.bytes=9000000, retention.ms=604800000, segment.ms=1000 since its adoption"))
	g.Expect(h.status().Config).To(Equal(kept))
	h.changeSpec("config: {max.message.bytes: 9000000}")
	g.Expect(h.expectReady().Config).To(Equal(map[string]string{"max.message.bytes": "9000000"}))
}

func TestAPromotedTopicKeepsOnlyTheOmittedConfigsOfItsSource(t *testing.T) {
	h, g := newHarness(t), NewWithT(t)
	link := mirrorlink.Link{
		Serial: 1, Mirror: "dr", State: mirrorlink.Promoted, PromotedAtMs: 1,
		Retention: mirrorlink.Retention{Policy: "delete", Ms: "604800000", Bytes: "1048576"},
	}
	h.cluster.MakeTopic(existingTopic(map[string]string{"retention.ms": "5000", "retention.bytes": "1048576", "cleanup.policy": "delete"}))
	h.cluster.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: mirrorlink.ConfigName, Value: new(link.String())})
	h.apply(0, "")
	g.Expect(h.expectReady().Config).To(Equal(map[string]string{"retention.bytes": "1048576"}))
	g.Expect(h.notes(hwv1alpha1.EventUnmanagedConfig)).To(ConsistOf(ContainSubstring(": retention.bytes=1048576;")))
}

func TestPromotionKeepsNeitherARemovedRetentionNorACopiedDefault(t *testing.T) {
	h := newHarness(t)
	set := func(name, value string) {
		h.cluster.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: name, Value: &value})
		h.settle()
	}
	h.api.add(withSpec(t, 0, "retention: {time: 1h}"))
	h.settle()
	set(mirrorlink.ConfigName, mirrorlink.Link{Serial: 1, Mirror: "dr", State: mirrorlink.Copying}.String())
	set("cleanup.policy", "delete")

	// The source is down, so the Mirror does not replace the retention.
	h.api.edit("t-0", func(p *hwv1alpha1.Partition) {
		p.Spec, p.Generation = withSpec(t, 0, "config: {}").Spec, p.Generation+1
	})
	h.settle()
	set(mirrorlink.ConfigName, mirrorlink.Link{Serial: 2, Mirror: "dr", State: mirrorlink.Promoted}.String())
	for _, name := range []string{"retention.ms", "cleanup.policy"} {
		if got, _ := h.cluster.Config("t", name); got != "" {
			t.Errorf("%s is still %s", name, got)
		}
	}
}

func TestOmittedConfigsAreLeftToAMirrorAndOutlastThePromotion(t *testing.T) {
	// An omission alone would reset the last 3.
	source := map[string]string{"cleanup.policy": "compact", "retention.ms": "1000", "max.message.bytes": "9000000", "segment.ms": "70000"}
	for _, adopted := range []bool{false, true} {
		h := newHarness(t)
		set := func(name, value string) {
			h.cluster.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: name, Value: &value})
		}
		want := maps.Clone(source)
		check := func(stage, spec string) {
			t.Helper()
			h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Spec, p.Generation = withSpec(t, 0, spec).Spec, p.Generation+1 })
			h.settle()
			for name, value := range want {
				if got, _ := h.cluster.Config("t", name); got != value {
					t.Errorf("adopted %t, %s: %s is %q, want %q", adopted, stage, name, got, value)
				}
			}
		}
		if adopted {
			h.cluster.MakeTopic(existingTopic(nil))
		}
		h.api.add(withSpec(t, 0, "config: {segment.ms: '60000'}"))
		h.settle()

		set(mirrorlink.ConfigName, mirrorlink.Link{Serial: 1, Mirror: "dr", State: mirrorlink.Copying}.String())
		for name, value := range source {
			set(name, value)
		}
		check("mirrored", "config: {}")
		set(mirrorlink.ConfigName, mirrorlink.Link{Serial: 2, Mirror: "dr", State: mirrorlink.Promoted}.String())
		check("promoted", "config: {}")

		want["segment.ms"] = "80000"
		check("specified", "config: {segment.ms: '80000'}")
		want["segment.ms"] = ""
		check("omitted again", "config: {}")
	}
}

func TestAnOverrideThatIsRemovedWithThePromotionReturnsToTheValueOfTheSource(t *testing.T) {
	const year = "31536000000"
	for name, c := range map[string]struct {
		promotedAgo time.Duration
		want        string
	}{
		"before retention starts": {0, year},
		"afterwards":              {2 * mirrorlink.RetentionDelay, ""},
	} {
		h := newHarness(t)
		h.api.add(withSpec(t, 0, "retention: {time: 7d}"))
		h.settle()
		link := mirrorlink.Link{
			Serial: 1, Mirror: "dr", State: mirrorlink.Promoted, PromotedAtMs: time.Now().Add(-c.promotedAgo).UnixMilli(),
			Retention: mirrorlink.Retention{Policy: "delete", Ms: year, Bytes: "-1"},
		}
		h.cluster.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: mirrorlink.ConfigName, Value: new(link.String())})
		h.settle()
		if got, _ := h.cluster.Config("t", "retention.ms"); got != "604800000" {
			t.Fatalf("%s: the specified retention became %q", name, got)
		}
		h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Spec.Retention, p.Generation = nil, p.Generation+1 })
		h.settle()
		if got, _ := h.cluster.Config("t", "retention.ms"); got != c.want {
			t.Errorf("%s: the retention is %q, want %q", name, got, c.want)
		}
		if keys := h.api.latest()[0].Status.ManagedConfigKeys; c.want != "" && len(keys) > 0 {
			t.Errorf("%s: the Partition still manages %v", name, keys)
		}
	}
}

func TestAPolicyThatIsRemovedAfterThePromotionStartsNoDeletion(t *testing.T) {
	const year = "31536000000"
	for _, c := range []struct{ own, retention, source, wantPolicy, wantMs string }{
		{"delete", "", "compact", "", "-1"},
		{"compact", "", "delete", "", year},
		{"compact", "1h", "delete", "compact", "3600000"},
		{"compact,delete", "", "compact", "compact", "-1"},
	} {
		h := newHarness(t)
		spec := "config: {cleanup.policy: '" + c.own + "'}"
		if c.retention != "" {
			spec += ", retention: {time: " + c.retention + "}"
		}
		h.api.add(withSpec(t, 0, spec))
		h.settle()
		link := mirrorlink.Link{
			Serial: 1, Mirror: "dr", State: mirrorlink.Promoted, PromotedAtMs: time.Now().UnixMilli(),
			Retention: mirrorlink.Retention{Policy: c.source, Ms: year},
		}
		records := []metadata.Record{&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: mirrorlink.ConfigName, Value: new(link.String())}}
		if c.retention == "" { // The Mirror has copied it.
			records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: "retention.ms", Value: new(year)})
		}
		h.cluster.Commit(records...)
		h.settle()
		h.api.edit("t-0", func(p *hwv1alpha1.Partition) { p.Spec.Config, p.Generation = nil, p.Generation+1 })
		h.settle()
		policy, _ := h.cluster.Config("t", "cleanup.policy")
		if ms, _ := h.cluster.Config("t", "retention.ms"); policy != c.wantPolicy || ms != c.wantMs {
			t.Errorf("%+v: the policy is %q, and the retention %q", c, policy, ms)
		}
	}
}
