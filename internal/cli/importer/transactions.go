package importer

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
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

// reportTransactionLimits names the values that the ReplicaSet needs in order to match the brokers' configs.
func reportTransactionLimits(subject string, brokers map[string]string, r *report) {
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

// transactionLimitsFromKafka reports the limits of a running cluster.
func transactionLimitsFromKafka(ctx context.Context, admin *kadm.Client, r *report) {
	configs, err := firstBrokerConfigs(ctx, admin)
	if err != nil {
		r.add(note, "cluster", "the limits on transactions were not compared, because reading a broker's configs failed: %v", err)
	}
	reportTransactionLimits("cluster", configs, r)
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
