package main

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/nodes"
)

func main() {
	bin := flag.String("bin", "bin", "directory with highwater-node")
	flag.Parse()
	program.Main("kafka-peer", func(ctx context.Context) error { return run(ctx, *bin) })
}

func run(ctx context.Context, bin string) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(15*time.Minute))
	defer cancel()
	if err := kafkacluster.Fetch(ctx); err != nil {
		return err
	}
	return program.InTempDir("kafka-peer", func(dir string) error {
		p := &proof{bin: bin, dir: dir}
		defer p.end()
		p.run(ctx)
		if p.failed > 0 || p.passed == 0 {
			return fmt.Errorf("%d of %d checks failed", p.failed, p.failed+p.passed)
		}
		program.Logf("%d checks passed", p.passed)
		return nil
	})
}

// proof is one run: our cluster, Apache Kafka's broker in it, and what was found.
type proof struct {
	report
	bin, dir string
	ours     *nodes.Cluster
	client   *kgo.Client // asks our data nodes alone
	broker   *kafka
	// controller is Apache Kafka's, too.
	controller *kafka
}

// run goes through the parts. A part that can't go on ends the run: the later ones need what it has set up.
func (p *proof) run(ctx context.Context) {
	for _, part := range []struct {
		title string
		run   func(context.Context) error
	}{
		{"our quorum, before Apache Kafka comes", p.start},
		{"Apache Kafka's tools on our quorum", p.tools},
		{"a stock broker of Apache Kafka's in our cluster", p.stockBroker},
		{"records on the broker, and replicated between it and our nodes", p.records},
		{"the broker, our leader and the quorum's leader are killed", p.kills},
		{"the broker comes back behind our log's start", p.snapshot},
		{"transactions across the broker and our nodes", p.transactions},
		{"a controller of Apache Kafka's in our quorum", p.handover},
		{"what Apache Kafka's controller writes, read by our decoder", p.controllersFiles},
	} {
		program.Logf("== %s", part.title)
		if err := part.run(ctx); err != nil {
			p.fail(part.title, err)
			return
		}
	}
}

// end stops every process.
func (p *proof) end() {
	for _, k := range []*kafka{p.broker, p.controller} {
		if k != nil {
			k.kill()
		}
	}
	if p.client != nil {
		p.client.Close()
	}
	if p.ours != nil {
		p.ours.Crash()
	}
}

func script(name string) string { return filepath.Join("hack", "kafka", name) }
