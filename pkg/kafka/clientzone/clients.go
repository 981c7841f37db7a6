package clientzone

import (
	"fmt"
	"slices"
	"strings"
)

// FirstFetchVersion is the first version of Fetch with PreferredReadReplica.
const FirstFetchVersion = 11

// The client ids of Highwater's own consumers. Earlier releases have the same.
const (
	PluginClientID       = "kubectl-highwater"
	MirrorClientIDPrefix = "highwater-mirror-"
)

// LeaderOnly reports whether a client must never be redirected. A Mirror and the plugin infer from a leader's response
// which offsets have no records, and can be of an earlier release than the broker.
func LeaderOnly(clientID string) bool {
	return clientID == PluginClientID || strings.HasPrefix(clientID, MirrorClientIDPrefix)
}

// firstSafeVersion has, by software name, the release from which a library is known to leave a follower that has crashed.
// KafkaJS 2.2.4 and librdkafka 2.0.2 wait for it for 5 minutes, and franz-go 1.22.3 for 30.
var firstSafeVersion = map[string][]int{
	"apache-kafka-java": {3, 4, 0}, // KAFKA-14379
	"kgo":               {1, 22, 4},
	"librdkafka":        {2, 16, 0},
	"sarama":            {1, 61, 1},
	// These bindings report librdkafka's version.
	"confluent-kafka-dotnet": {2, 16, 0},
	"confluent-kafka-go":     {2, 16, 0},
}

// firstSafePlatform is the Confluent Platform of Kafka 3.4. Its Java clients report that number, with a suffix.
var firstSafePlatform = []int{7, 4, 0}

// LeavesCrashedFollower reports whether it is safe to redirect the software that a client has reported (KIP-511). No
// broker can call a consumer back from a follower that no longer responds.
func LeavesCrashedFollower(software, version string) bool {
	if _, core, isBinding := strings.Cut(version, "rdkafka-"); isBinding {
		software, version = "librdkafka", core
	}
	first, known := firstSafeVersion[software]
	if strings.HasSuffix(version, "-ccs") || strings.HasSuffix(version, "-ce") {
		first = firstSafePlatform
	}
	parts := make([]int, 3)
	_, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d.%d", &parts[0], &parts[1], &parts[2])
	return known && err == nil && slices.Compare(parts, first) >= 0
}
