package topicconfig

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
)

func TestTableIsSortedWholeAndItsDefaultsAreValid(t *testing.T) {
	if !slices.IsSortedFunc(table, func(a, b Key) int { return strings.Compare(a.Name, b.Name) }) {
		t.Error("Lookup needs the table in the order of the names")
	}
	for _, k := range table {
		if err := Validate(k.Name, k.Default); err != nil {
			t.Errorf("the default: %v", err)
		}
		if k.Doc == "" {
			t.Errorf("%s lacks documentation", k.Name)
		}
	}
}

func TestOnlyATopicItselfCanAcceptDeadLetters(t *testing.T) {
	enabled := func(name string) (string, bool) { return "TRUE", name == DeadLetterQueueEnable }
	if v, err := (Defaults{}).Values(Set{Topic: enabled}); err != nil || !v.DeadLetterQueue {
		t.Errorf("set on the topic: %t, %v", v.DeadLetterQueue, err)
	}
	if v, err := (Defaults{}).Values(Set{Cluster: enabled, Broker: enabled}); err != nil || v.DeadLetterQueue {
		t.Errorf("set on the brokers: %t, %v", v.DeadLetterQueue, err)
	}
}

func TestValidate(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{MinInsyncReplicas, "2", ""},
		{MinInsyncReplicas, " 2 ", ""},
		{MinInsyncReplicas, "0", "must be at least 1"},
		{MinInsyncReplicas, "2147483648", "must be at most 2147483647"},
		{MinInsyncReplicas, "two", "not a whole number"},
		{MinInsyncReplicas, "", "not a whole number"},
		{RetentionMs, "-1", ""},
		{RetentionMs, "-2", "must be at least -1"},
		{RetentionMs, "9223372036854775808", "not a whole number"},
		{RetentionBytes, "9223372036854775807", ""},
		{FlushMessages, "1", ""},
		{FlushMessages, "0", "must be at least 1"},
		{FlushMs, "0", ""},
		{FlushMs, "-1", "must be at least 0"},
		{SegmentBytes, "1048576", ""},
		{SegmentBytes, "1048575", "must be at least 1048576"},
		{SegmentMs, "1", ""},
		{SegmentMs, "0", "must be at least 1"},
		{SegmentJitterMs, "-1", "must be at least 0"},
		{SegmentIndexBytes, "4", ""},
		{SegmentIndexBytes, "3", "must be at least 4"},
		{IndexIntervalBytes, "0", ""},
		{IndexIntervalBytes, "-1", "must be at least 0"},
		{MaxMessageBytes, "0", ""},
		{MaxDecompressedMessageBytes, "0", "must be at least 1"},
		{MaxDecompressedMessageBytes, "2147483647", ""},
		{RemoteCopyLagMs, "-1", ""},
		{RemoteCopyLagBytes, "-2", "must be at least -1"},
		{DeadLetterQueueEnable, "yes", "expected true or false"},
		{MinInsyncReplicas, "0", "must be at least 1"},
		{UncleanLeaderElectionEnable, "TRUE", ""},
		{UncleanLeaderElectionEnable, "yes", "expected true or false"},
		{CleanupPolicy, "delete", ""},
		{CleanupPolicy, "compact", ""},
		{CleanupPolicy, "compact, delete", ""},
		{CleanupPolicy, "delete,compress", "must be one or more of: delete, compact"},
		{CleanupPolicy, "delete,delete", "twice"},
		{CleanupPolicy, "", "must be one or more of: delete, compact"},
		{DeleteRetentionMs, "0", ""},
		{DeleteRetentionMs, "-1", "must be at least 0"},
		{MinCleanableDirtyRatio, "0.75", ""},
		{MinCleanableDirtyRatio, "1", ""},
		{MinCleanableDirtyRatio, "0", ""},
		{MinCleanableDirtyRatio, "1.01", "must be between 0 and 1"},
		{MinCleanableDirtyRatio, "-0.1", "must be between 0 and 1"},
		{MinCleanableDirtyRatio, "NaN", "must be between 0 and 1"},
		{MinCleanableDirtyRatio, "half", "not a number"},
		{MinCompactionLagMs, "-1", "must be at least 0"},
		{MaxCompactionLagMs, "0", "must be at least 1"},
		{CompressionType, " gzip ", ""},
		{CompressionType, "none", "must be one of: uncompressed, zstd, lz4, snappy, gzip, producer"},
		{CompressionType, "GZIP", "must be one of"},
		{CompressionGzipLevel, "9", ""},
		{CompressionGzipLevel, "0", "between 1 and 9, or -1"},
		{CompressionGzipLevel, "10", "must be at most 9"},
		{CompressionLZ4Level, "17", ""},
		{CompressionLZ4Level, "0", "must be at least 1"},
		{CompressionZstdLevel, "-131072", ""},
		{CompressionZstdLevel, "23", "must be at most 22"},
		{FileDeleteDelayMs, "0", ""},
		{FileDeleteDelayMs, "soon", "not a whole number"},
		{FileDeleteDelayMs, "60001", ""},
		{LocalRetentionMs, "1000", ""},
		{LocalRetentionBytes, "-3", "must be at least -2"},
		{Preallocate, "True", ""},
		{RemoteLogCopyDisable, "true", ""},
		{"remote.copy.disable", "false", "unknown topic config name"},
		{LeaderThrottledReplicas, "0:1, 1:2", ""},
		{FollowerThrottledReplicas, "0:1,*", "follower.replication.throttled.replicas: must be * or a list"},
		{MessageTimestampType, "LogAppendTime", ""},
		{MessageTimestampType, "logappendtime", "must be one of: CreateTime, LogAppendTime"},
		{MessageTimestampAfterMaxMs, "-1", "must be at least 0"},
		{MessageTimestampBeforeMaxMs, "1000", ""},
		{RemoteStorageEnable, "true", ""},
		{"retention.milliseconds", "1", "unknown topic config name"},
		{"", "", "unknown topic config name"},
	} {
		err := Validate(c.name, c.value)
		switch {
		case c.want == "" && err != nil:
			t.Errorf("%s=%q: %v", c.name, c.value, err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s=%q: got %v, want an error with %q", c.name, c.value, err, c.want)
		}
	}
}

func TestConfigsAreCheckedTogether(t *testing.T) {
	node := Defaults{MaxCompactionLagMs: "100"}
	for value, want := range map[string]string{"100": "", "101": "min.compaction.lag.ms (101) must not exceed max.compaction.lag.ms (100)"} {
		err := node.ValidateTogether(Set{Topic: func(name string) (string, bool) { return value, name == MinCompactionLagMs }})
		if want == "" && err != nil || want != "" && (err == nil || err.Error() != want) {
			t.Errorf("%s: %v", value, err)
		}
	}
	if err := (Defaults{MaxCompactionLagMs: "100", MinCompactionLagMs: "101"}).Validate(); err == nil {
		t.Error("defaults that do not fit each other were taken")
	}
}

func TestRefusingALongValueDoesNotRepeatItWhole(t *testing.T) {
	if err := Validate(RetentionMs, strings.Repeat("9", 1<<20)); err == nil || len(err.Error()) > 300 {
		t.Errorf("got %d bytes of error", len(err.Error()))
	}
}

func TestValuesPreferTheTopicThenTheNodeThenKafka(t *testing.T) {
	node := Defaults{MinInsyncReplicas: "2", RetentionMs: "1000"}
	topic := map[string]string{RetentionMs: "-1", UncleanLeaderElectionEnable: "true"}
	got, err := node.Values(Set{Topic: func(name string) (string, bool) { v, ok := topic[name]; return v, ok }})
	want := Values{
		Delete: true, DeleteRetentionMs: 86_400_000, MaxCompactionLagMs: math.MaxInt64, MinCleanableRatio: 0.5,
		FlushMessages: math.MaxInt64, FlushMs: math.MaxInt64,
		IndexIntervalBytes: 4096, MaxMessageBytes: 1048588, MinInsyncReplicas: 2,
		RetentionBytes: -1, RetentionMs: -1, LocalRetentionMs: -1, LocalRetentionBytes: -1, SegmentBytes: 1 << 30, SegmentIndexBytes: 10 << 20, SegmentMs: 604800000, UncleanLeaderElection: true, TimestampAfterMaxMs: 3_600_000,
		TimestampBeforeMaxMs: math.MaxInt64, MaxDecompressedMessageBytes: 2147483639,
	}
	if err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestAValueThatAnotherProgramWroteWronglyCountsAsNotSet(t *testing.T) {
	node := Defaults{MinInsyncReplicas: "2"}
	got, err := node.Values(Set{Topic: func(name string) (string, bool) { return "compact", true }})
	if err == nil {
		t.Error("nothing was reported")
	}
	if got.MinInsyncReplicas != 2 || got.RetentionMs != 604800000 || got.UncleanLeaderElection {
		t.Errorf("got %+v", got)
	}
}

func TestDefaultsAreCheckedAsTopicConfigsAre(t *testing.T) {
	if err := (Defaults{MinInsyncReplicas: "0"}).Validate(); err == nil || !strings.Contains(err.Error(), MinInsyncReplicas) {
		t.Errorf("got %v", err)
	}
	if err := (Defaults{MinInsyncReplicas: "3", RetentionMs: "5"}).Validate(); err != nil {
		t.Error(err)
	}
}

func TestDescribeNamesSourceAndSynonyms(t *testing.T) {
	node := Defaults{MinInsyncReplicas: "2"}
	topic := Set{Topic: func(name string) (string, bool) { return "3", name == MinInsyncReplicas }}
	all := node.Describe(topic, nil, false, false)
	if len(all) != len(table)-1 || all[0].ConfigSynonyms != nil || all[0].Documentation != nil {
		t.Fatalf("got %d configs, first %+v", len(all), all[0])
	}
	some := node.Describe(topic, []string{MinInsyncReplicas, "no.such.key"}, true, true)
	if len(some) != 1 {
		t.Fatalf("got %d configs", len(some))
	}
	c := some[0]
	if *c.Value != "3" || c.Source != kmsg.ConfigSourceDynamicTopicConfig || c.IsDefault || c.Documentation == nil || c.ConfigType != kmsg.ConfigTypeInt {
		t.Errorf("got %+v", c)
	}
	var got []string
	for _, s := range c.ConfigSynonyms {
		got = append(got, s.Name+"="+*s.Value+" "+s.Source.String())
	}
	want := []string{"min.insync.replicas=3 DYNAMIC_TOPIC_CONFIG", "min.insync.replicas=2 STATIC_BROKER_CONFIG", "min.insync.replicas=1 DEFAULT_CONFIG"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBrokerAndClusterDefaultsAreLookedUpBySynonym(t *testing.T) {
	get := func(name, value string) Get { return func(asked string) (string, bool) { return value, asked == name } }
	node := Defaults{RetentionMs: "4"}
	set := Set{Topic: get(RetentionMs, "1"), Broker: get("log.retention.ms", "2"), Cluster: get("log.retention.ms", "3")}
	var got []string
	for _, s := range node.Describe(set, []string{RetentionMs}, true, false)[0].ConfigSynonyms {
		got = append(got, s.Name+"="+*s.Value+" "+s.Source.String())
	}
	if want := []string{
		"retention.ms=1 DYNAMIC_TOPIC_CONFIG", "log.retention.ms=2 DYNAMIC_BROKER_CONFIG", "log.retention.ms=3 DYNAMIC_DEFAULT_BROKER_CONFIG",
		"log.retention.ms=4 STATIC_BROKER_CONFIG", "log.retention.ms=604800000 DEFAULT_CONFIG",
	}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	set.Topic, set.Broker = nil, get("log.retention.ms", "invalid")
	if values, err := node.Values(set); values.RetentionMs != 3 || err == nil {
		t.Errorf("with an invalid broker value: got %d, %v", values.RetentionMs, err)
	}
}

func TestTheClusterSetsTheMinISR(t *testing.T) {
	node := Defaults{MinInsyncReplicas: "1", RetentionMs: "1000"}
	cluster := func(name string) (string, bool) {
		v, ok := map[string]string{MinInsyncReplicas: "2", RetentionMs: "5"}[name]
		return v, ok
	}
	got, err := node.Values(Set{Cluster: cluster})
	if err != nil || got.MinInsyncReplicas != 2 || got.RetentionMs != 1000 {
		t.Errorf("got min ISR %d, retention %d, %v", got.MinInsyncReplicas, got.RetentionMs, err)
	}
	c := node.Describe(Set{Cluster: cluster}, []string{MinInsyncReplicas}, true, false)[0]
	if *c.Value != "2" || c.Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig || len(c.ConfigSynonyms) != 3 || c.IsDefault {
		t.Errorf("got %+v", c)
	}
	text := func(v string) Get { return func(string) (string, bool) { return v, true } }
	for _, c := range []struct {
		set  Set
		want int
	}{
		{Set{}, 1},
		{Set{Cluster: text("2")}, 2},
		{Set{Cluster: text("2"), Topic: text("3")}, 3},
		{Set{Cluster: text("2"), Topic: text("many")}, 2}, // as if the topic did not set it
		{Set{Cluster: text("0")}, 1},
	} {
		if got := node.MinISR(c.set); got != c.want {
			t.Errorf("got %d, want %d", got, c.want)
		}
	}
}

func TestTheConfigThatKafkaLacksIsDescribedOnlyWhereItIsSet(t *testing.T) {
	for want, configs := range []map[string]string{nil, {RelayEnable: "false"}} {
		if got := Defaults(nil).Describe(Set{Topic: From(configs)}, []string{RelayEnable}, false, false); len(got) != want {
			t.Errorf("%v is described as %+v", configs, got)
		}
	}
}

func TestCreatedAnswersEveryKey(t *testing.T) {
	got := Defaults(nil).Created(Set{})
	if len(got) != len(table)-1 || got[0].Name != CleanupPolicy || *got[0].Value != "delete" || got[0].Source != int8(kmsg.ConfigSourceDefaultConfig) {
		t.Errorf("got %+v", got)
	}
}

func TestCompressionUsesTheLevelOfItsCodec(t *testing.T) {
	for value, want := range map[string]batch.Target{
		"producer":     {},
		"uncompressed": {Enabled: true, Codec: batch.None},
		" gzip":        {Enabled: true, Codec: batch.Gzip, Level: 4},
		"snappy":       {Enabled: true, Codec: batch.Snappy},
		"lz4":          {Enabled: true, Codec: batch.LZ4, Level: 9},
		"zstd":         {Enabled: true, Codec: batch.Zstd, Level: -5},
	} {
		got, err := Defaults{CompressionType: value, CompressionGzipLevel: "4", CompressionZstdLevel: "-5"}.Values(Set{})
		if err != nil || got.Compression != want {
			t.Errorf("%q: got %+v, %v; want %+v", value, got.Compression, err, want)
		}
	}
}

func TestAKeyWithoutABrokerDefaultHasNoDefaultSynonym(t *testing.T) {
	for _, got := range Defaults(nil).Describe(Set{}, []string{LeaderThrottledReplicas, RetentionMs, SegmentMs}, true, false) {
		if len(got.ConfigSynonyms) != 0 {
			t.Errorf("got %+v", got)
		}
	}
}

func TestValuesAreDescribedAsKafkaPrintsThem(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{CleanupPolicy, "compact, delete", "compact,delete"},
		{MinCleanableDirtyRatio, ".25", "0.25"},
		{MinCleanableDirtyRatio, "1", "1.0"},
		{SegmentMs, " 0600000", "600000"},
		{SegmentMs, "soon", "soon"},
		{Preallocate, "FALSE", "false"},
		{CompressionType, " lz4", "lz4"},
	} {
		set := Set{Topic: func(name string) (string, bool) { return c.value, name == c.name }}
		if got := Defaults(nil).Describe(set, []string{c.name}, true, false)[0]; *got.Value != c.want || *got.ConfigSynonyms[0].Value != c.want {
			t.Errorf("%s=%q: got %q with the synonym %q, want %q", c.name, c.value, *got.Value, *got.ConfigSynonyms[0].Value, c.want)
		}
	}
}
