package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/nodeproc"
	"github.com/highwater-io/highwater/internal/testkit/testscale"
	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// ports of the one node, whoever runs it. The controller's stands in the metadata log.
type ports = nodeproc.Addresses

func freePorts() (p ports, err error) {
	for _, address := range []*string{&p.External, &p.Internal, &p.Controller, &p.HTTP} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return p, err
		}
		defer l.Close()
		*address = l.Addr().String()
	}
	return p, nil
}

// server is a process, of ours or Kafka's, on a data directory.
type server struct {
	name    string
	process *procs.Process
	log     string
	seed    string
}

// serving returns the server once it is ready, and otherwise kills it.
func serving(ctx context.Context, s *server) (*server, error) {
	if err := s.waitReady(ctx); err != nil {
		s.process.Kill()
		return nil, fmt.Errorf("%s on its data directory: %w; %s says:\n%s", s.name, err, s.log, tail(s.log))
	}
	return s, nil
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
	err = poll.Until(ctx, func(ctx context.Context) error { return leaders(ctx, client) })
	if errors.Is(err, wait.ErrExited) {
		_, code, _ := s.process.Ended()
		return fmt.Errorf("it ended with %d", code)
	}
	return err
}

func leaders(ctx context.Context, client *kgo.Client) error {
	request := kmsg.NewPtrMetadataRequest() // all topics
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if len(response.Brokers) != 1 {
		return fmt.Errorf("%d brokers", len(response.Brokers))
	}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if p.ErrorCode != 0 || p.Leader < 0 {
				return fmt.Errorf("partition %s-%d has leader %d, error %d", *topic.Topic, p.Partition, p.Leader, p.ErrorCode)
			}
		}
	}
	return nil
}

// stop ends the server in order, by SIGTERM.
func (s *server) stop() error {
	s.process.Signal(syscall.SIGTERM)
	select {
	case <-s.process.Done():
	case <-time.After(testscale.Duration(time.Minute)):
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

// identity is whose the directory is.
type identity struct{ clusterID, directoryID string }

const nodeID = 1

// startOurs runs highwater-node, voter and data node, on dir/data.
func startOurs(ctx context.Context, bin, dir string, id identity, p ports) (*server, error) {
	n := nodeproc.Node{
		ID: nodeID, DirectoryID: id.directoryID, Voter: true, Data: true, Addresses: p, Dir: dir, Config: filepath.Join(dir, "node.yaml"),
	}
	config, err := nodeproc.Config(id.clusterID, n)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(os.WriteFile(n.Config, []byte(config), 0o644), n.PermitFormat(true)); err != nil {
		return nil, err
	}
	process, err := n.Start([]string{filepath.Join(bin, "highwater-node")})
	if err != nil {
		return nil, err
	}
	return serving(ctx, &server{name: "highwater", process: process, log: n.LogFile(), seed: p.External})
}

// kafkaNode is a Kafka node on dir/data that is both controller and broker.
func kafkaNode(dir string, p ports) *kafkacluster.Node {
	return &kafkacluster.Node{Dir: dir, Env: []string{"KAFKA_HEAP=400m"}, Properties: fmt.Sprintf(`process.roles=broker,controller
node.id=%d
controller.quorum.bootstrap.servers=%s
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAINTEXT
listeners=PLAINTEXT://%s,CONTROLLER://%s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
auto.create.topics.enable=false
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
transaction.abort.timed.out.transaction.cleanup.interval.ms=500
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
group.initial.rebalance.delay.ms=0
num.network.threads=1
num.io.threads=2
log.cleaner.backoff.ms=200
log.cleaner.dedupe.buffer.size=1048577
log.initial.task.delay.ms=100
log.retention.check.interval.ms=500
`, nodeID, p.Controller, p.External, p.Controller)}
}

// startKafka runs a real Kafka on dir/data.
func startKafka(ctx context.Context, dir string, p ports) (*server, error) {
	n := kafkaNode(dir, p)
	if err := errors.Join(n.Configure(), os.RemoveAll(n.Log())); err != nil {
		return nil, err
	}
	if err := n.Start(); err != nil {
		return nil, err
	}
	return serving(ctx, &server{name: "kafka", process: n.Process, log: n.Log(), seed: p.External})
}

// format has Kafka format an empty dir/data, with the feature levels at which our nodes work: both refuse a broker that
// knows less than what is finalized.
func format(ctx context.Context, dir string, clusterID string, p ports, level int) error {
	return kafkaNode(dir, p).Format(ctx, clusterID, "--standalone", "--release-version", "4.1-IV1",
		"--feature", "eligible.leader.replicas.version=0", "--feature", fmt.Sprint("transaction.version=", level))
}

// earlyRegistration is the error, with its stack trace, that Kafka logs if its controller registers before it is active.
// Kafka retries, and no file is involved.
var earlyRegistration = regexp.MustCompile(`(?m)^.*apiKey=CONTROLLER_REGISTRATION.*\n.*NotControllerException.*\n(\t.*\n|Caused by: .*NotControllerException.*\n)*`)

// pauseRace is an error about the in-memory state of Kafka's cleaner, which a frequent retention check can hit while Kafka starts.
var pauseRace = regexp.MustCompile(`(?m)^.*scheduled task 'kafka-log-retention'\n.*cannot be resumed since it is not paused.*\n(\t.*\n)*`)

// crashRecovery matches what Kafka logs after our node was killed. A small active segment has no index file yet, and Kafka's
// coordinators stop loading when it registers again.
var crashRecovery = regexp.MustCompile(`Could not find offset index file|Stopped loading records from \S+ because the partition is not online`)

// complaints are what Kafka's log says of files that it could not take as they are.
func complaints(dir string, crashed bool) ([]string, error) {
	raw, err := os.ReadFile(filepath.Join(dir, "kafka.log"))
	if err != nil {
		return nil, err
	}
	var found []string
	raw = pauseRace.ReplaceAll(earlyRegistration.ReplaceAll(raw, nil), nil)
	for line := range strings.Lines(string(raw)) {
		if crashed && crashRecovery.MatchString(line) {
			continue
		}
		for _, word := range []string{" ERROR ", " FATAL ", "orrupt", "ebuilding", "Could not find", "unknown file", "Exception"} {
			if strings.Contains(line, word) {
				found = append(found, strings.TrimSpace(line))
				break
			}
		}
	}
	return found, nil
}
