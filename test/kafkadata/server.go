package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/nodes"
)

// server is a process, of ours or Kafka's, on a data directory.
type server struct {
	name    string
	process *procs.Process
	log     string
	seed    string
}

func tail(path string) string {
	raw, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(raw)), "\n")
	return strings.Join(lines[max(0, len(lines)-30):], "\n")
}

// waitReady waits until the server answers and every partition has a leader.
func (s *server) waitReady(ctx context.Context) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.seed), kgo.RetryTimeout(time.Second))
	if err != nil {
		return err
	}
	defer client.Close()
	poll := wait.Poll{Within: 2 * time.Minute, Every: 200 * time.Millisecond, Exited: s.process.Done()}
	err = poll.Until(ctx, func(ctx context.Context) error { return kafkacluster.Healthy(ctx, client, 1) })
	if errors.Is(err, wait.ErrExited) {
		_, code, _ := s.process.Ended()
		return fmt.Errorf("it ended with %d", code)
	}
	return err
}

// stop ends the server in order, by SIGTERM.
func (s *server) stop() error {
	s.process.Signal(syscall.SIGTERM)
	select {
	case <-s.process.Done():
	case <-time.After(wait.Scaled(time.Minute)):
		s.process.Kill()
		return fmt.Errorf("%s did not stop; it says:\n%s", s.name, tail(s.log))
	}
	if _, code, _ := s.process.Ended(); code != 0 && code != 128+int(syscall.SIGTERM) {
		return fmt.Errorf("%s ended with %d; it says:\n%s", s.name, code, tail(s.log))
	}
	return nil
}

func (s *server) kill() {
	s.process.Kill()
	<-s.process.Done()
}

const nodeID = 1

const kafkaProperties = `auto.create.topics.enable=false
offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
transaction.abort.timed.out.transaction.cleanup.interval.ms=500
group.initial.rebalance.delay.ms=0
num.network.threads=1
num.io.threads=2
log.cleaner.backoff.ms=200
log.cleaner.dedupe.buffer.size=1048577
log.initial.task.delay.ms=100
log.retention.check.interval.ms=500
`

// newProof prepares the same node for both servers. They share the directory, and the addresses, which the metadata log
// contains.
func newProof(bin, dir string) (*proof, error) {
	ours, err := nodes.NewCombined(bin, dir, nodeID)
	if err != nil {
		return nil, err
	}
	kafka, err := kafkacluster.New(kafkacluster.Options{
		Size: 1, Free: ours.Free, Listeners: []string{"PLAINTEXT"},
		DynamicQuorum: true, Properties: kafkaProperties, Env: []string{"KAFKA_HEAP=400m"},
	})
	if err != nil {
		return nil, err
	}
	p := &proof{highwater: ours.Voters[0], kafka: kafka[0]}
	p.kafka.Dir = filepath.Dir(p.highwater.DataDir())
	p.highwater.External, p.highwater.Controller = p.kafka.Addresses["PLAINTEXT"], p.kafka.Addresses["CONTROLLER"]
	return p, errors.Join(ours.Configure(nodes.PageCache), p.kafka.Configure())
}

// start returns the server "kafka" or "highwater" once it is ready.
func (p *proof) start(ctx context.Context, name string) (s *server, err error) {
	s = &server{name: name, seed: p.highwater.External}
	if name == "kafka" {
		err = p.kafka.Start()
		s.process, s.log = p.kafka.Process, p.kafka.Log()
	} else {
		err = p.highwater.Start()
		s.process, s.log = p.highwater.Process, p.highwater.Log()
	}
	if err != nil {
		return nil, err
	}
	if err := s.waitReady(ctx); err != nil {
		s.kill()
		return nil, fmt.Errorf("%s on its data directory: %w; %s says:\n%s", name, err, s.log, tail(s.log))
	}
	return s, nil
}

// format has Kafka format the directory, with the feature levels at which our nodes work: both refuse a broker that
// knows less than what is finalized.
func (p *proof) format(ctx context.Context, level int) error {
	return p.kafka.Format(ctx, nodes.ClusterID.String(), "--release-version", "4.1-IV1",
		"--initial-controllers", fmt.Sprintf("%d@%s:%s", nodeID, p.highwater.Controller, nodes.Directory(nodeID)),
		"--feature", "eligible.leader.replicas.version=0", "--feature", fmt.Sprint("transaction.version=", level))
}
