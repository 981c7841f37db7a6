package testenv

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/highwater-io/highwater/internal/localkube/assets"
	"github.com/highwater-io/highwater/internal/testkit/checkout"
	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// Run starts an API server, hands the connection of its administrator to use, runs the tests and stops the server.
// It is called from TestMain and returns the exit code.
func Run(m *testing.M, use func(*rest.Config)) int {
	stop, config, err := Start(context.Background())
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	use(config)
	code := m.Run()
	if err := stop(); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	return code
}

// Start starts an API server with the CRDs installed. The executables come from where assets.Dir finds them, which
// may build them first.
func Start(ctx context.Context) (stop func() error, config *rest.Config, err error) {
	binaries, err := assets.Dir(ctx, os.Stderr)
	if err != nil {
		return nil, nil, fmt.Errorf("find an API server for tests: %w", err)
	}
	environment := &envtest.Environment{
		BinaryAssetsDirectory:    binaries,
		CRDDirectoryPaths:        []string{filepath.Join(checkout.Root(), "config", "crd", "bases")},
		ErrorIfCRDPathMissing:    true,
		ControlPlaneStartTimeout: wait.Scaled(time.Minute),
		ControlPlaneStopTimeout:  wait.Scaled(time.Minute),
	}
	// Nothing collects the Services of finished tests, and the default range has 254 addresses.
	environment.ControlPlane.GetAPIServer().Configure().Set("service-cluster-ip-range", "10.0.0.0/16")
	// OpenShift enables this plugin, which requires further RBAC permissions.
	environment.ControlPlane.GetAPIServer().Configure().
		Set("enable-admission-plugins", "OwnerReferencesPermissionEnforcement")
	// Nothing here competes for the server, and classifying and queueing each request costs CPU time.
	environment.ControlPlane.GetAPIServer().Configure().Set("enable-priority-and-fairness", "false")
	// So does garbage collection. envtest cannot set the servers' environment; they inherit this one.
	if os.Getenv("GOGC") == "" && os.Setenv("GOGC", "200") == nil {
		defer os.Unsetenv("GOGC")
	}
	config, err = environment.Start()
	if err != nil {
		return nil, nil, fmt.Errorf("start an API server for tests: %w", err)
	}
	return environment.Stop, config, nil
}
