// Command demo runs the whole product on this machine, from an API server to a Kafka client, breaks it in the ways
// that a replicated log must survive, and narrates what the Partition's status says meanwhile. It exits non-zero
// when any step is not seen in time.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/workload"
)

func main() {
	var o options
	flag.StringVar(&o.bin, "bin", "bin", "directory with highwater, highwater-node and highwater-operator")
	flag.StringVar(&o.samples, "samples", "config/samples", "manifests to apply")
	flag.StringVar(&o.addressMode, "address-mode", "", "own or shared; see highwater dev up --help")
	flag.StringVar(&o.events, "events", "events.json", "where to leave the events")
	flag.Parse()
	program.Main("demo", func(ctx context.Context) error {
		return program.InTempDir("demo", func(dir string) error { return run(ctx, o, dir) })
	})
}

type options struct {
	bin, samples, addressMode, events string
}

// demo is one run.
type demo struct {
	options
	*devcluster.Cluster
	seeds []string
	// login has the TLS settings and the credentials of the admin User.
	login    []kgo.Opt
	producer *workload.Producer
	// consumed is what the group has read, and stored what the partition holds in the end.
	consumed, stored []*kgo.Record
}

const (
	replicaSet = "logs"
	partition  = "orders"
)

func run(ctx context.Context, o options, dir string) error {
	bin, err := filepath.Abs(o.bin)
	if err != nil {
		return err
	}
	d := &demo{options: o}
	program.Logf("starting a local cluster: etcd, kube-apiserver, the operator (state in %s)", dir)
	d.Cluster, err = devcluster.Start(ctx, devcluster.Options{
		Bin: bin, Dir: filepath.Join(dir, "cluster"), AddressMode: o.addressMode, Out: os.Stdout,
	})
	if err != nil {
		return err
	}
	defer func() {
		program.Logf("stopping the local cluster")
		d.Stop()
	}()
	for _, step := range []func(context.Context) error{
		d.apply, d.cutFollower, d.pauseDataNodes, d.startGroup, d.killLeader, d.pauseVoters, d.showLag,
		d.installSnapshot, d.reassign, d.readBack, d.resumeGroup, d.abortTransaction,
	} {
		if err := step(ctx); err != nil {
			return errors.Join(err, d.show(ctx))
		}
	}
	if err := d.show(ctx); err != nil {
		return err
	}
	if err := d.checkEvents(ctx); err != nil {
		return err
	}
	program.Logf("demo complete; the events are in %s", d.events)
	return nil
}

// client returns the options of a Kafka client that logs in, followed by more.
func (d *demo) client(more ...kgo.Opt) []kgo.Opt {
	return slices.Concat([]kgo.Opt{kgo.SeedBrokers(d.seeds...)}, d.login, more)
}

// wait says what it waits for, waits, and says how long that took and what was seen.
func (d *demo) wait(ctx context.Context, within time.Duration, what string, check func(context.Context) (string, error)) error {
	began := time.Now()
	var seen string
	err := d.Eventually(ctx, within, func(ctx context.Context) (err error) {
		seen, err = check(ctx)
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	program.Logf("  %s after %.1f s: %s", what, time.Since(began).Seconds(), seen)
	return nil
}

// show prints what an operator on call would look at first.
func (d *demo) show(ctx context.Context) error {
	fmt.Println()
	for _, args := range [][]string{
		{"get", "hwp,hwrs"},
		{"get", "events.events.k8s.io", "--sort-by=.eventTime", "--field-selector=reportingController!=kubelet",
			"-o", "custom-columns=TYPE:.type,REASON:.reason,KIND:.regarding.kind,NAME:.regarding.name,NOTE:.note"},
	} {
		fmt.Println("$ kubectl", args[0], args[1])
		out, err := d.Kubectl(ctx, args...)
		if err != nil {
			return err
		}
		fmt.Println(string(out))
	}
	return nil
}
