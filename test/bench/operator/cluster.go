package operator

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/setup"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/localkube/kubelet"
	"github.com/highwater-io/highwater/internal/procs"
)

// patience bounds every wait.
const patience = 15 * time.Minute

// bench is one local cluster and what has been observed on it.
type bench struct {
	*localkube.Cluster
	client client.Client
	bare   bareClient
	audit  auditLog
	began  time.Time

	operatorSpec   localkube.ChildSpec
	operatorEnv    []string
	operator       *localkube.Child
	metricsAddress string
	ports          procs.Reservation

	// partitionsPerTopic is for the cluster without Partition objects.
	partitionsPerTopic int32

	// watched are the kinds that statuses records besides Partitions and ReplicaSets.
	watched  []client.Object
	statuses *statuses
	metadata *metadataLog
	results  results
}

// measure runs phases on a new cluster. After a failure, the cluster's directory is kept for its logs. With simulated,
// the brokers are simulated and Topics are watched.
func measure(ctx context.Context, bin string, simulated bool, phases func(context.Context, *bench) error) (err error) {
	if bin, err = filepath.Abs(bin); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "benchoperator-")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("%w (the logs are in %s)", err, dir)
		} else {
			err = os.RemoveAll(dir)
		}
	}()
	b := &bench{audit: auditLog{path: filepath.Join(dir, "audit.log")}, began: time.Now()}
	image := bin
	if simulated {
		b.operatorEnv = []string{"GOMEMLIMIT=192MiB"} // what the operator derives from the chart's limit of 256Mi
		b.watched = []client.Object{&hwv1alpha1.Topic{}}
		if image, err = writeSimulatedImage(dir, bin); err != nil {
			return err
		}
	}
	b.Cluster, err = localkube.Start(ctx, localkube.Options{
		Dir: dir, AuditLog: b.audit.path, DirectPeers: true, Images: kubelet.Images{kubelet.AnyImage: {Dir: image}},
		// A container restarts immediately after its first crash. After its second, it stays down until its pod is deleted.
		Backoff: kubelet.Backoff{Initial: time.Hour, Max: time.Hour},
	})
	if err != nil {
		return err
	}
	defer b.ports.Release()
	defer b.Stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := b.install(ctx, bin); err != nil {
		return err
	}
	return phases(ctx, b)
}

// install starts the operator with the arguments and permissions of the shipped Deployment.
func (b *bench) install(ctx context.Context, bin string) error {
	scheme, err := setup.Scheme()
	if err != nil {
		return err
	}
	config := b.Config()
	config.QPS = -1
	if b.client, err = client.New(config, client.Options{Scheme: scheme}); err != nil {
		return err
	}
	port, err := b.ports.TakeAny(b.Host())
	if err != nil {
		return err
	}
	b.metricsAddress = net.JoinHostPort(b.Host(), strconv.Itoa(port))
	b.operatorSpec, err = localkube.Install(ctx, b.Cluster, localkube.InstallOptions{BinDir: bin, OperatorArgs: []string{"--metrics-bind-address=" + b.metricsAddress}})
	if err != nil {
		return err
	}
	b.operatorSpec.Env = append(b.operatorSpec.Env, b.operatorEnv...)
	if b.bare, err = b.newBareClient(ctx); err != nil {
		return err
	}
	if b.statuses, err = watchStatuses(ctx, config, scheme, b.watched...); err != nil {
		return err
	}
	return b.startOperator(ctx)
}

func (b *bench) startOperator(ctx context.Context) (err error) {
	b.operator, err = b.StartChild(ctx, b.operatorSpec)
	return err
}

// stopOperator records the process's peak memory first.
func (b *bench) stopOperator() error {
	peak, err := procs.PeakRSS(b.operator.Pid())
	b.results.peakMB = max(b.results.peakMB, float64(peak)/1e6)
	b.operator.Stop()
	b.logf("stopped the operator; its peak RSS was %d MB", peak/1e6)
	return err
}

func (b *bench) kill(set string, broker int) error {
	_, err := localkube.Signal(b.Dir(), fmt.Sprintf("%s/%s", set, podName(set, broker)), localkube.Kill)
	return err
}

func (b *bench) logf(format string, args ...any) {
	fmt.Printf("%5.0f s  %s\n", time.Since(b.began).Seconds(), fmt.Sprintf(format, args...))
}

// await polls until done. It only decides when to continue: times come from the watches and the metadata log.
func await(ctx context.Context, what string, done func() bool) error {
	err := wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, patience, true, func(context.Context) (bool, error) { return done(), nil })
	if err != nil {
		return fmt.Errorf("wait for %s: %w", what, errors.Join(err, context.Cause(ctx)))
	}
	return nil
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
