package topicconfig

import (
	"strings"
	"testing"
)

// pairs sets the configs of a text such as "a=1 b=2".
func pairs(text string) Get {
	return func(name string) (string, bool) {
		for _, pair := range strings.Fields(text) {
			if value, ok := strings.CutPrefix(pair, name+"="); ok {
				return value, true
			}
		}
		return "", false
	}
}

const tiered = RemoteStorageEnable + "=true "

func TestTieringRulesApplyOnlyToTieredTopics(t *testing.T) {
	for configs, want := range map[string]string{
		"":                                                          "",
		"cleanup.policy=delete,compact":                             "compacted",
		"local.retention.ms=604800000":                              "",
		"local.retention.ms=604800001":                              "must not exceed retention.ms",
		"local.retention.ms=-1":                                     "must not exceed retention.ms",
		"local.retention.ms=-1 retention.ms=-1":                     "",
		"local.retention.bytes=5":                                   "",
		"local.retention.bytes=5 retention.bytes=4":                 "must not exceed retention.bytes",
		"remote.log.copy.disable=true":                              "",
		"remote.log.copy.disable=true local.retention.bytes=5":      "must be -2 or equal",
		"remote.log.copy.disable=true local.retention.ms=604800000": "",
	} {
		if err := Defaults(nil).ValidateTogether(Set{Topic: pairs(tiered + configs)}); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("tiered with %q: got %v, want %q", configs, err, want)
		}
		if err := Defaults(nil).ValidateTogether(Set{Topic: pairs(configs)}); err != nil {
			t.Errorf("untiered with %q: %v", configs, err)
		}
	}
	if (Defaults{RemoteStorageEnable: "true"}).Validate() == nil {
		t.Error("a node's defaults can make every topic tiered")
	}
}

func TestLocalRetentionIsResolved(t *testing.T) {
	for _, c := range []struct {
		topic, cluster string
		ms, bytes      int64
	}{
		{tiered, "", 604800000, -1},
		{tiered + "local.retention.ms=5 local.retention.bytes=6", "", 5, 6},
		{tiered + "retention.ms=9 retention.bytes=8", "log.local.retention.ms=10 log.local.retention.bytes=-1", 9, 8},
		{tiered + "retention.ms=-1", "log.local.retention.ms=10", 10, -1},
		{tiered + "remote.log.copy.disable=true", "log.local.retention.ms=10", 604800000, -1},
		{"local.retention.ms=5 local.retention.bytes=6", "", 604800000, -1},
	} {
		v, err := Defaults(nil).Values(Set{Topic: pairs(c.topic), Cluster: pairs(c.cluster)})
		if err != nil || v.LocalRetentionMs != c.ms || v.LocalRetentionBytes != c.bytes {
			t.Errorf("%+v: got %d ms, %d bytes, %v", c, v.LocalRetentionMs, v.LocalRetentionBytes, err)
		}
	}
}

func TestDefaultPolicyNeverCompactsATieredTopic(t *testing.T) {
	compact := pairs("log.cleanup.policy=compact")
	for _, set := range []Set{{Topic: pairs(tiered), Cluster: compact}, {Topic: pairs(tiered), Broker: compact}} {
		if v, err := Defaults(nil).Values(set); err != nil || v.Compact || !v.Delete || !v.RemoteStorage {
			t.Errorf("got %+v, %v", v, err)
		}
	}
}
