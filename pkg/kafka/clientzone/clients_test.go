package clientzone

import (
	"strings"
	"testing"
)

func TestOnlyKnownReleasesAreRedirected(t *testing.T) {
	for software, want := range map[string]bool{
		"apache-kafka-java 4.1.2": true, "apache-kafka-java 7.6.0-ccs": true, "apache-kafka-java 3.3.1": false,
		"kgo v1.22.4": true, "kgo v1.100.0": true, "kgo v1.22.3": false, "kgo unknown": false,
		"sarama v1.62.0": true, "sarama dev": false,
		"librdkafka 2.16.0": true, "librdkafka 2.0.2": false,
		"confluent-kafka-python 2.16.2-rdkafka-2.16.2": true, "confluent-kafka-python 2.16.2-rdkafka-2.0.2": false,
		"apache-kafka-java 6.2.0-ccs": false, "apache-kafka-java 7.3.1-ce": false, "confluent-kafka-go 2.16.0": true,
		"confluent-kafka-javascript 1.9.0-librdkafka-2.16.0": true, "confluent-kafka-dotnet 2.3.0": false,
		"another 9.9.9": false, " ": false,
	} {
		if name, version, _ := strings.Cut(software, " "); LeavesCrashedFollower(name, version) != want {
			t.Errorf("%q is redirected: %t", software, !want)
		}
	}
}
