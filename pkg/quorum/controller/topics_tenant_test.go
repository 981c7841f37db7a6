package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const tenantBytes = 10 << 20

// newTenantHarness limits shop. to 4 partitions of 10 MiB with 2 replicas, in a cluster with a backup and 3 replicas by default.
func newTenantHarness(t *testing.T) *harness {
	cfg := testConfig()
	cfg.DefaultReplicationFactor, cfg.TieredStorage = 3, true
	h := newHarness(t, cfg)
	h.start(1, 2, 3)
	h.limitShop(tenantBytes)
	return h
}

func (h *harness) limitShop(bytes int64) {
	h.alterConfigs(tenantlimit.Update(h.committed, map[string]tenantlimit.Limits{
		"shop.": {Partitions: new(int32(4)), ReplicationFactor: 2, PartitionBytes: bytes, Backup: true},
	}))
}

// asTenant returns the error of each entry of a limited request.
func (h *harness) asTenant(request kmsg.Request) string {
	d, _ := h.c.Handle(h.now, &tenantlimit.Request{Request: request})
	h.take(d)
	var codes []string
	add := func(code int16) { codes = append(codes, name(code)) }
	switch r := d.Response.(type) {
	case *kmsg.CreateTopicsResponse:
		for _, t := range r.Topics {
			add(t.ErrorCode)
		}
	case *kmsg.CreatePartitionsResponse:
		add(r.Topics[0].ErrorCode)
	case *kmsg.IncrementalAlterConfigsResponse:
		add(r.Resources[0].ErrorCode)
	case *kmsg.AlterConfigsResponse:
		add(r.Resources[0].ErrorCode)
	}
	return strings.NewReplacer(name(0), "ok", "POLICY_VIOLATION", "violation").Replace(strings.Join(codes, " "))
}

func (h *harness) quota(name string) tenantlimit.Quota {
	topic, _ := h.committed.Topic(name)
	values, _ := h.c.cfg.TopicDefaults.Values(topicconfig.In(h.committed, name))
	return tenantlimit.QuotaOf(h.committed, topic, values)
}

func TestATenantsClientCannotExceedItsLimits(t *testing.T) {
	h := newTenantHarness(t)
	grow := func(count int32, assignment ...kmsg.CreatePartitionsRequestTopicAssignment) kmsg.Request {
		return &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "shop.a", Count: count, Assignment: assignment}}}
	}
	set := func(name, value string) kmsg.Request {
		return configRequest("shop.a", configOp(kmsg.IncrementalAlterConfigOpSet, name, value))
	}
	for _, step := range []struct {
		name    string
		request kmsg.Request
		want    string
	}{
		{"too many partitions", createRequest(automatic("shop.a", 20, 1)), "violation"},
		{"too many replicas", createRequest(automatic("shop.a", 1, 3)), "violation"},
		{"an assignment", createRequest(manual("shop.a", []int32{1})), "violation"},
		{"an unlimited size", createRequest(automatic("shop.a", 1, 1, "retention.bytes", "-1")), "violation"},
		{"tiering without a size", createRequest(automatic("shop.a", 1, 1, "remote.storage.enable", "true")), "violation"},
		{"another prefix", createRequest(automatic("shopping", 20, 3)), "ok"},
		{"the total of a request", createRequest(automatic("shop.a", 2, 1), automatic("shop.b", 3, 1), automatic("shop.c", 1, 1)), "ok violation ok"},
		{"growth beyond the total", grow(4), "violation"},
		{"growth with an assignment", grow(3, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: []int32{1}}), "violation"},
		{"growth up to the total", grow(3), "ok"},
		{"a size above the limit", set("retention.bytes", "10485761"), "violation"},
		{"the same by AlterConfigs", &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "shop.a",
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.bytes", Value: new("-1")}},
		}}}, "violation"},
		{"a size at the limit", set("retention.bytes", "10485760"), "ok"},
		{"leaving the backup", set("remote.log.copy.disable", "true"), "violation"},
	} {
		if got := h.asTenant(step.request); got != step.want {
			t.Errorf("%s: got %s, want %s", step.name, got, step.want)
		}
	}
	h.limitShop(1 << 20)
	if got := h.asTenant(set("retention.ms", "1000")); got != "ok" {
		t.Errorf("an unrelated change under a lowered limit: got %s", got)
	}
	h.create("shop.of-the-operator", []int32{1, 2, 3})
}

func TestTheTopicsOfKafkaStreamsGetAQuotaAndKeepTheirConfigs(t *testing.T) {
	h := newTenantHarness(t)
	topics := []kmsg.CreateTopicsRequestTopic{
		automatic("shop.app-repartition", 1, -1, "cleanup.policy", "delete", "retention.ms", "-1", "segment.bytes", "52428800"),
		automatic("shop.app-changelog", 1, -1, "cleanup.policy", "compact"),
		automatic("shop.app-window-changelog", 1, -1, "cleanup.policy", "compact,delete", "retention.ms", "172800000"),
	}
	if got := h.asTenant(createRequest(topics...)); got != "ok ok ok" {
		t.Fatal(got)
	}
	for _, topic := range topics {
		quota, replicas := h.quota(topic.Topic), h.partition(topic.Topic, 0).Replicas
		if quota != (tenantlimit.Quota{Bytes: tenantBytes, RejectsWrites: true}) || len(replicas) != 2 || strings.Contains(h.configs(topic.Topic), "retention.bytes") {
			t.Errorf("%s has the quota %+v, the replicas %v and the configs %s", topic.Topic, quota, replicas, h.configs(topic.Topic))
		}
	}
	for _, limit := range [][2]int64{{1 << 20, tenantBytes}, {1 << 30, 1 << 30}, {0, 0}} {
		if h.limitShop(limit[0]); h.quota("shop.app-changelog").Bytes != limit[1] {
			t.Errorf("under a limit of %d, the quota is %+v", limit[0], h.quota("shop.app-changelog"))
		}
	}
	h.take(h.c.DeleteTopics(h.now, &kmsg.DeleteTopicsRequest{TopicNames: []string{"shop.app-changelog"}}))
	if marks := h.committed.Config(metadata.ResourceBroker, tenantlimit.MarksResourceName).Len(); marks != 2 {
		t.Errorf("2 topics have %d marks", marks)
	}
}

func TestOnlyATableOrAClientsChangeGivesAnExistingTopicAQuota(t *testing.T) {
	h := newTenantHarness(t)
	h.take(h.c.CreateTopics(h.now, createRequest(
		automatic("shop.old", 1, 1, "cleanup.policy", "compact"),
		automatic("shop.log", 1, 1, "retention.bytes", "1048576"),
		automatic("shop.table", 1, 1, "retention.bytes", "1048576", "cleanup.policy", "compact"),
	)))
	expect := func(topic string, want tenantlimit.Quota) {
		t.Helper()
		if got := h.quota(topic); got != want {
			t.Errorf("%s: got %+v, want %+v", topic, got, want)
		}
	}
	expect("shop.old", tenantlimit.Quota{})
	expect("shop.log", tenantlimit.Quota{})
	expect("shop.table", tenantlimit.Quota{Bytes: tenantBytes, RejectsWrites: true})
	h.asTenant(configRequest("shop.log", configOp(kmsg.IncrementalAlterConfigOpSet, "segment.bytes", "1073741824")))
	expect("shop.log", tenantlimit.Quota{Bytes: tenantBytes})
	h.asTenant(configRequest("shop.log", configOp(kmsg.IncrementalAlterConfigOpDelete, "retention.bytes")))
	expect("shop.log", tenantlimit.Quota{Bytes: tenantBytes, RejectsWrites: true})
}

func TestATenantsRestoredTopicGetsAQuota(t *testing.T) {
	h := newRestoreHarness(t, func(cfg *Config) {
		cfg.RestoreBrokers, cfg.Time = 0, func() clustertime.Time { return clustertime.Time{Ms: 1} }
	})
	h.limitShop(tenantBytes)
	h.alterConfigs(marks.Backup{Tenants: map[string]string{"shop": "shop."}}.ChangesFrom(marks.Backup{}).Request())
	request := func(name, tenant string) marks.TopicRestore {
		r := marks.TopicRestore{Name: name, MaxPartitions: 1, ReplicationFactor: 1}
		r.Topic, r.Tenant = "shop.a", tenant
		h.alterConfigs(r.Set().Request())
		return r
	}
	h.asTenant(createRequest(automatic("shop.a", 1, 1)))
	backup := h.committed
	h.take(h.c.DeleteTopics(h.now, &kmsg.DeleteTopicsRequest{TopicNames: []string{"shop.a"}}))

	deleted := deletedtopic.Named(h.committed, "shop.a")[0]
	d, err := h.c.UndoDeletion(h.now, request("shop.a", "shop"), deleted.ID, deleted.Offered(h.committed).Losses())
	if err != nil {
		t.Fatal(err)
	}
	h.take(d)
	for _, r := range []marks.TopicRestore{request("shop.copy", "shop"), request("shop.of-the-administrator", "")} {
		if err := h.restoreTopic(r, backup, marks.RestoreSource{}); err != nil {
			t.Fatal(err)
		}
	}
	limited := tenantlimit.Quota{Bytes: tenantBytes, RejectsWrites: true}
	for topic, want := range map[string]tenantlimit.Quota{"shop.a": limited, "shop.copy": limited, "shop.of-the-administrator": limited} {
		if got := h.quota(topic); got != want {
			t.Errorf("%s: got %+v, want %+v", topic, got, want)
		}
	}
}

func TestARestoredClusterKeepsTheQuotasOfClientsTopics(t *testing.T) {
	source := newTenantHarness(t)
	source.asTenant(createRequest(automatic("shop.changelog", 1, 1, "cleanup.policy", "compact")))
	source.create("shop.of-the-operator", []int32{1})
	backup, err := NewBackup(source.committed, sourceClusterID, 1)
	if err != nil {
		t.Fatal(err)
	}
	h := newRestoreHarness(t, nil)
	h.restore(backup)
	h.limitShop(1 << 20) // Like any lower limit, it stops no producer.
	want := tenantlimit.Quota{Bytes: tenantBytes, RejectsWrites: true}
	if got, other := h.quota("shop.changelog"), h.quota("shop.of-the-operator"); got != want || other != (tenantlimit.Quota{}) {
		t.Errorf("the client's topic has the quota %+v, and the operator's %+v", got, other)
	}
}
