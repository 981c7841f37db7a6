// Command compat runs Kafka clients, tools and applications against Highwater and records the results in
// docs/clients.md. Run it from the repository root with make compat-clients.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/testkit/program"
)

// suite is a sequence of steps that runs on a cluster of its own.
type suite struct {
	name     string   // selects the suite, and prefixes its topics and groups
	runtimes []string // arguments of clients/install.sh
	run      func(*trial)
	secured  bool // see security
	racks    bool // gives each broker its own
}

func allSuites() []suite {
	all := []suite{
		{name: "tools", runtimes: []string{"java"}, run: runTools},
		{name: "security-tools", runtimes: []string{"java"}, run: runSecurityTools, secured: true},
		{name: "password-rotation", runtimes: []string{"java"}, run: client{driver: javaDriver}.runRotation, secured: true},
		{name: "transaction-tools", runtimes: []string{"java"}, run: runTransactionTools},
		{name: "quota-rates", runtimes: []string{"java", "kcat"}, run: runQuotaRates},
		{name: "streams", runtimes: []string{"java"}, run: runStreams},
		{name: "streams-exactly-once", runtimes: []string{"java"}, run: runExactlyOnceStreams},
		{name: "connect", runtimes: []string{"java"}, run: runConnect},
		{name: "connect-exactly-once", runtimes: []string{"java"}, run: runExactlyOnceConnect},
		{name: "flink", runtimes: []string{"flink"}, run: runFlink("INCREMENTING")},
		{name: "flink-pooling", runtimes: []string{"flink"}, run: runFlink("POOLING")},
		{name: "mirrormaker", runtimes: []string{"java"}, run: runMirrorMaker},
		{name: "franz-go-tests", runtimes: []string{"go"}, run: runFranzTests},
		{name: "franz-go-etl", runtimes: []string{"go"}, run: runFranzETL},
		{name: "keycloak", runtimes: []string{"java", "keycloak"}, run: runKeycloak, secured: true},
		{name: "share-implicit", runtimes: []string{"share"}, run: queueClient{mode: "implicit"}.run},
		{name: "share-explicit", runtimes: []string{"share"},
			run: queueClient{mode: "explicit", rejects: true, renews: true}.run},
		{name: "share-old-client", runtimes: []string{"java"}, run: queueClient{mode: "explicit", rejects: true}.run},
		{name: "share-spring", runtimes: []string{"spring"}, run: queueClient{mode: "spring", rejects: true}.run},
		{name: "share-tools", runtimes: []string{"share"}, run: runShareTools},
		{name: "share-franz-go", runtimes: []string{"go"}, run: runFranzShareTests},
		{name: "share-disabled", runtimes: []string{"java"}, run: runDisabledQueues},
	}
	for _, c := range clients {
		all = append(all, suite{name: c.name, runtimes: []string{c.runtime}, run: c.runQuickStart})
		if c.extra == nil { // the others repeat a client for a step about groups
			all = append(all, suite{name: c.name + securedSuffix, runtimes: []string{c.runtime}, run: c.runSecured, secured: true})
		}
		if c.zones != 0 {
			all = append(all, suite{name: c.name + zonesSuffix, runtimes: []string{c.runtime}, run: c.runZones, racks: true})
		}
		if c.transactional {
			all = append(all, suite{name: c.name + transactionsSuffix, runtimes: []string{c.runtime}, run: c.runTransactions},
				suite{name: c.name + securedSuffix + transactionsSuffix, runtimes: []string{c.runtime}, run: c.runTransactions, secured: true})
		}
	}
	return all
}

type options struct {
	bin, only       string
	kafka, parallel int
	write           bool
}

func main() {
	var o options
	flag.StringVar(&o.bin, "bin", "bin", "directory with highwater-node")
	flag.StringVar(&o.only, "only", "", "comma-separated suites to run (default: all)")
	flag.IntVar(&o.kafka, "kafka", 0, "run against 1 or 3 Apache Kafka nodes instead of Highwater, to validate the steps")
	flag.IntVar(&o.parallel, "parallel", 3, "number of suites that run concurrently")
	flag.BoolVar(&o.write, "write", false, "record the results in "+matrixPage)
	flag.Parse()
	program.Main("compat", o.run)
}

func (o options) run(ctx context.Context) error {
	switch {
	case o.kafka != 0 && o.kafka != 1 && o.kafka != 3:
		return fmt.Errorf("-kafka is %d; use 1 or 3", o.kafka)
	case o.kafka != 0 && o.write:
		return errors.New("-write records only Highwater's results; remove -kafka")
	case o.parallel < 1:
		return fmt.Errorf("-parallel is %d; use 1 or more", o.parallel)
	}
	suites, err := selectSuites(o.only)
	if err != nil {
		return err
	}
	installed, err := install(ctx, suites, o.kafka != 0)
	if err != nil {
		return err
	}
	return program.InTempDir("compat", func(dir string) error {
		trials, err := runSuites(ctx, o, suites, installed, dir)
		return errors.Join(err, summarize(trials))
	})
}

func selectSuites(only string) ([]suite, error) {
	all := allSuites()
	if only == "" {
		return all, nil
	}
	var names []string
	for _, s := range all {
		names = append(names, s.name)
	}
	wanted := strings.Split(only, ",")
	for _, name := range wanted {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("unknown suite %q; choose from %s", name, strings.Join(names, ", "))
		}
	}
	return slices.DeleteFunc(all, func(s suite) bool { return !slices.Contains(wanted, s.name) }), nil
}

// install installs the runtimes that the suites need, and returns the directory of each.
func install(ctx context.Context, suites []suite, kafka bool) (map[string]string, error) {
	var runtimes []string
	if kafka {
		runtimes = append(runtimes, "java")
	}
	for _, s := range suites {
		runtimes = append(runtimes, s.runtimes...)
	}
	slices.Sort(runtimes)
	installed := map[string]string{}
	for _, runtime := range slices.Compact(runtimes) {
		fmt.Println("installing clients:", runtime)
		command := exec.CommandContext(ctx, clientsDir+"install.sh", runtime)
		command.Stderr = os.Stderr
		dir, err := command.Output()
		if command.ProcessState.ExitCode() == program.ExitNotRun {
			return nil, fmt.Errorf("%w: the %s clients are not installed; see above, or select other suites",
				program.ErrNotRun, runtime)
		} else if err != nil {
			return nil, fmt.Errorf("install the %s clients: %w", runtime, err)
		}
		installed[runtime] = strings.TrimSpace(string(dir))
	}
	return installed, nil
}

func runSuites(ctx context.Context, o options, suites []suite, installed map[string]string, dir string) ([]*trial, error) {
	var shared *cluster // A single Kafka node is never killed, so the unsecured suites can share it.
	if o.kafka == 1 && slices.ContainsFunc(suites, func(s suite) bool { return !s.secured }) {
		var err error
		if shared, err = startKafka(ctx, filepath.Join(dir, "kafka"), 1, false); err != nil {
			return nil, err
		}
		defer shared.stop()
	}
	var trials []*trial
	var writing sync.Mutex
	var group errgroup.Group
	group.SetLimit(o.parallel)
	for _, s := range suites {
		t := &trial{ctx: ctx, name: s.name, dir: filepath.Join(dir, s.name), installed: installed, jvm: "java"}
		if s.runtimes[0] == "share" || s.runtimes[0] == "spring" {
			t.jvm = s.runtimes[0]
		}
		if !s.secured {
			t.cluster = shared
		}
		trials = append(trials, t)
		group.Go(func() error {
			err := errors.Join(ctx.Err(), os.Mkdir(t.dir, 0o755))
			switch {
			case err == nil && o.kafka == 0:
				t.cluster, err = startHighwater(ctx, o.bin, t.dir, s)
			case err == nil && t.cluster == nil:
				t.cluster, err = startKafka(ctx, t.dir, o.kafka, s.secured)
			}
			if err != nil {
				return fmt.Errorf("start a cluster for %s: %w", s.name, err)
			}
			if t.cluster != shared {
				defer t.stop()
			}
			defer t.killProcesses()
			s.run(t)
			if ctx.Err() != nil || !o.write {
				return ctx.Err()
			}
			writing.Lock()
			defer writing.Unlock()
			return writeMatrix(t)
		})
	}
	return trials, group.Wait()
}

func summarize(trials []*trial) error {
	passes := 0
	var failures []string
	for _, t := range trials {
		passes += len(t.steps(passed))
		for _, step := range t.steps(failed) {
			failures = append(failures, t.name+": "+step)
		}
	}
	fmt.Printf("%d suites: %d steps passed, %d failed\n", len(trials), passes, len(failures))
	if len(failures) > 0 {
		return fmt.Errorf("failed steps:\n  %s", strings.Join(failures, "\n  "))
	}
	return nil
}
