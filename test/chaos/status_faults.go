package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/test/chaos/oracle"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/internal/snapshottap"
)

// statusKinds are the situations in which a status is hardest to get right. Each occurs once, after the resources have
// been measured, because slow-update restarts the brokers and inflates the metadata.
var statusKinds = []kind{
	{name: "flapping", alone: true, play: (*player).flapping},
	{name: "slow-update", alone: true, announced: true, play: (*player).slowUpdate},
}

// flapping removes a broker from its ISRs until the operator delays their changes, and then waits for half that delay.
func (p *player) flapping() error {
	pod := p.node()
	for range 4 {
		if err := errors.Join(p.pauseOne(pod), p.whole(p.ctx, "with "+pod+" back"), p.hold()); err != nil {
			return err
		}
	}
	return p.Wait(p.ctx, 15*time.Second)
}

// slowUpdate is a rolling update of the brokers that finishes unaided, although its first pod waits for a Kubernetes
// node and then needs over 2 minutes to install a snapshot. The operator is paused while that broker shuts down, so it
// reads the shutdown and the fencing together.
func (p *player) slowUpdate() error {
	// The wait keeps an earlier fault from justifying another cause than the shutdown.
	if err := errors.Join(p.Wait(p.ctx, oracle.Linger), p.Cordon(p.ctx, true), p.signal(operator, pause)); err != nil {
		return err
	}
	return p.update(`{"resources":{"requests":{"cpu":"60m"}}}`, func() error {
		id := p.random.Int32N(dataNodes)
		pod := devcluster.SamplePod(id)
		if err := errors.Join(p.shutDown(id), p.signal(operator, resume), p.awaitUnscheduled(pod)); err != nil {
			return err
		}
		p.note("%s is unschedulable", pod)
		if err := errors.Join(p.outrunStoppedNodes(), p.Wait(p.ctx, 15*time.Second)); err != nil {
			return err
		}
		tap, err := snapshottap.New(p.ctx, p.Cluster, pod, p.voterPods)
		if err != nil {
			return err
		}
		p.tap.Store(tap)
		defer p.tap.Store(nil)
		return errors.Join(p.slowInstall(tap), tap.Close())
	})
}

// shutDown deletes a broker's pod and waits until the broker is fenced.
func (p *player) shutDown(id int32) error {
	const fetchWait = time.Second // The paused operator's last fetch returns before the shutdown.
	pod, err := p.Pod(p.ctx, devcluster.SamplePod(id))
	if err := errors.Join(err, p.Wait(p.ctx, fetchWait)); err != nil {
		return err
	}
	if err := p.Client.Delete(p.ctx, pod); err != nil {
		return err
	}
	return p.Eventually(p.ctx, 30*time.Second, func(context.Context) error {
		if broker, registered := p.audit.observer.Image().Broker(ident.NodeID(id)); registered && !broker.Fenced {
			return fmt.Errorf("%s has not shut down", pod.Name)
		}
		return nil
	})
}

// awaitUnscheduled waits for a pod's replacement. Until then, the fenced broker may still follow the metadata.
func (p *player) awaitUnscheduled(name string) error {
	return p.Eventually(p.ctx, time.Minute, func(ctx context.Context) error {
		pod, err := p.Pod(ctx, name)
		if err == nil && pod.Spec.NodeName != "" {
			err = fmt.Errorf("%s has not been replaced", name)
		}
		return err
	})
}

// The snapshot of slow-update takes 75 s to download.
const snapshotBytes, snapshotBytesPerSecond = 2_400_000, 32_000

// outrunStoppedNodes adds snapshotBytes of metadata, and waits until every voter has deleted the log before that.
func (p *player) outrunStoppedNodes() error {
	const valueBytes = 30_000 // A record's strings are limited to 32,767 bytes.
	value := new(fmt.Sprintf("%0*d", valueBytes, 1<<30))
	configs := map[string]*string{"retention.ms": value, "retention.bytes": value, "segment.ms": value, "flush.ms": value, "delete.retention.ms": value}
	end, _ := p.audit.observer.Image().Position()
	for i := range snapshotBytes / valueBytes / len(configs) {
		err := p.Eventually(p.ctx, time.Minute, func(ctx context.Context) error {
			_, err := kadm.NewClient(p.clients.admin).CreateTopic(ctx, 1, 3, configs, fmt.Sprint("ballast-", i))
			if errors.Is(err, kerr.TopicAlreadyExists) {
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return p.Eventually(p.ctx, 2*time.Minute, func(ctx context.Context) error {
		for _, voter := range p.voterPods {
			if start, err := p.Metric(ctx, voter, "highwater_metadata_log_start_offset"); err != nil || start <= float64(end) {
				return errors.Join(err, fmt.Errorf("the metadata log of %s still has offset %d", voter, end))
			}
		}
		return nil
	})
}

// slowInstall lets the pod start and throttles its download. It stops the download once, for longer than the status may
// take to report a stall, but not for the 2 minutes after which a person must act.
func (p *player) slowInstall(tap *snapshottap.Tap) error {
	pass := func(gate *snapshottap.Gate) error {
		return p.Eventually(p.ctx, 3*time.Minute, func(context.Context) error {
			seen, err := tap.Look()
			select {
			case <-gate.Reached:
				return err
			default:
				return fmt.Errorf("only %d bytes of the snapshot have passed", seen.Bytes)
			}
		})
	}
	tap.Slow(snapshotBytesPerSecond)
	stop := tap.Await(snapshotBytes/3, true)
	if err := errors.Join(p.Cordon(p.ctx, false), pass(stop)); err != nil {
		return err
	}
	p.note("the download stops")
	if err := p.Wait(p.ctx, withSlack(installStallDelay)+5*time.Second); err != nil {
		return err
	}
	p.note("the download continues")
	if err := pass(tap.AwaitWhole()); err != nil {
		return err
	}
	p.note("the download is complete")
	return p.Wait(p.ctx, withSlack(installDelay)+time.Second)
}
