package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func newTieredHarness(t *testing.T) *harness {
	cfg := testConfig()
	cfg.TieredStorage = true
	h := newHarness(t, cfg)
	h.start(0)
	created := h.createTopics(createRequest(automatic("a", 1, 1, topicconfig.RemoteStorageEnable, "true", topicconfig.LocalRetentionMs, "1000")))[0]
	expectResult(t, created.ErrorCode, created.ErrorMessage, nil, "")
	return h
}

func TestTieringIsRejectedWhereItCannotWork(t *testing.T) {
	h := newTieredHarness(t)
	reject := func(name, part string, configs ...string) {
		t.Helper()
		r := h.createTopics(createRequest(automatic(name, 1, 1, append(configs, topicconfig.RemoteStorageEnable, "true")...)))[0]
		expectResult(t, r.ErrorCode, r.ErrorMessage, kerr.InvalidConfig, part)
	}
	reject("b", "compacted", topicconfig.CleanupPolicy, "compact")
	reject("__consumer_offsets", "internal")
	for part, change := range map[string]configChange{
		"compacted":       configOp(opAppend, topicconfig.CleanupPolicy, "compact"),
		"must not exceed": configOp(opSet, topicconfig.RetentionMs, "999"),
		"must be -2":      configOp(opSet, topicconfig.RemoteLogCopyDisable, "true"),
	} {
		r := h.alterConfigs(configRequest("a", change))[0]
		expectResult(t, r.ErrorCode, r.ErrorMessage, kerr.InvalidConfig, part)
	}
	h.c.cfg.TieredStorage = false
	reject("b", "spec.tieredStorage")
}

func TestTieredTopicStaysAlterableWithoutABucketAndUnderConflictingDefaults(t *testing.T) {
	h := newTieredHarness(t)
	h.c.cfg.TieredStorage = false
	for _, request := range []*kmsg.IncrementalAlterConfigsRequest{
		clusterConfigRequest(configOp(opSet, "log.cleanup.policy", "compact"), configOp(opSet, "log.retention.ms", "10")),
		configRequest("a", configOp(opSet, topicconfig.RemoteStorageEnable, "true"), configOp(opSet, topicconfig.RetentionBytes, "5")),
	} {
		r := h.alterConfigs(request)[0]
		expectResult(t, r.ErrorCode, r.ErrorMessage, nil, "")
	}
}

func TestUntieringNeedsConsentToDelete(t *testing.T) {
	h := newTieredHarness(t)
	off := configOp(opDelete, topicconfig.RemoteStorageEnable)
	for _, change := range []configChange{off, configOp(opSet, topicconfig.RemoteStorageEnable, "false")} {
		r := h.alterConfigs(configRequest("a", change))[0]
		expectResult(t, r.ErrorCode, r.ErrorMessage, kerr.InvalidConfig, topicconfig.RemoteLogDeleteOnDisable)
	}
	d := h.c.AlterConfigs(h.now, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "a"}}})
	legacy := d.Response.(*kmsg.AlterConfigsResponse).Resources[0]
	expectResult(t, legacy.ErrorCode, legacy.ErrorMessage, kerr.InvalidConfig, topicconfig.RemoteLogDeleteOnDisable)
	r := h.alterConfigs(configRequest("a", off, configOp(opSet, topicconfig.RemoteLogDeleteOnDisable, "true")))[0]
	expectResult(t, r.ErrorCode, r.ErrorMessage, nil, "")
}
