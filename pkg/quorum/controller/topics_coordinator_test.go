package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
)

func TestConfigsThatBreakACoordinatorAreRejected(t *testing.T) {
	for _, topic := range coordinatortopic.Topics() {
		for _, c := range [][2]string{
			{"cleanup.policy", "delete"},
			{"cleanup.policy", "compact,delete"},
			{"max.message.bytes", "1000000"},
			{"message.timestamp.before.max.ms", "0"},
			{"message.timestamp.after.max.ms", "0"},
			{"remote.storage.enable", "true"},
		} {
			h := newTieredHarness(t)
			created := h.createTopics(createRequest(automatic(topic, 1, 1, c[0], c[1])))[0]
			expectResult(t, created.ErrorCode, created.ErrorMessage, kerr.InvalidConfig, c[0])
			created = h.createTopics(createRequest(automatic(topic, 1, 1, "max.message.bytes", "20000000")))[0]
			expectResult(t, created.ErrorCode, created.ErrorMessage, nil, "")
			altered := h.alterConfigs(configRequest(topic, configOp(opSet, c[0], c[1])))[0]
			expectResult(t, altered.ErrorCode, altered.ErrorMessage, kerr.InvalidConfig, c[0])
		}
	}
}

func TestCoordinatorTopicGetsItsConfigsDespiteASimilarName(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1)
	h.createTopics(createRequest(automatic("__consumer.offsets", 1, 1)))
	h.createTopics(createRequest(automatic(coordinatortopic.Offsets, 3, 1, "segment.bytes", "2000000")))
	for name, want := range map[string]string{"cleanup.policy": "compact", "max.message.bytes": "12582912", "segment.bytes": "2000000"} {
		if got := h.configs(coordinatortopic.Offsets); !strings.Contains(got, name+"="+want) {
			t.Errorf("configs are %q, want %s=%s", got, name, want)
		}
	}
}

func TestTransactionStateDoesNotInheritUncleanElections(t *testing.T) {
	const name = "unclean.leader.election.enable"
	h := newHarness(t, testConfig())
	h.start(1)
	h.createTopics(createRequest(automatic(coordinatortopic.Transactions, 1, 1), automatic("a", 1, 1)))
	h.alterConfigs(configRequest(coordinatortopic.Transactions, configOp(opDelete, name)))
	h.alterConfigs(clusterConfigRequest(configOp(opSet, name, "true")))
	for topicName, want := range map[string]bool{coordinatortopic.Transactions: false, "a": true} {
		topic, _ := h.c.appended.image.Topic(topicName)
		if got := h.c.appended.uncleanAllowed(topic); got != want {
			t.Errorf("%s allows unclean elections: %t", topicName, got)
		}
	}
}

func TestOffsetsTopicCanBeDeletedOnlyWithoutALeader(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1)
	created := h.createTopics(createRequest(automatic(coordinatortopic.Offsets, 1, 1)))[0]
	expect := func(topic kmsg.DeleteTopicsRequestTopic, want *kerr.Error, part string) {
		t.Helper()
		d := h.c.DeleteTopics(h.now, &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{topic}})
		h.take(d)
		result := d.Response.(*kmsg.DeleteTopicsResponse).Topics[0]
		expectResult(t, result.ErrorCode, result.ErrorMessage, want, part)
	}
	expect(kmsg.DeleteTopicsRequestTopic{Topic: &created.Topic}, kerr.PolicyViolation, "cannot be deleted")
	expect(kmsg.DeleteTopicsRequestTopic{TopicID: created.TopicID}, kerr.PolicyViolation, "cannot be deleted")
	h.fence(1)
	expect(kmsg.DeleteTopicsRequestTopic{Topic: &created.Topic}, nil, "")
}
