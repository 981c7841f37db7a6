package highwatertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/localkube/kubelet"
)

// Options configure a Cluster. The zero value is ready to use.
type Options struct {
	// BinDir contains highwater-node and highwater-operator. Defaults to $HIGHWATER_BIN. If both are empty, Start calls
	// Build.
	BinDir string
	// Dir receives volumes and logs, and is kept after Stop. It holds a Unix socket, so its absolute path is limited to
	// 90 bytes. Defaults to a temporary directory that Stop removes.
	Dir string
	// MaxRestartBackoff limits the delay before a repeatedly killed node restarts. Defaults to 1 s.
	MaxRestartBackoff time.Duration
	// AddressMode is "own" (one loopback address per pod) or "shared" (127.0.0.1 with mapped ports). Defaults to "own"
	// where the operating system supports it.
	AddressMode string
	// Log receives the messages of the scheduler, kubelet and garbage collector. Defaults to discarding them.
	Log logr.Logger
}

// Cluster is a running Highwater installation. All methods except Stop are safe for concurrent use.
type Cluster struct {
	local    *localkube.Cluster
	client   client.WithWatch
	buildDir string
}

// Start installs and runs Highwater on a started environment, which must have no Nodes. Call it once per environment.
// ctx limits only the startup; the cluster runs until Stop.
func Start(ctx context.Context, env *envtest.Environment, o Options) (_ *Cluster, err error) {
	c := &Cluster{}
	defer func() {
		if err != nil {
			c.Stop()
		}
	}()
	if c.client, err = connect(ctx, env); err != nil {
		return nil, err
	}
	bin, err := c.binaries(ctx, cmp.Or(o.BinDir, os.Getenv("HIGHWATER_BIN")))
	if err != nil {
		return nil, err
	}
	c.local, err = localkube.Start(ctx, localkube.Options{
		APIServer: env.Config, Assets: filepath.Dir(env.ControlPlane.KubectlPath), Dir: o.Dir, Log: o.Log,
		AddressMode: kubelet.AddressMode(o.AddressMode), Images: kubelet.Images{kubelet.AnyImage: {Dir: bin}},
		Backoff: kubelet.Backoff{Max: cmp.Or(o.MaxRestartBackoff, time.Second)},
	})
	if err != nil {
		return nil, fmt.Errorf("start the Nodes: %w", err)
	}
	operator, err := localkube.Install(ctx, c.local, localkube.InstallOptions{BinDir: bin})
	if err != nil {
		return nil, fmt.Errorf("install Highwater: %w", err)
	}
	if _, err := c.local.StartChild(ctx, operator); err != nil {
		return nil, fmt.Errorf("start the operator: %w", err)
	}
	return c, nil
}

// connect rejects environments in which a second scheduler and garbage collector could do harm.
func connect(ctx context.Context, env *envtest.Environment) (client.WithWatch, error) {
	if env == nil || env.Config == nil {
		return nil, errors.New("the envtest environment is not running; call its Start method first")
	}
	if env.ControlPlane.Etcd == nil || env.ControlPlane.Etcd.URL == nil {
		return nil, errors.New("the envtest environment uses an existing cluster; unset UseExistingCluster, or install Highwater there with Helm")
	}
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), hwv1alpha1.AddToScheme(scheme)); err != nil {
		return nil, err
	}
	admin, err := client.NewWithWatch(env.Config, client.Options{Scheme: scheme})
	if err != nil {
		return nil, fmt.Errorf("connect to the API server: %w", err)
	}
	var nodes corev1.NodeList
	if err := admin.List(ctx, &nodes, client.Limit(1)); err != nil {
		return nil, fmt.Errorf("list Nodes: %w", err)
	}
	if len(nodes.Items) > 0 {
		return nil, fmt.Errorf("the envtest environment already has Node %s; start Highwater once, on a new environment", nodes.Items[0].Name)
	}
	return admin, nil
}

// binaries returns the absolute path of the directory with the executables, and builds them if dir is empty.
func (c *Cluster) binaries(ctx context.Context, dir string) (_ string, err error) {
	if dir == "" {
		if c.buildDir, err = os.MkdirTemp("", "highwater-bin-"); err != nil {
			return "", err
		}
		return c.buildDir, Build(ctx, c.buildDir)
	}
	for _, name := range commands {
		if _, err := os.Stat(filepath.Join(dir, "highwater-"+name)); err != nil {
			return "", fmt.Errorf("%w; correct Options.BinDir or HIGHWATER_BIN, or unset both to build from source", err)
		}
	}
	return filepath.Abs(dir)
}

// Stop terminates the operator and all nodes. Call it before stopping the environment. It is idempotent.
func (c *Cluster) Stop() {
	if c.local != nil {
		c.local.Stop()
	}
	if c.buildDir != "" {
		_ = os.RemoveAll(c.buildDir) // a leftover temporary directory should not fail a test
	}
}

// Client returns an uncached administrator's client for the built-in and Highwater types.
func (c *Cluster) Client() client.WithWatch { return c.client }

// Kubeconfig returns the path of an administrator's kubeconfig.
func (c *Cluster) Kubeconfig() string { return c.local.Kubeconfig() }

// Dir returns the state directory. The operator logs to logs/operator.log, and nodes log under pods/.
func (c *Cluster) Dir() string { return c.local.Dir() }
