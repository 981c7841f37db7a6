package replicas_test

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/kafkaapi"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas"
)

func init() {
	replicas.AttachAPI = func(d *nodetest.Driver, m *replicas.Manager, o replicas.Options, registry prometheus.Registerer) {
		broker := kafkaapi.NewBroker(kafkaapi.BrokerOptions{
			Config: o.Config, Logger: o.Logger, Clock: o.Clock, Memory: o.Memory, Metrics: kafkaapi.NewMetrics(registry),
			Replicas: m, Followers: m, Unreachable: kafkaapi.NewUnreachableLeaders(o.Config.Timing), Epoch: o.Session.Epoch,
			ReachesQuorum: func() bool { return true },
			Controller:    ctrlclient.New(nil, 0), // It knows no controller.
		})
		router, err := kafkaapi.NewRouter(kafkaapi.Backends{Broker: broker})
		if err != nil {
			d.T.Fatal(err)
		}
		d.API, d.Subscribers = router, append(d.Subscribers, broker.MetadataChanged, m.MetadataChanged)
	}
}
