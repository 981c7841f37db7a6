package kafka

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/load"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// runStages adds each selected workload to results.
func runStages(ctx context.Context, o options, dir string, results map[string]report.Workload) error {
	stages := []load.Stage{load.Shared, load.Plaintext, load.Crowded, load.Alone, load.Unstarted, load.Proxied}
	for _, stage := range stages {
		if err := runStage(ctx, o, stage, filepath.Join(dir, fmt.Sprint("stage-", stage)), results); err != nil {
			return err
		}
	}
	return nil
}

// runStage starts one cluster of each system, and runs the stage's workloads on them.
func runStage(ctx context.Context, o options, stage load.Stage, dir string, results map[string]report.Workload) (err error) {
	workloads := slices.DeleteFunc(slices.Clone(o.workloads), func(w load.Workload) bool { return w.Stage != stage || len(o.systemsFor(w)) == 0 })
	clusters := map[report.System]*cluster.Cluster{}
	var running []*cluster.Cluster
	defer func() {
		for _, c := range running {
			c.Stop()
			if err == nil {
				err = c.Remove()
			}
		}
	}()
	for _, system := range o.systems {
		if !slices.ContainsFunc(workloads, func(w load.Workload) bool { return slices.Contains(o.systemsFor(w), system) }) {
			continue
		}
		options := cluster.Options{
			System: system, Dir: filepath.Join(dir, string(system)), Node: o.node, Plaintext: stage == load.Plaintext,
			Profiling: o.profile != "" && system == report.Highwater, Proxied: stage == load.Proxied,
		}
		if system == report.Release {
			options.Node = o.releaseNode
		}
		if stage == load.Unstarted {
			clusters[system] = &cluster.Cluster{Options: options}
			continue
		}
		fmt.Printf("Starting %s\n", system)
		c, err := cluster.New(ctx, options)
		if err != nil {
			return err
		}
		clusters[system], running = c, append(running, c)
		if err := c.Start(ctx); err != nil {
			return err
		}
		if err := c.Prepare(ctx); err != nil {
			return err
		}
	}
	for i, w := range workloads {
		comparison := comparison{options: o, workload: w, running: running, warmup: o.warmup}
		if i > 0 {
			comparison.warmup /= 2 // a JVM has compiled most of its code by now
		}
		for _, system := range o.systemsFor(w) {
			comparison.contenders = append(comparison.contenders, &contender{cluster: clusters[system]})
		}
		result, err := comparison.run(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", w.Name, err)
		}
		results[w.Name] = result
	}
	return nil
}
