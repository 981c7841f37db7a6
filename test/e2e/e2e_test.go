package e2e

import (
	"os"
	"testing"

	_ "github.com/highwater-io/highwater/test/e2e/cli"
	_ "github.com/highwater-io/highwater/test/e2e/copies"
	_ "github.com/highwater-io/highwater/test/e2e/daily"
	_ "github.com/highwater-io/highwater/test/e2e/helm"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	_ "github.com/highwater-io/highwater/test/e2e/operations"
	_ "github.com/highwater-io/highwater/test/e2e/quorum"
	_ "github.com/highwater-io/highwater/test/e2e/replication"
	_ "github.com/highwater-io/highwater/test/e2e/security"
	_ "github.com/highwater-io/highwater/test/e2e/status"
)

func TestMain(m *testing.M) { os.Exit(fw.ExitCode(m.Run())) }

func TestE2E(t *testing.T) { fw.Run(t) }
