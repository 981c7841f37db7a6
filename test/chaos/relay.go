package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/relay"
)

//go:embed relay.yaml
var relayManifest string

const (
	// minRelayedRate, in bytes per second of the requested duration, is about 1/8 of what followers download without faults.
	minRelayedRate = 500_000
	// resumeWithin exceeds the time that a relay.Governor takes to return to a store that has recovered.
	resumeWithin = 45 * time.Second
	// sweptWithin covers relay.OrphanLifetime and the interval of an idle broker's sweeps.
	sweptWithin = 200 * time.Second
)

// relayRun is what -relay adds to the chaos test: the checked topics and a queue replicate through a store that fails.
type relayRun struct {
	*chaos
	store *store
	queue soakWorkload

	// load outlives the ballast.
	load, ballast *tasks
	traffic       relayTraffic
	switches      atomic.Int64
	// storeFailsAlone is set during failStoreAlone.
	storeFailsAlone atomic.Bool
}

// createCluster applies the manifests, which depend on the store's address and keys.
func (r *relayRun) createCluster(ctx context.Context) error {
	const secret = "store"
	config, path := r.store.server.Config, filepath.Join(filepath.Dir(r.Dir), "replicaset.yaml")
	values := map[string]string{
		"ENDPOINT": r.store.proxy.Endpoint(), "BUCKET": config.Bucket, "PREFIX": storePrefix, "SECRET": secret,
		"LAG_TIME": relay.MinLagTime.String(),
	}
	manifest := os.Expand(relayManifest, func(name string) string { return values[name] })
	if err := os.WriteFile(path, []byte(manifest), 0o644); err != nil {
		return err
	}
	if _, err := r.Kubectl(ctx, "create", "secret", "generic", secret, "--from-file", config.CredentialsDir); err != nil {
		return err
	}
	if _, err := r.Kubectl(ctx, "apply", "-f", path, "-f", filepath.Join(r.Samples, "partitions.yaml")); err != nil {
		return err
	}
	return r.WaitHealthy(ctx, 180*time.Second)
}

// start adds the queue and the ballast, and relays every checked topic.
func (r *relayRun) start(ctx context.Context) (err error) {
	if r.queue, err = newSoakQueue(ctx, &soak{chaos: r.chaos}); err != nil {
		return err
	}
	if err := r.Eventually(ctx, time.Minute, r.createBallast); err != nil {
		return fmt.Errorf("create topic %s: %w", ballastTopic, err)
	}
	for _, topic := range checkedTopics {
		if err := r.setRelay(ctx, topic, true); err != nil {
			return err
		}
	}
	r.load, r.ballast = newTasks(ctx), newTasks(ctx)
	r.load.run(r.queue.run)
	r.ballast.run(r.writeBallast)
	r.ballast.run(r.switchTopics)
	r.ballast.run(r.sampleObjects)
	for _, pod := range r.dataPods {
		r.ballast.run(func(ctx context.Context) { r.countBytes(ctx, pod) })
	}
	return nil
}

// awaitRelaying waits for about 8 s of undisturbed traffic, so that the next fault finds the relay in use.
func (r *relayRun) awaitRelaying(ctx context.Context) error {
	const want = 32_000_000
	before := r.traffic.bytes.Load()
	return r.Eventually(ctx, 2*resumeWithin, func(context.Context) error {
		if got := r.traffic.bytes.Load() - before; got < want {
			return fmt.Errorf("the store is healthy, but only %d of %d bytes went through it", got, want)
		}
		return nil
	})
}

// settle requires that the relay resumes after the faults, and that the queue catches up.
func (r *relayRun) settle(ctx context.Context) error {
	r.Say("the relay must resume")
	if err := r.awaitRelaying(ctx); err != nil {
		return err
	}
	r.ballast.stop()
	return r.queue.settle(ctx)
}

func (r *relayRun) stop() {
	r.ballast.stop()
	r.load.stop()
}

// judge prints the results, and waits until the brokers have deleted every relayed object.
func (r *relayRun) judge(ctx context.Context) error {
	fmt.Printf("  %s\n  relay: %s; %d switches\n  ISR: %s\n", r.queue, &r.traffic, r.switches.Load(), &r.audit.shrinks)
	err := r.audit.shrinks.Err()
	if got, want := r.traffic.bytes.Load(), int64(minRelayedRate*r.duration.Seconds()); got < want {
		err = errors.Join(err, fmt.Errorf("only %d bytes went through the bucket, want at least %d", got, want))
	}
	if r.traffic.checked.Load() == 0 || r.traffic.transactional.Load() == 0 || r.switches.Load() < 2 {
		err = errors.Join(err, errors.New("the run proves nothing about the relay, because it has no checked batch, no transaction or no switch in each direction"))
	}
	return errors.Join(err, r.Eventually(ctx, sweptWithin, func(ctx context.Context) error {
		keys, err := r.store.relayedKeys(ctx)
		if err == nil && len(keys) > 0 {
			err = fmt.Errorf("%d relayed objects remain in the bucket, such as %s", len(keys), keys[0])
		}
		return err
	}))
}
