package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/highwater-io/highwater/internal/mtls/mtlstest"
	"github.com/highwater-io/highwater/test/nodes"
)

// kafkaNode is an Apache Kafka node that is both broker and controller.
type kafkaNode struct {
	dir     string
	env     []string
	process *process
}

func (n *kafkaNode) properties() string { return filepath.Join(n.dir, "server.properties") }

func (n *kafkaNode) Start() error {
	p, err := startProcess(filepath.Join(n.dir, "kafka"), n.env, []string{"hack/kafka/run.sh", "kafka.Kafka", n.properties()})
	if err == nil {
		n.process = p
	}
	return err
}

func (n *kafkaNode) Crash() {
	if n.process != nil {
		n.process.kill()
		n.process = nil
	}
}

const kafkaProperties = `process.roles=broker,controller
node.id=%[1]d
log.dirs=%[2]s/data
listeners=%[3]s
controller.listener.names=CONTROLLER
controller.quorum.voters=%[4]s
default.replication.factor=%[5]d
offsets.topic.replication.factor=%[5]d
transaction.state.log.replication.factor=%[5]d
transaction.state.log.min.isr=1
log.cleaner.dedupe.buffer.size=2097152
`

func startKafka(ctx context.Context, dir string, count int, secured bool) (*cluster, error) {
	c := &cluster{brokers: map[int32]broker{}, isKafka: true, addresses: nodes.NewAddresses()}
	var controllers, voters []string
	for i := range count {
		seed, err1 := c.addresses.Free()
		controller, err2 := c.addresses.Free()
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		c.seeds, controllers = append(c.seeds, seed), append(controllers, controller)
		voters = append(voters, fmt.Sprintf("%d@%s", i+1, controller))
	}
	if secured {
		var err error
		if c.security, err = newSecurity(dir, mtlstest.NewCA("cluster"), c.addresses, count); err != nil {
			return nil, err
		}
	}
	for i := range count {
		n := &kafkaNode{dir: filepath.Join(dir, fmt.Sprintf("kafka-%d", i+1)), env: os.Environ()}
		listeners := fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s", c.seeds[i], controllers[i])
		properties := fmt.Sprintf(kafkaProperties, i+1, n.dir, listeners, strings.Join(voters, ","), count)
		if secured {
			properties += c.security.kafkaProperties(i, listeners)
			n.env = append(n.env, c.security.javaEnvironment())
		}
		if err := errors.Join(os.MkdirAll(n.dir, 0o755), appendFile(n.properties(), properties)); err != nil {
			return nil, err
		}
		format := exec.CommandContext(ctx, "hack/kafka/run.sh", "kafka.tools.StorageTool", "format", "-t", nodes.ClusterID.String(), "-c", n.properties())
		if output, err := format.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("format %s: %w: %s", n.dir, err, output)
		}
		c.brokers[int32(i+1)] = n
	}
	return c, c.start(ctx)
}
