package brokerconfig

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// UnsupportedResource explains why the configs of a resource type other than topic, broker and group cannot be used.
func UnsupportedResource(kind kmsg.ConfigResourceType) string {
	switch kind {
	case kmsg.ConfigResourceTypeBrokerLogger:
		return "Broker loggers are not supported; set the log level with the node's --log-level flag."
	case kmsg.ConfigResourceTypeClientMetrics:
		return "Client metrics subscriptions are not supported; export metrics from the clients themselves."
	default:
		return fmt.Sprintf("Configs of resource type %d are not supported; use a topic, a broker or a group.", kind)
	}
}
