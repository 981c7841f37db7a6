package e2e

import (
	"os"
	"testing"

	_ "github.com/highwater-io/highwater/test/e2e/cli"
	_ "github.com/highwater-io/highwater/test/e2e/disk"
	_ "github.com/highwater-io/highwater/test/e2e/helm"
	_ "github.com/highwater-io/highwater/test/e2e/idle"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	_ "github.com/highwater-io/highwater/test/e2e/kcat"
	_ "github.com/highwater-io/highwater/test/e2e/latency"
	_ "github.com/highwater-io/highwater/test/e2e/lifecycle"
	_ "github.com/highwater-io/highwater/test/e2e/mirror"
	_ "github.com/highwater-io/highwater/test/e2e/monitoring"
	_ "github.com/highwater-io/highwater/test/e2e/operations"
	_ "github.com/highwater-io/highwater/test/e2e/reassign"
	_ "github.com/highwater-io/highwater/test/e2e/replication"
	_ "github.com/highwater-io/highwater/test/e2e/security"
	_ "github.com/highwater-io/highwater/test/e2e/snapshot"
	_ "github.com/highwater-io/highwater/test/e2e/tiered"
	_ "github.com/highwater-io/highwater/test/e2e/topics"
	_ "github.com/highwater-io/highwater/test/e2e/voters"
)

func TestMain(m *testing.M) { os.Exit(fw.ExitCode(m.Run())) }

func TestE2E(t *testing.T) { fw.Run(t) }
