package main

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"
)

// scenario is a sequence of requests. Its control flow must not depend on responses, so that both servers get the same steps.
type scenario struct {
	name string
	// keys are the APIs under test. The scenario runs once for each version of each; other APIs use their highest version.
	keys []kmsg.Key
	// since is the lowest version that the scenario applies to, per API.
	since map[kmsg.Key]int16
	// exclusive scenarios change cluster-wide state and run alone.
	exclusive bool
	// secured scenarios run on servers that enforce ACLs and have a second listener with SCRAM.
	secured bool
	// tiered scenarios run on servers that have tiered storage.
	tiered bool
	// generic scenarios know nothing about the API. They do not count as its cases.
	generic bool
	play    func(*session)
}

func keys(k ...kmsg.Key) []kmsg.Key { return k }

// scenarioRun is a scenario at one version of one API.
type scenarioRun struct {
	scenario
	key              kmsg.Key
	version          int16
	kafka, highwater transcript
}

func (r *scenarioRun) String() string {
	return fmt.Sprintf("%s with %s v%d", r.name, apiName(r.key), r.version)
}

// plan returns a run for every scenario and served version.
func plan(all []scenario, served versionTable, apis apiSet) []*scenarioRun {
	var runs []*scenarioRun
	for _, s := range all {
		under := s.keys
		if s.generic {
			under = served.keys()
		}
		for _, key := range under {
			if versions, ok := served[key]; ok && apis.selects(key) {
				for version := max(versions.min, s.since[key]); version <= versions.max; version++ {
					runs = append(runs, &scenarioRun{scenario: s, key: key, version: version})
				}
			}
		}
	}
	return runs
}

// workers is the number of concurrent runs. Most of their time is spent waiting for metadata and rebalances.
const workers = 24

// execute fills in the transcripts of the runs.
func execute(ctx context.Context, servers pair, runs []*scenarioRun, seed uint64) error {
	e := executor{servers: servers, seed: seed, start: time.Now(), slots: make(chan int, workers)}
	for slot := range workers {
		e.slots <- slot
	}
	setup := &scenarioRun{scenario: scenario{name: "setup", play: prepareCluster}, key: kmsg.ApiVersions}
	e.run(ctx, setup, 0)
	if err := errors.Join(setup.kafka.err, setup.highwater.err); err != nil {
		return fmt.Errorf("preparing the clusters: %w", err)
	}
	var concurrent errgroup.Group
	concurrent.SetLimit(workers)
	for _, exclusive := range []bool{true, false} {
		for i, r := range runs {
			if err := errors.Join(ctx.Err(), servers.kafka.exited(), servers.highwater.exited()); err != nil {
				return errors.Join(err, concurrent.Wait())
			}
			switch {
			case r.exclusive != exclusive:
			case exclusive:
				e.run(ctx, r, i+1)
			default:
				concurrent.Go(func() error { e.run(ctx, r, i+1); return nil })
			}
		}
	}
	return errors.Join(concurrent.Wait(), ctx.Err(), servers.kafka.exited(), servers.highwater.exited())
}

type executor struct {
	servers pair
	seed    uint64
	start   time.Time
	// slots holds the indexes of the barrier topics that are not in use.
	slots chan int
}

// run plays a scenario against both servers. Its requests depend on the seed and the run, not on which other runs are selected.
func (e *executor) run(ctx context.Context, r *scenarioRun, index int) {
	slot := <-e.slots
	defer func() { e.slots <- slot }()
	stream := fnv.New64a()
	fmt.Fprint(stream, r)
	play := func(server *server) transcript {
		s := &session{
			ctx: ctx, server: server, served: e.servers.highwater.versions, kafka: e.servers.kafka.versions,
			key: r.key, version: r.version, rand: rand.New(rand.NewPCG(e.seed, stream.Sum64())), barrier: barrierTopic(slot),
			names: newNormalizer(fmt.Sprintf(prefixFormat, index), e.start, server),
		}
		return s.play(r.play)
	}
	kafka := make(chan transcript)
	go func() { kafka <- play(e.servers.kafka) }()
	r.highwater = play(e.servers.highwater)
	r.kafka = <-kafka
}

func scenarios() []scenario {
	return slices.Concat(framingScenarios, saslScenarios, produceScenarios, fetchScenarios, offsetScenarios, metadataScenarios, topicScenarios,
		configScenarios, quotaScenarios, scramScenarios, clusterScenarios, classicScenarios, commitScenarios, consumerScenarios, aclScenarios, authenticationScenarios, authorizationScenarios,
		transactionScenarios, transactionalRecordScenarios, transactionalOffsetScenarios, tieringScenarios,
		shareGroupScenarios, shareRecordScenarios)
}
