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

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/nodes"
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
	if err := kafkacluster.FetchOracle(ctx); err != nil {
		return err
	}
	return program.InTempDir("kafka-data", func(dir string) error {
		for _, name := range slices.Sorted(maps.Keys(series)) {
			if only != "" && only != name {
				continue
			}
			p, err := newProof(bin, filepath.Join(dir, name))
			if err == nil {
				err = series[name](p, ctx)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// proof is one series.
type proof struct {
	highwater *nodes.Node
	kafka     *kafkacluster.Node
	// groups and transactions are those of the directory that the servers take turns on.
	groups       groups
	transactions *transactions
	crashed      bool // the previous server was killed
}

// archive moves the node's directory aside for diagnosis, and replaces it with a copy that lacks the servers' output.
func (p *proof) archive(to string) error {
	if err := os.Rename(p.kafka.Dir, to); err != nil {
		return err
	}
	if err := os.CopyFS(p.kafka.Dir, os.DirFS(to)); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(p.kafka.Log()), os.RemoveAll(p.highwater.Log()))
}

// ours is a directory that a node has made: Kafka takes it, and the node takes it back.
func (p *proof) ours(ctx context.Context) error {
	s, err := p.start(ctx, "highwater")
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
	return p.takeTurns(ctx, before, "kafka", "highwater", killed+"kafka", killed+"highwater", "kafka")
}

// kafkas is a directory that Kafka has made at a transaction.version: the node takes it, and Kafka takes it back.
func (p *proof) kafkas(ctx context.Context, level int, turns ...string) error {
	if err := p.format(ctx, level); err != nil {
		return err
	}
	s, err := p.start(ctx, "kafka")
	if err != nil {
		return err
	}
	defer s.kill()
	program.Logf("Kafka has formatted a directory at transaction.version %d", level)
	if err := p.fillKafka(ctx, s.seed); err != nil {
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
	return p.takeTurns(ctx, before, turns...)
}

// killed before a server's name says that it is ended by kill -9: the next one finds no mark of a clean shutdown, and
// has to recover the logs.
const killed = "killed-"

// takeTurns has one server after the other serve a copy of what the one before has left, and write on.
func (p *proof) takeTurns(ctx context.Context, before content, turns ...string) error {
	topics := map[string]bool{}
	for at := range before {
		topics[at.topic] = true
	}
	for i, who := range turns {
		left := fmt.Sprintf("%s-before-turn-%d", p.kafka.Dir, i+1)
		err := p.archive(left)
		if err == nil {
			before, err = p.turn(ctx, who, before, slices.Collect(maps.Keys(topics)))
		}
		if err != nil {
			return fmt.Errorf("%s on what was left in %s: %w", who, left, err)
		}
		p.crashed = strings.HasPrefix(who, killed)
	}
	return nil
}

func (p *proof) turn(ctx context.Context, whose string, before content, topics []string) (content, error) {
	who, kill := strings.CutPrefix(whose, killed)
	s, err := p.start(ctx, who)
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
		log, err := os.ReadFile(p.kafka.Log())
		if err != nil {
			return nil, err
		}
		if found := complaints(string(log), p.crashed); len(found) > 0 {
			return nil, fmt.Errorf("kafka complains: %q", found)
		}
	}
	return grown, nil
}
