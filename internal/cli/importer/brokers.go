package importer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
)

// Limits of the durations in the ReplicaSet's spec.transactions.
const (
	minTransactionLimit = time.Second
	maxTransactionLimit = 596 * time.Hour
)

// transactionLimits are the broker configs that have a field in spec.transactions. The defaults are Kafka's too.
var transactionLimits = []struct {
	config, field string
	byDefault     time.Duration
}{
	{brokerconfig.TransactionMaxTimeout, "maxTimeout", brokerconfig.DefaultTransactionMaxTimeout},
	{brokerconfig.TransactionalIDExpiration, "idExpiration", brokerconfig.DefaultTransactionalIDExpiration},
}

// clientSettings has Highwater's defaults for the other broker configs that clients depend on and no Topic can set.
var clientSettings = map[string]string{
	"auto.create.topics.enable": "false", "num.partitions": "1", "offsets.retention.minutes": "10080",
	"producer.id.expiration.ms": "86400000", "group.min.session.timeout.ms": "6000",
	"group.max.session.timeout.ms": "1800000", "group.consumer.session.timeout.ms": "45000",
}

// reportBrokerSettings names the values that the ReplicaSet needs in order to match the brokers' configs.
func reportBrokerSettings(subject string, brokers map[string]string, r *report) {
	for _, name := range slices.Sorted(maps.Keys(clientSettings)) {
		if value := brokers[name]; value != "" && !strings.EqualFold(value, clientSettings[name]) {
			r.add(warning, subject, "the source brokers have %s=%.64s, and Highwater defaults to %s; "+
				"set it in the ReplicaSet's spec.config", name, value, clientSettings[name])
		}
	}
	for _, limit := range transactionLimits {
		text, set := brokers[limit.config]
		millis, valid := number(text)
		switch {
		case !set || millis == limit.byDefault.Milliseconds():
		case !valid || millis < 1:
			r.add(warning, subject, "%s is %.64q; expected a positive number of milliseconds, so set the ReplicaSet's spec.transactions.%s yourself", limit.config, text, limit.field)
		default:
			nearest := time.Duration(min(max(millis, minTransactionLimit.Milliseconds()), maxTransactionLimit.Milliseconds())) * time.Millisecond
			r.add(warning, subject, "the source brokers have %s=%d; set the ReplicaSet's spec.transactions.%s to %s", limit.config, millis, limit.field, formatDuration(nearest))
		}
	}
}

// brokerSettingsFromKafka reports the settings of a running cluster.
func brokerSettingsFromKafka(ctx context.Context, admin *kadm.Client, r *report) {
	configs, err := firstBrokerConfigs(ctx, admin)
	if err != nil {
		r.add(note, "cluster", "the brokers' settings were not compared, because reading a broker's configs failed: %v", err)
	}
	reportBrokerSettings("cluster", configs, r)
}

func firstBrokerConfigs(ctx context.Context, admin *kadm.Client) (map[string]string, error) {
	brokers, err := admin.ListBrokers(ctx)
	if err != nil {
		return nil, err
	}
	if len(brokers) == 0 {
		return nil, errors.New("no broker is available")
	}
	described, err := admin.DescribeBrokerConfigs(ctx, brokers.NodeIDs()[0])
	configs := map[string]string{}
	for _, broker := range described {
		err = errors.Join(err, broker.Err)
		for _, config := range broker.Configs {
			configs[config.Key] = config.MaybeValue()
		}
	}
	return configs, err
}
