package controller

import (
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

const groupSession, groupHeartbeat = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"

func (h *harness) alterGroup(group string, ops ...configChange) kmsg.IncrementalAlterConfigsResponseResource {
	r := configRequest(group, ops...)
	r.Resources[0].ResourceType = kmsg.ConfigResourceTypeGroupConfig
	return h.alterConfigs(r)[0]
}

func TestAlterGroupConfigs(t *testing.T) {
	for what, c := range map[string]struct {
		group   string
		change  configChange
		want    *kerr.Error
		message string
	}{
		"session":          {"g", configOp(opSet, groupSession, "60000"), nil, ""},
		"above the bound":  {"g", configOp(opSet, groupSession, "60001"), kerr.InvalidConfig, "group.consumer.max.session.timeout.ms"},
		"lowered bound":    {"g", configOp(opSet, groupSession, "6000"), nil, ""},
		"below the bound":  {"g", configOp(opSet, groupHeartbeat, "4999"), kerr.InvalidConfig, "from 5000 to 15000"},
		"within heartbeat": {"g", configOp(opSet, groupSession, "5000"), kerr.InvalidConfig, "must be less than"},
		"padded":           {"g", configOp(opSet, groupSession, "60000"+strings.Repeat(" ", 12)), kerr.InvalidConfig, "at most 16 bytes"},
		"append":           {"g", configOp(opAppend, groupSession, "60000"), kerr.InvalidConfig, "not LIST"},
		"broker config":    {"g", configOp(opAppend, "log.cleanup.policy", "compact"), kerr.InvalidConfig, "unknown group config"},
		"empty name":       {"", configOp(opSet, groupSession, "60000"), kerr.InvalidRequest, "1 to 1024 bytes"},
		"long name":        {strings.Repeat("g", 1025), configOp(opSet, groupSession, "60000"), kerr.InvalidRequest, "1 to 1024 bytes"},
	} {
		t.Run(what, func(t *testing.T) {
			h := newHarness(t, testConfig())
			h.start(1)
			h.alterConfigs(clusterConfigRequest(configOp(opSet, "group.consumer.min.session.timeout.ms", "1000")))
			got := h.alterGroup(c.group, c.change)
			expectResult(t, got.ErrorCode, got.ErrorMessage, c.want, c.message)
			if _, stored := h.committed.Config(metadata.ResourceGroup, c.group).Get(c.change.Name); stored != (c.want == nil) {
				t.Errorf("stored is %t", stored)
			}
		})
	}
}

func TestGroupConfigsHaveTheirOwnLimit(t *testing.T) {
	cfg := testConfig()
	cfg.MaxConfigBytes = 4400 // room for 3 groups
	h := newHarness(t, cfg)
	h.start(1)
	h.create("a", []int32{1})
	session := configOp(opSet, groupSession, "60000")
	for i, want := range []*kerr.Error{nil, nil, nil, kerr.PolicyViolation} {
		got := h.alterGroup(strconv.Itoa(i), session)
		expectResult(t, got.ErrorCode, got.ErrorMessage, want, "")
	}
	for _, got := range []kmsg.IncrementalAlterConfigsResponseResource{
		h.alterConfigs(configRequest("a", configOp(opSet, "retention.ms", "1")))[0], h.alterGroup("0", configOp(opDelete, groupSession)), h.alterGroup("3", session),
	} {
		expectResult(t, got.ErrorCode, got.ErrorMessage, nil, "")
	}
}

func TestShareGroupConfigsCountByTheirSize(t *testing.T) {
	cfg := testConfig()
	cfg.MaxConfigBytes = 4400 // room for 3 consumer groups
	h := newHarness(t, cfg)
	h.start(1)
	deadLetters := func(bytes int) configChange {
		return configOp(opSet, brokerconfig.DeadLetterTopic, "dlq."+strings.Repeat("x", bytes-4))
	}
	for _, step := range []struct {
		group  string
		change configChange
		want   *kerr.Error
	}{
		{"0", deadLetters(10), nil}, {"1", deadLetters(10), nil}, {"1", deadLetters(249), kerr.PolicyViolation},
		{"2", configOp(opSet, groupSession, "60000"), kerr.PolicyViolation},
		{"0", configOp(opDelete, brokerconfig.DeadLetterTopic), nil}, {"1", deadLetters(249), nil},
	} {
		got := h.alterGroup(step.group, step.change)
		expectResult(t, got.ErrorCode, got.ErrorMessage, step.want, "")
	}
}

func TestRestoreKeepsDeadLetterTopicsAndDoesNotEnableQueues(t *testing.T) {
	h := newRestoreHarness(t, nil)
	h.upgradeBrokers()
	h.restore(backupOf(t, &metadata.FeatureLevelRecord{Name: share.Feature, FeatureLevel: share.Level},
		sourceConfig(metadata.ResourceGroup, "g", brokerconfig.DeadLetterTopic, "earlier-prefix.g")))
	level, topic := h.committed.Feature(share.Feature), brokerconfig.ShareGroup(h.committed, "g").DeadLetterTopic
	if level != 0 || topic != "earlier-prefix.g" {
		t.Errorf("got level %d and the dead-letter topic %q", level, topic)
	}
}
