package replicas

import (
	"testing"

	"github.com/highwater-io/highwater/internal/node/nodetest"
)

func TestMain(m *testing.M) { nodetest.Main(m) }
