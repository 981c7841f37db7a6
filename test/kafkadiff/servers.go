package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/nodes"
)

const nodeID = 1

// server is a single node that is both broker and controller.
type server struct {
	name               string
	client, controller string // host:port
	sasl               string // of a secured server
	log                string
	process            *procs.Process
	versions           versionTable
	// epochShift is by how much the epochs of a new consumer group exceed Highwater's.
	epochShift int64
	// regexEpochs is how many more epochs a group takes to resolve its first regex.
	regexEpochs int64
	// verifying is held by requests that may have the broker verify a transaction; see isolate.
	verifying sync.RWMutex
}

// pair is the 2 servers. They share the cluster id, node id, directory id and host.
type pair struct{ kafka, highwater *server }

// variant is the optional features of a pair.
type variant struct{ secured, tiered bool }

func startServers(ctx context.Context, bin, dir string, v variant) (p pair, err error) {
	defer func() {
		if err != nil {
			p.stop()
		}
	}()
	cluster, err := nodes.NewCombined(bin, dir, nodeID)
	if err != nil {
		return p, err
	}
	if p.highwater, err = startHighwater(cluster, dir, v); err != nil {
		return p, err
	}
	if p.kafka, err = startKafka(ctx, cluster.Addresses, dir, v); err != nil {
		return p, err
	}
	if err := p.highwater.waitReady(ctx); err != nil {
		return p, err
	}
	return p, p.kafka.waitReady(ctx)
}

func (p pair) stop() {
	for _, s := range []*server{p.kafka, p.highwater} {
		if s != nil {
			s.process.Kill()
			<-s.process.Done()
		}
	}
}

func startHighwater(cluster *nodes.Cluster, dir string, v variant) (s *server, err error) {
	if err := cluster.Configure("defaults: {autoCreateTopics: true}\n"); err != nil {
		return nil, err
	}
	n := cluster.Voters[0]
	s = &server{name: "Highwater", client: n.External, controller: n.Controller, log: n.Log()}
	if v.secured {
		if s.sasl, err = cluster.Free(); err != nil {
			return nil, err
		}
		cluster.Secure()
		n.Extra.Flags = []string{
			"--authorization=enforce", "--super-user=User:ANONYMOUS",
			fmt.Sprintf("--client-listener=name=EXTERNAL,address=%s,advertised=%[1]s", s.client),
			fmt.Sprintf("--client-listener=name=SASL,address=%s,advertised=%[1]s,mechanism=%s", s.sasl, scramMechanism),
		}
	}
	if v.tiered {
		bucket := filepath.Join(dir, "bucket")
		if err := os.Mkdir(bucket, 0o755); err != nil {
			return nil, err
		}
		n.Extra.Flags = []string{fmt.Sprintf(`--tiered-storage={"bucket":{"provider":"Directory","bucket":%q}}`, bucket)}
	}
	if err := cluster.StartVoters(); err != nil {
		return nil, err
	}
	s.process = n.Process
	return s, nil
}

// kafkaProperties keeps Kafka's defaults, except where a single node needs another value. It also looks for timed-out
// transactions more often, and assigns partitions during each heartbeat, so that its responses do not depend on timing.
const kafkaProperties = `process.roles=broker,controller
node.id=%d
controller.quorum.bootstrap.servers=%[2]s
controller.listener.names=CONTROLLER
inter.broker.listener.name=EXTERNAL
listeners=EXTERNAL://%[3]s,CONTROLLER://%[2]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.abort.timed.out.transaction.cleanup.interval.ms=200
group.consumer.assignment.interval.ms=0
group.consumer.assignor.offload.enable=false
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
`

// securedKafkaProperties follow kafkaProperties, and replace those of the same name.
const securedKafkaProperties = `listeners=EXTERNAL://%s,CONTROLLER://%s,SASL://%s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT,SASL:SASL_PLAINTEXT
sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.sasl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
`

// tieredKafkaProperties name plugins from Kafka's tests, which store nothing.
const tieredKafkaProperties = `remote.log.storage.system.enable=true
remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.NoOpRemoteStorageManager
remote.log.metadata.manager.class.name=org.apache.kafka.server.log.remote.storage.NoOpRemoteLogMetadataManager
`

func startKafka(ctx context.Context, addresses *nodes.Addresses, dir string, v variant) (s *server, err error) {
	n := &kafkacluster.Node{Dir: filepath.Join(dir, "kafka"), Env: []string{"KAFKA_HEAP=768m"}}
	s = &server{name: "Kafka", log: n.Log(), epochShift: 1, regexEpochs: 1}
	if s.client, err = addresses.Free(); err != nil {
		return nil, err
	}
	if s.controller, err = addresses.Free(); err != nil {
		return nil, err
	}
	n.Properties = fmt.Sprintf(kafkaProperties, nodeID, s.controller, s.client)
	if v.secured {
		if s.sasl, err = addresses.Free(); err != nil {
			return nil, err
		}
		n.Properties += fmt.Sprintf(securedKafkaProperties, s.client, s.controller, s.sasl)
	}
	if v.tiered {
		n.Properties += tieredKafkaProperties
	}
	err = n.Format(ctx, nodes.ClusterID.String(),
		"--initial-controllers", fmt.Sprintf("%d@%s:%s", nodeID, s.controller, nodes.Directory(nodeID)),
		"--release-version", "4.1-IV1")
	if err != nil {
		return nil, err
	}
	if err := n.Start(); err != nil {
		return nil, err
	}
	s.process = n.Process
	return s, nil
}

// waitReady waits until the broker is unfenced, and then reads the versions that it advertises.
func (s *server) waitReady(ctx context.Context) error {
	c := &conn{address: s.client}
	defer c.close()
	err := wait.Poll{Within: 5 * time.Minute, Every: 50 * time.Millisecond, Exited: s.process.Done()}.Until(ctx, func(ctx context.Context) error {
		resp, err := c.roundTrip(ctx, &kmsg.MetadataRequest{Version: 1}, nil)
		if err != nil {
			return err
		}
		if len(resp.(*kmsg.MetadataResponse).Brokers) == 0 {
			return errors.New("the broker is fenced")
		}
		if resp, err = c.roundTrip(ctx, &kmsg.ApiVersionsRequest{}, nil); err != nil {
			return err
		}
		s.versions = versionTable{}
		for _, api := range resp.(*kmsg.ApiVersionsResponse).ApiKeys {
			s.versions[kmsg.Key(api.ApiKey)] = versionRange{api.MinVersion, api.MaxVersion}
		}
		return nil
	})
	if err := errors.Join(s.exited(), err); err != nil {
		return fmt.Errorf("%s did not become ready; see %s: %w", s.name, s.log, err)
	}
	return nil
}

// exited returns an error if the server's process has ended.
func (s *server) exited() error {
	select {
	case <-s.process.Done():
		_, code, _ := s.process.Ended()
		return fmt.Errorf("%s exited with status %d", s.name, code)
	default:
		return nil
	}
}
