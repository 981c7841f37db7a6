package forecast

import (
	"math/rand/v2"
	"strconv"

	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/quorum/inmemory"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func newController(image *metadata.Image, defaultMinISR int32) (*inmemory.Controller, error) {
	return inmemory.Activate(image, controller.Config{
		Random:          rand.NewPCG(1, 1), //nolint:gosec // a plan must be repeatable
		BalanceInterval: -1,
		Transactions:    true,
		TopicDefaults:   minISRDefaults(defaultMinISR),
	})
}

func minISRDefaults(minISR int32) topicconfig.Defaults {
	return topicconfig.Defaults{topicconfig.MinInsyncReplicas: strconv.Itoa(int(minISR))}
}
