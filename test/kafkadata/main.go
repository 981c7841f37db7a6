package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/kafkajars"
)

const exitUsage = 2

func main() {
	bin := flag.String("bin", "bin", "directory with highwater-node")
	only := flag.String("only", "", "run one series: highwater, kafka-0, kafka-1 or kafka-2 (default all)")
	flag.Parse()
	if _, known := series[*only]; !known && *only != "" {
		fmt.Fprintf(os.Stderr, "kafka-data: unknown series %q; use one of %q\n", *only, slices.Sorted(maps.Keys(series)))
		os.Exit(exitUsage)
	}
	program.Main("kafka-data", func(ctx context.Context) error { return run(ctx, *bin, *only) })
}

// series are named after the server that formats the directory and, for Kafka, its transaction.version.
var series = map[string]func(*proof, context.Context) error{
	"highwater": (*proof).ours,
	"kafka-0":   func(p *proof, ctx context.Context) error { return p.kafkas(ctx, 0, "highwater", "kafka") },
	"kafka-1":   func(p *proof, ctx context.Context) error { return p.kafkas(ctx, 1, killed+"highwater", "kafka") },
	"kafka-2": func(p *proof, ctx context.Context) error {
		return p.kafkas(ctx, 2, "highwater", "kafka", killed+"highwater", "kafka")
	},
}

func run(ctx context.Context, bin, only string) error {
	if err := kafkajars.FetchOracle(ctx); err != nil {
		return err
	}
	return program.InTempDir("kafka-data", func(dir string) (err error) {
		for _, name := range slices.Sorted(maps.Keys(series)) {
			if err == nil && (only == "" || only == name) {
				err = series[name](&proof{bin: bin, dir: dir}, ctx)
			}
		}
		return err
	})
}

// proof is one run.
type proof struct {
	bin, dir string
	// groups and transactions are those of the directory that the servers take turns on.
	groups       groups
	transactions *transactions
	crashed      bool // the previous server was killed
}

// copyOf makes the next directory from what a stopped server has left.
func (p *proof) copyOf(from, name string) (string, error) {
	to := filepath.Join(p.dir, name)
	if err := os.MkdirAll(to, 0o755); err != nil {
		return "", err
	}
	return to, os.CopyFS(filepath.Join(to, "data"), os.DirFS(filepath.Join(from, "data")))
}

// ours is a directory that a node has made: Kafka takes it, and the node takes it back.
func (p *proof) ours(ctx context.Context) error {
	id := identity{"S2Fma2FEYXRhLW91cnMtMQ", "RGlyZWN0b3J5LW91cnMtMQ"}
	ports, err := freePorts()
	if err != nil {
		return err
	}
	dir := filepath.Join(p.dir, "1-ours")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	s, err := startOurs(ctx, p.bin, dir, id, ports)
	if err != nil {
		return err
	}
	defer s.kill()
	program.Logf("our node has formatted a directory")
	// With flush.messages, a killed node leaves its flush journal and the guards in the directory.
	if err := createTopic(ctx, s.seed, "orders", 2, map[string]string{"segment.bytes": "1048576", "retention.ms": "-1", "flush.messages": "1"}); err != nil {
		return err
	}
	if err := createTopic(ctx, s.seed, "small", 1, nil); err != nil {
		return err
	}
	if err := errors.Join(produce(ctx, s.seed, "orders", 2, 700, 0), produce(ctx, s.seed, "small", 1, 3, 0)); err != nil {
		return err
	}
	before, err := readAll(ctx, s.seed, "orders", "small")
	if err != nil {
		return err
	}
	program.Logf("written and served: %s", before)
	if p.transactions, err = beginTransactions(ctx, s.seed, 2); err != nil {
		return err
	}
	if err := s.stop(); err != nil {
		return err
	}
	return p.takeTurns(ctx, dir, id, ports, before, "kafka", "highwater", killed+"kafka", killed+"highwater", "kafka")
}

// kafkas is a directory that Kafka has made at a transaction.version: the node takes it, and Kafka takes it back.
func (p *proof) kafkas(ctx context.Context, level int, turns ...string) error {
	id := identity{clusterID: "S2Fma2FEYXRhLXRoZWlyLQ"}
	ports, err := freePorts()
	if err != nil {
		return err
	}
	dir := filepath.Join(p.dir, fmt.Sprint("1-kafkas-", level))
	if err := os.MkdirAll(filepath.Join(dir, "data"), 0o755); err != nil {
		return err
	}
	if err := format(ctx, dir, id.clusterID, ports, level); err != nil {
		return err
	}
	s, err := startKafka(ctx, dir, ports)
	if err != nil {
		return err
	}
	defer s.kill()
	program.Logf("Kafka has formatted a directory at transaction.version %d", level)
	if id.directoryID, err = directoryID(dir); err != nil {
		return err
	}
	if err := p.fillKafka(ctx, s.seed, dir); err != nil {
		return err
	}
	before, err := readAll(ctx, s.seed, "orders", "compacted", "paid")
	if err != nil {
		return err
	}
	program.Logf("written and served: %s", before)
	if p.transactions, err = beginTransactions(ctx, s.seed, level); err != nil {
		return err
	}
	if err := s.stop(); err != nil {
		return err
	}
	return p.takeTurns(ctx, dir, id, ports, before, turns...)
}

// killed before a server's name says that it is ended by kill -9: the next one finds no mark of a clean shutdown, and
// has to recover the logs.
const killed = "killed-"

// takeTurns has one server after the other serve a copy of what the one before has left, and write on.
func (p *proof) takeTurns(ctx context.Context, dir string, id identity, ports ports, before content, turns ...string) error {
	topics := map[string]bool{}
	for at := range before {
		topics[at.topic] = true
	}
	var names []string
	for name := range topics {
		names = append(names, name)
	}
	p.groups, p.crashed = groups{}, false
	for i, who := range turns {
		next, err := p.copyOf(dir, fmt.Sprintf("%d-%s-%s", i+2, who, filepath.Base(dir)))
		if err != nil {
			return err
		}
		if before, err = p.turn(ctx, who, next, id, ports, before, names); err != nil {
			return fmt.Errorf("%s on what was left in %s: %w", who, dir, err)
		}
		dir, p.crashed = next, strings.HasPrefix(who, killed)
	}
	return nil
}

func (p *proof) turn(ctx context.Context, whose, dir string, id identity, ports ports, before content, topics []string) (content, error) {
	var s *server
	var err error
	who, kill := strings.CutPrefix(whose, killed)
	if who == "kafka" {
		s, err = startKafka(ctx, dir, ports)
	} else {
		s, err = startOurs(ctx, p.bin, dir, id, ports)
	}
	if err != nil {
		return nil, err
	}
	defer s.kill()
	now, err := readAll(ctx, s.seed, topics...)
	if err == nil {
		err = before.same(now, false)
	}
	if err == nil {
		err = now.consume(ctx, s.seed)
	}
	if err != nil {
		return nil, err
	}
	program.Logf("%s serves the same bytes: %s", who, now)
	if err := p.groups.takeTurn(ctx, s.seed); err != nil {
		return nil, err
	}
	program.Logf("%s keeps the members of both groups, which commit offset %d", who, p.groups.offset)
	if err := produce(ctx, s.seed, "orders", 2, 60, 0); err != nil {
		return nil, err
	}
	grown, err := readAll(ctx, s.seed, topics...)
	if err == nil {
		err = now.same(grown, true)
	}
	if err != nil {
		return nil, err
	}
	stopHeartbeats, err := p.groups.keepAlive(ctx, s.seed)
	if err != nil {
		return nil, err
	}
	// Kafka follows a killed Highwater. If a transaction times out while Kafka 4.4 registers after a crash, it completes the abort
	// without writing markers.
	records, err := p.transactions.takeTurn(ctx, s.seed, whose != killed+"highwater")
	if stopHeartbeats(); err != nil {
		return nil, err
	}
	program.Logf("%s ends the open transactions, and serves %d committed records before and after compaction", who, records)
	end := "stopped"
	if kill {
		end = "killed"
		s.kill()
	} else if err := s.stop(); err != nil {
		return nil, err
	}
	program.Logf("%s has written on and is %s: %s", who, end, grown)
	if who == "kafka" {
		found, err := complaints(dir, p.crashed)
		if err == nil && len(found) > 0 {
			err = fmt.Errorf("kafka complains: %q", found)
		}
		if err != nil {
			return nil, err
		}
	}
	return grown, nil
}
