package main

import (
	"fmt"
	"slices"
	"strings"
)

// suite is one run of make that a release must pass.
type suite struct {
	Name string `json:"name"`
	Root bool   `json:"root"` // some of it is NOT RUN without root

	// args are make's. They default to the name, or for e2e-LABEL to e2e LABEL=LABEL.
	args []string
	// label is the label filter of the local end-to-end specs that the suite runs.
	label string
	// docs are prefixes of the paths of the docs that the suite reads. A change to any other page keeps its result.
	docs []string
	// packages are the directories of the Go packages that the suite runs or tests; nil means all. A change to a package
	// that they do not import keeps its result.
	packages []string
	lane     lane
	length   length
}

// lane groups suites that run one at a time. The suites of e2eLane and peerLane mostly wait, so those 2 lanes run concurrently.
type lane int

const (
	alone    lane = iota // uses every core, measures time, or changes the machine
	e2eLane              // shares bin/e2e.test and out/e2e
	peerLane             // shares the downloads of Kafka and the builds of earlier releases
)

// length selects the checks that include a suite.
type length int

const (
	always length = iota
	short         // a long suite replaces it with FULL=1
	long          // only with FULL=1
)

var allDocs = []string{""}

// suites returns every suite, with the quick ones first.
func suites() []suite {
	runbooks := []string{"docs/runbooks.md", "docs/monitoring.md"}
	guides := []string{"docs/cli.md", "docs/install.md"}
	sim, crashLog := []string{"test/sim"}, []string{"test/crashlog"}
	withNode := func(program string) []string { return []string{program, "cmd/node"} }
	// From 1,000 schedules on, the simulator requires every rare event to occur.
	const fewSchedules = "-quorum=900 -isr=500 -groups=200 -transactions=200 -queues=200 -mirrors=200 -tier=200"
	// The suite chaos has the other faults.
	const fewRelayFaults = "store-hangs,store-hangs-on-reads,store-slow,store-steadily-slow,store-loses,store-corrupts,kill-leader,cut-node,resets"
	list := []suite{
		{Name: "lint"},
		{Name: "lint-workflows"},
		{Name: "generated-clean", docs: allDocs},
		{Name: "docs-check", docs: allDocs},
		{Name: "docs-site", docs: allDocs},
		{Name: "alerts-test"},
		{Name: "example-test"},
		{Name: "demo"},
		{Name: "ui-test"},
		{Name: "test", args: []string{"test", "TEST_ARGS=-count=1"}, docs: runbooks, length: short},
		{Name: "test-long", args: []string{"test-long", "TEST_ARGS=-count=1"}, docs: runbooks, length: long},
		{Name: "test-race", args: []string{"test-race", "TEST_ARGS=-count=1"}, docs: runbooks},
		{Name: "test-jitter", length: long},
		{Name: "limits", packages: withNode("test/limits")},
		{Name: "dist-test"},
		{Name: "objstore-test", packages: []string{"internal/storage/tier/objstore/storeserver"}},

		{Name: "sim-short", args: []string{"sim", "SIM_ARGS=" + fewSchedules}, packages: sim, length: short},
		{Name: "sim", packages: sim, length: long},
		{Name: "sim-mutants", args: []string{"sim", "MUTANTS=1"}, packages: sim, length: long},
		{Name: "crash-log-short", args: []string{"crash-log", "CRASH_LOG=-for=1m -cases=10000"}, packages: crashLog, length: short},
		{Name: "crash-log", packages: crashLog, length: long},
		{Name: "crash-log-mutants", args: []string{"crash-log", "MUTANTS=1"}, packages: crashLog, length: long},
		{Name: "fuzz", length: long}, // test replays the inputs in testdata

		{Name: "upgrade-test", lane: peerLane},
		{Name: "kafka-decode", lane: peerLane},
		{Name: "kafka-data", lane: peerLane, packages: withNode("test/kafkadata")},
		{Name: "kafka-import", lane: peerLane},
		{Name: "kafka-mirror", lane: peerLane},
		{Name: "kafka-peer", lane: peerLane, packages: withNode("test/kafkapeer")},
		{Name: "kafka-diff", lane: peerLane, packages: withNode("test/kafkadiff")},
		{
			Name: "compat-clients", args: []string{"compat-clients", "COMPAT_ARGS=-write=false"},
			lane: peerLane, docs: []string{"docs/migrating.md"},
		},

		// test runs the smoke specs on the newest version.
		{Name: "e2e-versions", args: []string{"e2e-versions", "KUBERNETES=oldest 1.33"}, lane: e2eLane},
		{Name: "compat-kcat", label: "kcat", lane: e2eLane},
		{Name: "monitoring-test", label: "monitoring", lane: e2eLane},
		{Name: "e2e-latency", label: "latency"},
		{Name: "e2e-idle", label: "idle", lane: e2eLane},
		{Name: "e2e-disk", label: "disk", Root: true},
		{Name: "e2e-snapshot-short", args: []string{"e2e", "LABEL=snapshot", "KILLS=3"}, lane: e2eLane, length: short},
		{Name: "e2e-snapshot", label: "snapshot", lane: e2eLane, length: long},
		{Name: "e2e-reassign-short", args: []string{"e2e", "LABEL=reassign", "KILLS=3"}, lane: e2eLane, length: short},
		{Name: "e2e-reassign", label: "reassign", lane: e2eLane, length: long},
		{Name: "e2e-voters", label: "voters", lane: e2eLane},
		{Name: "e2e-operations", label: "operations", args: []string{"e2e-operations"}, lane: e2eLane},
		{Name: "e2e-security", label: "security", lane: e2eLane, docs: guides},
		{Name: "e2e-backup", label: "backup", lane: e2eLane, docs: []string{"docs/backup.md"}},
		{Name: "helm-test", label: "chart", Root: true, docs: []string{"charts/"}},
	}
	return append(list,
		// The complements select every remaining spec, so a spec with a new label needs no entry.
		suite{Name: "e2e-other", args: []string{"e2e", "LABEL=" + otherLabels(list)}, lane: e2eLane},
		// helm-test and e2e-gateway also run on kubelets, and test runs the smoke specs.
		suite{Name: "e2e-kubelet", args: []string{"e2e", "BACKEND=kubelet", "LABEL=lifecycle || smoke"}, Root: true, length: long},
		suite{Name: "e2e-gateway", args: []string{"e2e", "BACKEND=kubelet", "LABEL=gateway"}, Root: true},
		suite{
			Name: "e2e-kubelet-other", args: []string{"e2e", "BACKEND=kubelet", "LABEL=!(lifecycle || smoke || helm || gateway)"},
			Root: true, docs: guides, length: long,
		},

		suite{Name: "journeys-short", args: []string{"journeys", "DURATION=4m"}, lane: peerLane, length: short},
		suite{Name: "journeys", args: []string{"journeys", "DURATION=20m", "SEED=0,0,0"}, length: long},
		suite{Name: "chaos-unsafe", args: []string{"chaos", "DURATION=30s", "CHAOS_ARGS=-unsafe"}, length: long},
		suite{Name: "chaos", Root: true},
		suite{Name: "chaos-relay-short", args: []string{"chaos", "DURATION=3m", "CHAOS_ARGS=-relay -faults=" + fewRelayFaults}, length: short},
		suite{Name: "chaos-relay", args: []string{"chaos", "DURATION=10m", "CHAOS_ARGS=-relay"}, Root: true, length: long},
		suite{Name: "soak-mutants", args: []string{"soak", "MUTANTS=1"}, length: long},
		suite{Name: "soak", Root: true, length: long},
	)
}

// ofLength returns the suites of the usual check, or of the full one.
func ofLength(list []suite, full bool) []suite {
	omitted := long
	if full {
		omitted = short
	}
	return slices.DeleteFunc(slices.Clone(list), func(s suite) bool { return s.length == omitted })
}

// otherLabels returns the filter for the local end-to-end specs that none of the suites runs.
func otherLabels(list []suite) string {
	labels := []string{"smoke"} // go test runs these
	for _, s := range list {
		if s.label != "" {
			labels = append(labels, s.label)
		}
	}
	return "!(" + strings.Join(labels, " || ") + ")"
}

func (s suite) makeArgs() []string {
	switch {
	case s.args != nil:
		return s.args
	case s.Name == "e2e-"+s.label:
		return []string{"e2e", "LABEL=" + s.label}
	}
	return []string{s.Name}
}

// choose returns the named suites in the order of the list, or all of them if there is no name.
func choose(list []suite, names []string) ([]suite, error) {
	if len(names) == 0 {
		return list, nil
	}
	for _, name := range names {
		if !slices.ContainsFunc(list, func(s suite) bool { return s.Name == name }) {
			return nil, fmt.Errorf("unknown suite %q; make release-status lists the suites, and with FULL=1 the long ones", name)
		}
	}
	return slices.DeleteFunc(slices.Clone(list), func(s suite) bool { return !slices.Contains(names, s.Name) }), nil
}
