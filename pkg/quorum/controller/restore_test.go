package controller

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const sourceClusterID = "source"

func sourceTopicID(name string) (id ident.UUID) {
	copy(id[:], name)
	return id
}

// sourceTopic has 3 replicas, and each partition's index as its leader epoch.
func sourceTopic(name string, partitions int32) []metadata.Record {
	records := []metadata.Record{&metadata.TopicRecord{Name: name, TopicID: sourceTopicID(name)}}
	for i := range partitions {
		records = append(records, &metadata.PartitionRecord{TopicID: sourceTopicID(name), PartitionID: i, Replicas: []ident.NodeID{7, 8, 9}, LeaderEpoch: ident.Epoch(i)})
	}
	return records
}

func sourceConfig(kind int8, resource, name, value string) metadata.Record {
	return &metadata.ConfigRecord{ResourceType: kind, ResourceName: resource, Name: name, Value: &value}
}

func sourceACL(id byte, principal string, permission kmsg.ACLPermissionType) metadata.Record {
	return &metadata.AccessControlEntryRecord{
		ID: ident.UUID{0: id}, ResourceType: int8(kmsg.ACLResourceTypeTopic), ResourceName: "a", PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
		Principal: principal, Host: "*", Operation: int8(kmsg.ACLOperationRead), PermissionType: int8(permission),
	}
}

func sourceImage(t *testing.T, records ...metadata.Record) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(metadata.Empty())
	for _, r := range records {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(500, 1)
}

func backupOf(t *testing.T, records ...metadata.Record) *Backup {
	t.Helper()
	b, err := NewBackup(sourceImage(t, records...), sourceClusterID, 1234)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func newRestoreHarness(t *testing.T, edit func(*Config)) *harness {
	cfg := testConfig()
	cfg.RestoreBrokers = 2
	if edit != nil {
		edit(&cfg)
	}
	h := newHarness(t, cfg)
	h.start(0, 1)
	h.finalizeUpgrade()
	return h
}

func (h *harness) restoreBatch(b *Backup) (done bool) {
	h.t.Helper()
	d, err := h.c.Restore(h.now, b)
	if err != nil {
		h.t.Fatalf("restore: %v", err)
	}
	h.take(d)
	_, done = marks.Imported(h.committed)
	return done
}

func (h *harness) restore(b *Backup) {
	h.t.Helper()
	for done := false; !done; {
		done = h.restoreBatch(b)
	}
}

func (h *harness) upgradeBrokers() {
	upgraded := h.c.begin()
	for b := range h.committed.Brokers() {
		upgraded.add(&metadata.RegisterBrokerRecord{
			BrokerID: b.ID, BrokerEpoch: b.Epoch, LogDirs: b.LogDirs, Features: SupportedFeatures(),
		})
	}
	h.take(upgraded.commit(nil))
}

func (h *harness) wantRestoreError(b *Backup, want error) {
	h.t.Helper()
	before := h.c.NextOffset()
	if _, err := h.c.Restore(h.now, b); !errors.Is(err, want) || h.c.NextOffset() != before {
		h.t.Fatalf("got %v and %d records, want %v", err, h.c.NextOffset()-before, want)
	}
}

func (h *harness) wantCreation(want string) {
	h.t.Helper()
	if got := name(h.createTopics(createRequest(automatic(fmt.Sprint("new", h.next), 1, 1)))[0].ErrorCode); got != want {
		h.t.Fatalf("CreateTopics: got %s, want %s", got, want)
	}
}

func (h *harness) finishRecovery(topic string, index int32) {
	h.t.Helper()
	p := h.partition(topic, index)
	h.reportRecovered(topic, index, p.Leader)
	h.reportRecovered(topic, index, p.Replicas...)
}

func (h *harness) reportRecovered(topic string, index int32, isr ...ident.NodeID) {
	h.t.Helper()
	r := h.proposal(h.partition(topic, index).Leader, sourceTopicID(topic), index, isr...)
	r.Topics[0].Partitions[0].LeaderRecoveryState = metadata.Recovered
	if code := h.alter(r).ErrorCode; code != 0 {
		h.t.Fatalf("AlterPartition: %s", name(code))
	}
}

func TestRestoreImportsTopics(t *testing.T) {
	h := newRestoreHarness(t, nil)
	h.wantCreation("LEADER_NOT_AVAILABLE")
	b := backupOf(t, slices.Concat(sourceTopic("a", 4), sourceTopic(coordinatortopic.Transactions, 1), []metadata.Record{
		sourceConfig(metadata.ResourceTopic, "a", "retention.ms", "5"),
		sourceConfig(metadata.ResourceTopic, "a", "segment.bytes", "many"),
		sourceConfig(metadata.ResourceTopic, "a", "leader.replication.throttled.replicas", "0:7"),
		sourceConfig(metadata.ResourceTopic, "a", mirrorlink.ConfigName, mirrorLink(4)),
		marks.Restore{Epoch: 1}.Record(sourceTopicID("a")),
		marks.RestoreProgress{Source: marks.RestoreSource{ClusterID: "older"}, Done: true}.Record(),
	})...)
	delta := metadata.NewDelta(h.committed)
	h.restore(b)
	for _, r := range h.log {
		if err := delta.Replay(r); err != nil || len(delta.Elections()) > 0 {
			t.Fatalf("the import has the elections %v: %v", delta.Elections(), err)
		}
	}

	if source, _ := marks.Imported(h.committed); source != (marks.RestoreSource{ClusterID: sourceClusterID, AtMs: 1234, Offset: 500}) {
		t.Errorf("the source is %+v", source)
	}
	if topic, _ := h.committed.Topic("a"); topic.ID != sourceTopicID("a") || topic.NumPartitions() != 4 || h.committed.NumTopics() != 1 {
		t.Errorf("got %+v among %d topics", topic, h.committed.NumTopics())
	}
	if got, want := h.configs("a"), mirrorlink.ConfigName+"="+mirrorLink(4)+" retention.ms=5"; got != want {
		t.Errorf("the configs are %s, want %s", got, want)
	}
	if mark, _ := marks.RestoreOf(h.committed, "a"); mark.FirstEpoch() != 10_003 {
		t.Errorf("the mark is %+v", mark)
	}
	led := map[ident.NodeID]int{}
	for i := range int32(4) {
		p := h.partition("a", i)
		h.want("a", i, fmt.Sprintf("leader %d le 10003 pe 0 isr [%[1]d] recovering", p.Replicas[0]))
		if led[p.Leader]++; len(p.Replicas) != 2 || led[p.Leader] > 2 {
			t.Errorf("partition %d is on %v, with the leader counts %v", i, p.Replicas, led)
		}
	}
	h.wantCreation("NONE")
	h.wantRestoreError(b, ErrRestoreOutdated)
}

func TestRestoreKeepsWhatTheClusterHas(t *testing.T) {
	credential := func(user string, iterations int32) metadata.Record {
		return &metadata.UserScramCredentialRecord{Name: user, Mechanism: 1, Salt: []byte{1}, StoredKey: make([]byte, 32), ServerKey: make([]byte, 32), Iterations: iterations}
	}
	alice := []metadata.QuotaEntity{{EntityType: "user", EntityName: new("alice")}}
	quota := func(key string, value float64) metadata.Record {
		return &metadata.ClientQuotaRecord{Entity: alice, Key: key, Value: value}
	}
	h := newRestoreHarness(t, nil)
	own := h.c.begin()
	own.add(credential("alice", 5000), quota("producer_byte_rate", 1), sourceACL(9, "User:alice", kmsg.ACLPermissionTypeAllow),
		sourceConfig(metadata.ResourceBroker, "", "group.min.session.timeout.ms", "20000"))
	h.take(own.commit(nil))
	h.restore(backupOf(t,
		sourceACL(1, "User:alice", kmsg.ACLPermissionTypeAllow), sourceACL(2, "User:bob", kmsg.ACLPermissionTypeDeny), sourceACL(3, "untyped", kmsg.ACLPermissionTypeAllow),
		credential("alice", 6000), credential("bob", 6000), credential("slow", math.MaxInt32),
		quota("producer_byte_rate", 2), quota("consumer_byte_rate", 3), quota("unknown", 4),
		sourceConfig(metadata.ResourceBroker, "", "min.insync.replicas", "2"), sourceConfig(metadata.ResourceBroker, "", "log.retention.ms", "7"),
		sourceConfig(metadata.ResourceBroker, "", "leader.replication.throttled.rate", "7"), sourceConfig(metadata.ResourceBroker, "", "group.max.session.timeout.ms", "10000"),
		sourceConfig(metadata.ResourceBroker, "0", "log.retention.ms", "8"), sourceConfig(metadata.ResourceGroup, "g", "consumer.session.timeout.ms", "50000"),
	))
	h.wantACLs(2)
	if minISR, _ := h.committed.Config(metadata.ResourceBroker, "").Get("min.insync.replicas"); minISR != "1" {
		t.Errorf("the cluster's min ISR is %q", minISR)
	}
	var users []string
	for c := range h.committed.ScramCredentials() {
		users = append(users, fmt.Sprint(c.Name, c.Iterations))
	}
	session, _ := h.committed.Config(metadata.ResourceGroup, "g").Get("consumer.session.timeout.ms")
	got := fmt.Sprintf("%v %v %q %q %s", users, h.committed.QuotasOf(alice), h.brokerConfigs(""), h.brokerConfigs("0"), session)
	if want := `[alice5000 bob6000] [{consumer_byte_rate 3} {producer_byte_rate 1}] "group.min.session.timeout.ms=20000 log.retention.ms=7" "" 50000`; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestRestoreReusesNoProducerID(t *testing.T) {
	own := ident.FirstProducerID(testClusterID)
	for _, sourceNext := range []int64{0, own - 5, own + 5, own + 7*ident.ProducerIDSpan} {
		h := newRestoreHarness(t, nil)
		h.restore(backupOf(t, &metadata.ProducerIDsRecord{NextProducerID: sourceNext}))
		if next := h.committed.NextProducerID(); next < own || next-ident.ProducerIDSpan <= max(sourceNext, ident.FirstProducerID(sourceClusterID)) {
			t.Errorf("the next id is %d after the source's %d", next, sourceNext)
		}
	}
}

func TestRestoreResumesAfterEveryBatch(t *testing.T) {
	sizes := map[string]int{"a": 5, "b": 5, "large": 50, "z": 1}
	var records []metadata.Record
	for topic, n := range sizes {
		records = append(records, sourceTopic(topic, int32(n))...)
	}
	h := newRestoreHarness(t, func(cfg *Config) { cfg.MaxRecords = 20 })
	other, err := NewBackup(sourceImage(t, records...), sourceClusterID, 1235)
	if err != nil {
		t.Fatal(err)
	}
	for epoch := ident.Epoch(2); !h.restoreBatch(backupOf(t, records...)); epoch++ {
		for topic := range h.committed.Topics() {
			if topic.Name != "large" && topic.NumPartitions() != sizes[topic.Name] {
				t.Fatalf("topic %s was split although it fits one batch", topic.Name)
			}
			for index := range topic.Partitions() {
				h.finishRecovery(topic.Name, index)
			}
		}
		h.c.Resign()
		h.lead(epoch)
		h.wantCreation("LEADER_NOT_AVAILABLE")
		h.wantRestoreError(other, ErrRestoreOutdated)
		if large, ok := h.committed.Topic("large"); ok {
			if _, marked := marks.RestoreOf(h.committed, "large"); marked != (large.NumPartitions() < 50) {
				t.Fatalf("with %d recovered partitions, marked is %t", large.NumPartitions(), marked)
			}
		}
	}
	for name, n := range sizes {
		if topic, ok := h.committed.Topic(name); !ok || topic.NumPartitions() != n {
			t.Errorf("topic %s is %+v", name, topic)
		}
	}
}

func TestRestoreWaitsForBrokersAndSparesAClusterWithTopics(t *testing.T) {
	h := newRestoreHarness(t, func(cfg *Config) { cfg.RestoreBrokers = 3 })
	b := backupOf(t, sourceTopic("a", 1)...)
	h.register(registration(2, 1))
	h.wantRestoreError(b, ErrTooFewBrokers)

	h = newRestoreHarness(t, func(cfg *Config) { cfg.RestoreBrokers = 0 })
	h.wantCreation("NONE")
	h.c.cfg.RestoreBrokers = 2
	h.wantRestoreError(b, ErrClusterNotEmpty)
	h.wantCreation("NONE")
}

func TestRestoreRespectsTheLimitsOfTheMetadata(t *testing.T) {
	b := backupOf(t, append(sourceTopic("a", 3), sourceACL(1, "User:a", kmsg.ACLPermissionTypeAllow), sourceConfig(metadata.ResourceTopic, "a", "retention.ms", "5"))...)
	for _, limit := range []func(*Config){
		func(cfg *Config) { cfg.MaxReplicasPerBroker = 2 }, func(cfg *Config) { cfg.MaxACLBytes = 100 }, func(cfg *Config) { cfg.MaxConfigBytes = 25 },
	} {
		newRestoreHarness(t, limit).wantRestoreError(b, ErrBackupTooLarge)
	}
	// The marks do not count.
	newRestoreHarness(t, func(cfg *Config) { cfg.MaxConfigBytes = 40 }).restore(b)
}

func TestInvalidBackupIsRejected(t *testing.T) {
	for want, records := range map[string][]metadata.Record{
		`"../a"`:                 sourceTopic("../a", 1),
		"reserved":               sourceTopic(ident.MetadataTopic, 1),
		"no partitions":          sourceTopic("a", 0),
		"partition 0 is missing": slices.Delete(sourceTopic("a", 2), 1, 2),
		"leader epochs":          append(sourceTopic("a", 0), &metadata.PartitionRecord{TopicID: sourceTopicID("a"), LeaderEpoch: math.MaxInt32 - 5}),
		"malformed":              append(sourceTopic("a", 1), sourceConfig(metadata.ResourceTopic, "a", mirrorlink.ConfigName, "{")),
		"has no type":            {sourceACL(1, "untyped", kmsg.ACLPermissionTypeDeny)},
		"producer ids":           {&metadata.ProducerIDsRecord{NextProducerID: math.MaxInt64 - 1}},
	} {
		if _, err := NewBackup(sourceImage(t, records...), sourceClusterID, 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestRestoredPartitionIsRecoveringUntilItsLeaderReportsOtherwise(t *testing.T) {
	h := newRestoreHarness(t, func(cfg *Config) { cfg.BalanceInterval = time.Second })
	h.restore(backupOf(t, sourceTopic("a", 1)...))
	leader := h.partition("a", 0).Leader
	want := func(when string, leader ident.NodeID) {
		t.Helper()
		if p := h.partition("a", 0); p.Leader != leader || p.RecoveryState != metadata.Recovering || marks.RestorePending(h.committed) != 1 {
			t.Fatalf("%s: %s, with %d marks", when, show(p), marks.RestorePending(h.committed))
		}
	}
	h.run(2*balanceDelay, 0, 1)
	h.want("a", 0, fmt.Sprintf("leader %d le 10000 pe 0 isr [%[1]d] recovering", leader))
	h.run(10*time.Second, 1-leader)
	want("fenced", ident.NoNode)
	h.run(time.Second, 0, 1)
	want("unfenced", leader)
	for i, clean := range []bool{true, false} {
		h.run(10*time.Second, 1-leader)
		r := h.restarted(leader, byte(2+i))
		if !clean {
			r.PreviousBrokerEpoch = -1
		}
		h.register(r)
		h.run(PositionTimeout+time.Second, 0, 1)
		want(fmt.Sprint("restarted, clean: ", clean), leader)
	}
	h.reportRecovered("a", 0, h.partition("a", 0).Leader)
	h.run(time.Second, 0, 1)
	if _, marked := marks.RestoreOf(h.committed, "a"); !marked {
		t.Error("the mark was removed while only the leader had the records")
	}
	h.finishRecovery("a", 0)
	h.run(time.Second, 0, 1)
	if _, marked := marks.RestoreOf(h.committed, "a"); marked {
		t.Error("the mark outlived the recovery")
	}
}

func TestMarkStaysUntilAllPartitionsRecoverOrTheTopicIsDeleted(t *testing.T) {
	h := newRestoreHarness(t, nil)
	h.restore(backupOf(t, sourceTopic("a", 2)...))
	h.finishRecovery("a", 0)
	h.run(time.Second, 0, 1)
	grown := h.c.CreatePartitions(h.now, growRequest("a", 3)).Response.(*kmsg.CreatePartitionsResponse).Topics[0]
	expectResult(t, grown.ErrorCode, grown.ErrorMessage, kerr.LeaderNotAvailable, "being restored")
	altered := h.alterConfigs(brokerConfigRequest(marks.RestoreResource, configOp(opDelete, "import")))[0]
	expectResult(t, altered.ErrorCode, altered.ErrorMessage, kerr.InvalidRequest, "invalid broker resource name")

	h.take(h.c.DeleteTopics(h.now, &kmsg.DeleteTopicsRequest{TopicNames: []string{"a"}}))
	h.create("a", []int32{0})
	if _, marked := marks.RestoreOf(h.committed, "a"); marked || marks.RestorePending(h.committed) != 0 {
		t.Error("a recreated topic inherited the mark")
	}
	h.run(time.Second, 0, 1)
	if ids := slices.Collect(marks.RestoreMarked(h.committed)); len(ids) > 0 {
		t.Errorf("the marks of %v remain", ids)
	}
}

func TestLossesAreRecordedOnceAndUpToTheLimit(t *testing.T) {
	h := newRestoreHarness(t, nil)
	for i := range marks.MaxLosses + 1 {
		loss := marks.Loss{Kind: marks.LostOffsets, Topic: ident.UUID{byte(i)}, Name: "a", From: 1, Below: 3}
		for range 2 {
			if result := h.alterConfigs(loss.Request())[0]; result.ErrorCode != 0 || !loss.CoveredBy(h.committed) {
				t.Fatalf("loss %d is not covered: %+v", i, result)
			}
		}
		if got, want := len(marks.Losses(h.committed)), min(i+1, marks.MaxLosses); got != want {
			t.Fatalf("the metadata has %d losses, want %d", got, want)
		}
	}
}
