// Package journeys takes topics and groups through seeded random sequences of backups, restores, mirrors, promotions and
// losses on a local cluster. After every step, the oracle compares each copy with what clients were acknowledged.
package journeys

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/devcluster"
)

type options struct {
	seeds    []uint64
	scripts  [][]step
	duration time.Duration
	patience time.Duration
	newBin   string
	earlier  bool
}

// Main runs the journeys that the command line selects, and exits.
func Main() {
	o := options{seeds: []uint64{0}}
	flag.Func("seed", "seeds such as 1,2,3, each for a concurrent journey; 0 picks one", o.parseSeeds)
	flag.Func("steps", "steps to take instead of random ones; repeat it for concurrent journeys: "+names(steps),
		o.parseScript)
	flag.DurationVar(&o.duration, "duration", 5*time.Minute, "time after which a random journey starts no step")
	flag.DurationVar(&o.patience, "patience", 4*time.Minute, "limit of each wait")
	flag.StringVar(&o.newBin, "new-bin", "", "binaries with which the step upgrade OVERWRITES those in -bin")
	flag.BoolVar(&o.earlier, "earlier-release", false, "-bin has a release up to 0.4.0")
	proof := devcluster.Proof{
		Name: "journeys", NoSamples: true, Ready: o.validate, Run: o.run,
		Options: devcluster.Options{DirectPeers: true, MaxBackoff: 5 * time.Second},
	}
	proof.Main()
}

func (o *options) parseSeeds(list string) error {
	o.seeds = nil
	for field := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		seed, err := strconv.ParseUint(field, 10, 64)
		if err != nil {
			return fmt.Errorf("%q is no seed; write numbers such as 1,2,3", field)
		}
		o.seeds = append(o.seeds, seed)
	}
	return nil
}

func (o *options) parseScript(list string) error {
	var script []step
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(steps, func(s step) bool { return s.name == name })
		if i < 0 {
			return fmt.Errorf("unknown step %q; choose from %s", name, names(steps))
		}
		script = append(script, steps[i])
	}
	o.scripts = append(o.scripts, script)
	return nil
}

func (o *options) validate(context.Context) error {
	upgrades := slices.ContainsFunc(slices.Concat(o.scripts...), func(s step) bool { return s.name == "upgrade" })
	switch {
	case len(o.seeds) == 0 || o.duration <= 0:
		return errors.New("there is nothing to run; give a seed and a positive duration")
	case upgrades && (o.newBin == "" || len(o.seeds)*len(o.scripts) > 1):
		return errors.New("the step upgrade needs -new-bin, 1 seed and 1 list of steps")
	}
	return chooseTempDir()
}

// chooseTempDir puts the cluster on a file system without disk pressure. Under pressure, brokers evict uploaded records
// immediately, so they cannot replace the objects that a journey deletes.
func chooseTempDir() error {
	for _, dir := range []string{os.TempDir(), "/dev/shm"} {
		const needed = 2 << 30
		if space, err := vfs.SpaceOf(vfs.OS(), dir); err == nil && space.FreeBytes > space.TotalBytes/5+needed {
			return os.Setenv("TMPDIR", dir)
		}
	}
	return fmt.Errorf("%w: neither %s nor /dev/shm has 20%% plus 2 GiB free; free space, or set TMPDIR",
		program.ErrNotRun, os.TempDir())
}

func isNotRun(err error) bool { return errors.Is(err, program.ErrNotRun) }

func (o *options) run(ctx context.Context, p *devcluster.Proof) error {
	scripts := o.scripts
	if scripts == nil {
		scripts = [][]step{nil}
	}
	failures := make([]error, len(o.seeds)*len(scripts))
	var running sync.WaitGroup
	var relayed atomic.Int64
	for i := range failures {
		seed, script := o.seeds[i/len(scripts)], scripts[i%len(scripts)]
		if seed == 0 {
			seed = 1 + rand.Uint64N(1e9)
		}
		route := slices.Values(script)
		if script == nil {
			end := time.Now().Add(o.duration)
			route = randomSteps(seed, func() bool { return time.Now().Before(end) })
		}
		e := &env{
			Proof: p, ctx: ctx, namespace: fmt.Sprintf("journey%d", i+1), patience: o.patience, newBin: o.newBin, earlier: o.earlier, relayedTotal: &relayed,
		}
		j := &journey{env: e, seed: seed, oldRelease: o.earlier}
		running.Go(func() { failures[i] = j.run(route, script != nil) })
	}
	running.Wait()
	p.Say("at least %d bytes were relayed through the bucket", relayed.Load())
	if relayed.Load() == 0 && !o.earlier && o.newBin == "" {
		failures = append(failures, errors.New("no site has relayed a record through the bucket"))
	}
	// A failure must not get the exit code of a step that was not run.
	if failed := slices.DeleteFunc(slices.Clone(failures), isNotRun); errors.Join(failed...) != nil {
		return errors.Join(failed...)
	}
	return errors.Join(failures...)
}
