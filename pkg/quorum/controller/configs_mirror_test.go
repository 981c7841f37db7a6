package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

func mirrorLink(serial int64) string {
	return mirrorlink.Link{Serial: serial, Mirror: "dr", State: mirrorlink.Copying}.String()
}

func setLink(serial int64) configChange {
	return configOp(opSet, mirrorlink.ConfigName, mirrorLink(serial))
}

// newMirrorHarness has the topic a with the link of serial 1, and the ordinary topic b.
func newMirrorHarness(t *testing.T) *harness {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3, 4)
	h.createTopics(createRequest(manualWith("a", mirrorlink.ConfigName, mirrorLink(1), []int32{1, 2}, []int32{2, 1}, []int32{3, 4})))
	h.create("b", []int32{1, 2})
	return h
}

func TestNewTopicNeedsTheFirstMirrorLink(t *testing.T) {
	h := newMirrorHarness(t)
	if link := mirrorlink.Of(h.committed, "a"); link.String() != mirrorLink(1) {
		t.Errorf("the topic was created with the link %v", link)
	}
	for _, value := range []string{mirrorLink(0), mirrorLink(2), "{}"} {
		if r := h.createTopics(createRequest(automatic("c", 1, 1, mirrorlink.ConfigName, value)))[0]; r.ErrorCode != kerr.InvalidConfig.Code {
			t.Errorf("%s: %s", value, name(r.ErrorCode))
		}
	}
}

func TestRejectedMirrorLinkChangesNothing(t *testing.T) {
	validate := configRequest("a", setLink(2))
	validate.ValidateOnly = true
	for what, c := range map[string]struct {
		request *kmsg.IncrementalAlterConfigsRequest
		want    string
		stale   bool
	}{
		"repeated serial":     {configRequest("a", setLink(1)), "INVALID_CONFIG", true},
		"skipped serial":      {configRequest("a", setLink(3)), "INVALID_CONFIG", true},
		"stale with a config": {configRequest("a", configOp(opSet, "retention.ms", "1"), setLink(1)), "INVALID_CONFIG", true},
		"recreated topic":     {configRequest("b", setLink(2)), "INVALID_CONFIG", true},
		"malformed":           {configRequest("a", configOp(opSet, mirrorlink.ConfigName, "{")), "INVALID_CONFIG", false},
		"delete":              {configRequest("a", configOp(opDelete, mirrorlink.ConfigName)), "INVALID_CONFIG", false},
		"append":              {configRequest("a", configOp(opAppend, mirrorlink.ConfigName, mirrorLink(2))), "INVALID_CONFIG", false},
		"with an invalid one": {configRequest("a", setLink(2), configOp(opSet, "retention.ms", "no")), "INVALID_CONFIG", false},
		"unknown topic":       {configRequest("c", setLink(1)), "UNKNOWN_TOPIC_OR_PARTITION", false},
		"validate only":       {validate, "NONE", false},
	} {
		h := newMirrorHarness(t)
		r := h.alterConfigs(c.request)[0]
		if stale := r.ErrorMessage != nil && mirrorlink.IsStale(*r.ErrorMessage); name(r.ErrorCode) != c.want || stale != c.stale || len(h.log) > 0 {
			t.Errorf("%s: %s, stale %t, records %q", what, name(r.ErrorCode), stale, kinds(h.log))
		}
	}
}

func TestMirrorLinkChangeRaisesLeaderEpochsInTheSameBatch(t *testing.T) {
	h := newMirrorHarness(t)
	h.fence(4, 3)
	offline := h.partition("a", 2).LeaderEpoch
	h.alterConfigs(configRequest("a", setLink(2)))
	if got := kinds(h.log); got != "CONFIG PARTITION_CHANGE PARTITION_CHANGE" {
		t.Errorf("the batch has %q", got)
	}
	h.want("a", 0, "leader 1 le 1 pe 1 isr [1 2]")
	h.want("a", 1, "leader 2 le 1 pe 1 isr [2 1]")
	h.want("b", 0, "leader 1 le 0 pe 0 isr [1 2]")

	h.unfence(3)
	if p := h.partition("a", 2); p.Leader != 3 || p.LeaderEpoch <= offline {
		t.Errorf("the partition that was offline in epoch %d is %s", offline, show(p))
	}

	h.alterConfigs(configRequest("a", configOp(opSet, "retention.ms", "1")))
	h.want("a", 0, "leader 1 le 1 pe 1 isr [1 2]")
	h.alterConfigs(configRequest("b", setLink(1)))
	h.want("b", 0, "leader 1 le 1 pe 1 isr [1 2]")
}

func TestLegacyAlterConfigsKeepsTheMirrorLink(t *testing.T) {
	h := newMirrorHarness(t)
	h.alterConfigs(configRequest("a", configOp(opSet, "retention.bytes", "9")))
	h.decide(&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "a", Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("1")}},
	}}})
	if got, want := h.configs("a"), mirrorlink.ConfigName+"="+mirrorLink(1)+" retention.ms=1"; got != want {
		t.Errorf("the configs are %s, want %s", got, want)
	}
	h.want("a", 0, "leader 1 le 0 pe 0 isr [1 2]")
}
