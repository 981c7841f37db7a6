package controller

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

func brokerConfigRequest(broker string, ops ...configChange) *kmsg.IncrementalAlterConfigsRequest {
	r := clusterConfigRequest(ops...)
	r.Resources[0].ResourceName = broker
	return r
}

// brokerConfigs omits min.insync.replicas, which the controller sets by itself.
func (h *harness) brokerConfigs(broker string) string {
	var out []string
	for key, value := range h.committed.Config(metadata.ResourceBroker, broker).All() {
		if key != "min.insync.replicas" {
			out = append(out, key+"="+value)
		}
	}
	return strings.Join(out, " ")
}

func expectResult(t *testing.T, code int16, text *string, want *kerr.Error, part string) {
	t.Helper()
	if kerr.TypedErrorForCode(code) != want || !strings.Contains(message(text), part) {
		t.Errorf("got %s %q, want %v with %q", name(code), message(text), want, part)
	}
}

func TestAlterBrokerConfigs(t *testing.T) {
	const rate = "leader.replication.throttled.rate"
	for what, c := range map[string]struct {
		broker         string
		change         configChange
		want           *kerr.Error
		message, after string
	}{
		"cluster default":         {"", configOp(opSet, "log.retention.ms", "5"), nil, "", "log.retention.ms=5"},
		"one broker":              {"1", configOp(opSet, "message.max.bytes", "5"), nil, "", "message.max.bytes=5"},
		"throttle":                {"1", configOp(opSet, rate, "1000"), nil, "", rate + "=1000"},
		"unset throttle":          {"1", configOp(opDelete, rate), nil, "", ""},
		"append to a default":     {"1", configOp(opAppend, "log.cleanup.policy", "compact"), nil, "", "log.cleanup.policy=delete,compact"},
		"append to a rate":        {"1", configOp(opAppend, rate, "1"), kerr.InvalidConfig, "not LIST", ""},
		"negative throttle":       {"1", configOp(opSet, rate, "-1"), kerr.InvalidRequest, rate, ""},
		"invalid value":           {"", configOp(opSet, "log.retention.ms", "7d"), kerr.InvalidRequest, "configuration log.retention.ms", ""},
		"static config":           {"", configOp(opSet, "num.partitions", "3"), kerr.InvalidRequest, "num.partitions cannot be altered", ""},
		"static alias":            {"", configOp(opSet, "log.retention.hours", "1"), kerr.InvalidRequest, "set log.retention.ms instead", ""},
		"topic config":            {"", configOp(opSet, "segment.ms", "1"), kerr.InvalidRequest, "log.roll.ms", ""},
		"empty name":              {"", configOp(opSet, "", "1"), kerr.InvalidRequest, "unknown broker config", ""},
		"cleaner setting":         {"1", configOp(opSet, "log.cleaner.backoff.ms", "20000"), nil, "", "log.cleaner.backoff.ms=20000"},
		"without effect":          {"", configOp(opSet, "num.io.threads", "16"), nil, "", "num.io.threads=16"},
		"invalid, no effect":      {"", configOp(opSet, "num.io.threads", "0"), kerr.InvalidRequest, "num.io.threads", ""},
		"security setting":        {"1", configOp(opSet, "listener.name.tls.ssl.client.auth", "required"), kerr.InvalidRequest, "spec.listeners", ""},
		"group setting":           {"", configOp(opSet, "offsets.retention.minutes", "60"), nil, "", "offsets.retention.minutes=60"},
		"broker's group setting":  {"1", configOp(opSet, "offsets.retention.minutes", "60"), kerr.InvalidRequest, "one broker", ""},
		"session above its bound": {"", configOp(opSet, "group.consumer.session.timeout.ms", "90000"), kerr.InvalidConfig, "group.consumer.max.session.timeout.ms", ""},
		"min ISR of a broker":     {"1", configOp(opSet, "min.insync.replicas", "2"), kerr.InvalidConfig, "one broker", ""},
		"unclean on a broker":     {"1", configOp(opSet, "unclean.leader.election.enable", "true"), kerr.InvalidConfig, "one broker", ""},
		"unregistered broker":     {"9", configOp(opSet, rate, "1"), kerr.InvalidRequest, "Broker 9", ""},
		"not a node id":           {"01", configOp(opSet, rate, "1"), kerr.InvalidRequest, "node id", ""},
	} {
		t.Run(what, func(t *testing.T) {
			h := newHarness(t, testConfig())
			h.start(1)
			got := h.alterConfigs(brokerConfigRequest(c.broker, c.change))[0]
			expectResult(t, got.ErrorCode, got.ErrorMessage, c.want, c.message)
			if got := h.brokerConfigs(c.broker); got != c.after {
				t.Errorf("configs are %q, want %q", got, c.after)
			}
		})
	}
}

func TestTopicConfigsAreCombinedWithTheClusterDefaults(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1)
	h.create("a", []int32{1})
	h.alterConfigs(clusterConfigRequest(configOp(opSet, "log.cleaner.min.compaction.lag.ms", "10"), configOp(opSet, "log.cleanup.policy", "compact")))
	for _, request := range []*kmsg.IncrementalAlterConfigsRequest{
		configRequest("a", configOp(opSet, "max.compaction.lag.ms", "5")),
		brokerConfigRequest("1", configOp(opSet, "log.cleaner.max.compaction.lag.ms", "5")),
	} {
		got := h.alterConfigs(request)[0]
		expectResult(t, got.ErrorCode, got.ErrorMessage, kerr.InvalidConfig, "must not exceed")
	}
	h.alterConfigs(configRequest("a", configOp(opAppend, "cleanup.policy", "delete")))
	if got, want := h.configs("a"), "cleanup.policy=compact,delete"; got != want {
		t.Errorf("configs are %q, want %q", got, want)
	}
}

func TestConflictWithALaterDefaultBlocksOnlyChangesOfTheCompactionLags(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1)
	h.createTopics(createRequest(automatic("a", 1, 1, "max.compaction.lag.ms", "5")))
	h.alterConfigs(clusterConfigRequest(configOp(opSet, "log.cleaner.min.compaction.lag.ms", "10")))
	got := h.alterConfigs(configRequest("a", configOp(opSet, "max.compaction.lag.ms", "6")))[0]
	expectResult(t, got.ErrorCode, got.ErrorMessage, kerr.InvalidConfig, "must not exceed")
	h.alterConfigs(configRequest("a", configOp(opSet, "min.insync.replicas", "2")))
	if got, want := h.configs("a"), "max.compaction.lag.ms=5 min.insync.replicas=2"; got != want {
		t.Errorf("configs are %q, want %q", got, want)
	}
}

func TestClusterDefaultEnablesUncleanElections(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2)
	h.alter(h.proposal(1, h.create("a", []int32{1, 2}), 0, 1))
	h.run(3*time.Second, 2)
	h.want("a", 0, "leader -1 le 1 pe 2 isr [] elr [1] last [1]")
	h.alterConfigs(clusterConfigRequest(configOp(opSet, "unclean.leader.election.enable", "true")))
	h.tick()
	h.want("a", 0, "leader 2 le 2 pe 3 isr [2] recovering")
}

func TestAlterConfigsReplacesAllConfigsOfAResource(t *testing.T) {
	type configs = []kmsg.AlterConfigsRequestResourceConfig
	const before = "max.message.bytes=8 retention.bytes=9"
	retention := kmsg.AlterConfigsRequestResourceConfig{Name: "retention.ms", Value: new("1")}
	for what, c := range map[string]struct {
		kind           kmsg.ConfigResourceType
		name           string
		configs        configs
		validateOnly   bool
		want           *kerr.Error
		message, after string
	}{
		"replace":         {2, "a", configs{retention, {Name: "retention.bytes", Value: new("9")}}, false, nil, "", "retention.bytes=9 retention.ms=1"},
		"clear":           {2, "a", nil, false, nil, "", ""},
		"validate only":   {2, "a", nil, true, nil, "", before},
		"null value":      {2, "a", configs{{Name: "retention.ms"}}, false, kerr.InvalidRequest, "Null value", before},
		"duplicate key":   {2, "a", configs{retention, retention}, false, kerr.InvalidRequest, "duplicate", before},
		"invalid value":   {2, "a", configs{{Name: "retention.ms", Value: new("x")}}, false, kerr.InvalidConfig, "retention.ms", before},
		"unknown topic":   {2, "b", nil, false, kerr.UnknownTopicOrPartition, "", before},
		"omitted min ISR": {4, "", nil, false, kerr.InvalidConfig, "min.insync.replicas cannot be removed", before},
	} {
		t.Run(what, func(t *testing.T) {
			h := newHarness(t, testConfig())
			h.start(1)
			h.createTopics(createRequest(automatic("a", 1, 1, "retention.bytes", "9", "max.message.bytes", "8")))
			d := h.c.AlterConfigs(h.now, &kmsg.AlterConfigsRequest{Version: 2, ValidateOnly: c.validateOnly, Resources: []kmsg.AlterConfigsRequestResource{
				{ResourceType: c.kind, ResourceName: c.name, Configs: c.configs},
			}})
			h.take(d)
			got := d.Response.(*kmsg.AlterConfigsResponse).Resources[0]
			expectResult(t, got.ErrorCode, got.ErrorMessage, c.want, c.message)
			if got := h.configs("a"); got != c.after {
				t.Errorf("configs are %q, want %q", got, c.after)
			}
		})
	}
}

func TestInternalTopicKeepsItsCleanupPolicy(t *testing.T) {
	const topic = "__consumer_offsets"
	h := newHarness(t, testConfig())
	h.start(1)
	h.createTopics(createRequest(automatic(topic, 1, 1, "cleanup.policy", "compact")))
	d := h.c.AlterConfigs(h.now, &kmsg.AlterConfigsRequest{Version: 2, Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "min.insync.replicas", Value: new("2")}},
	}}})
	h.take(d)
	omitted := d.Response.(*kmsg.AlterConfigsResponse).Resources[0]
	expectResult(t, omitted.ErrorCode, omitted.ErrorMessage, kerr.InvalidConfig, "cleanup.policy cannot be removed")
	deleted := h.alterConfigs(configRequest(topic, configOp(opDelete, "cleanup.policy")))[0]
	expectResult(t, deleted.ErrorCode, deleted.ErrorMessage, kerr.InvalidConfig, "cleanup.policy cannot be removed")
	appended := h.alterConfigs(configRequest(topic, configOp(opAppend, "cleanup.policy", "delete")))[0]
	expectResult(t, appended.ErrorCode, appended.ErrorMessage, kerr.InvalidConfig, "must be compact")
}

func TestInternalTopicKeepsItsPartitionCount(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1)
	for _, topic := range []string{"__consumer_offsets", "__transaction_state"} {
		h.createTopics(createRequest(automatic(topic, 1, 1)))
		d := h.c.CreatePartitions(h.now, growRequest(topic, 2))
		h.take(d)
		result := d.Response.(*kmsg.CreatePartitionsResponse).Topics[0]
		expectResult(t, result.ErrorCode, result.ErrorMessage, kerr.InvalidRequest, "Partitions cannot be added")
	}
}

func TestEditList(t *testing.T) {
	if got, want := editList("0:1, 1:1", "1:1,2:1,2:1", true), "0:1,1:1,2:1"; got != want {
		t.Errorf("append: %q, want %q", got, want)
	}
	if got, want := editList("0:1, 1:1,2:1", "1:1,5:5", false), "0:1,2:1"; got != want {
		t.Errorf("subtract: %q, want %q", got, want)
	}
}
