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
	"github.com/highwater-io/highwater/pkg/share"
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
	// shareFeature enables share groups with dead letters.
	shareFeature kmsg.UpdateFeaturesRequestFeatureUpdate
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
	cluster, err := nodes.Prepare(nodes.Options{
		Bin: bin, Dir: dir, Voters: []int32{nodeID}, Config: "defaults: {autoCreateTopics: true, minInSyncReplicas: 1, flush: PageCache}\n",
	})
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
	n := cluster.Voters[0]
	s = &server{name: "Highwater", client: n.External, controller: n.Controller, log: n.Log()}
	s.shareFeature.Feature, s.shareFeature.MaxVersionLevel = share.Feature, share.Level
	if v.secured {
		cluster.EnforceACLs()
		if s.sasl, err = n.AddListener("SASL", "mechanism="+scramMechanism); err != nil {
			return nil, err
		}
	}
	if v.tiered {
		bucket := filepath.Join(dir, "bucket")
		if err := os.Mkdir(bucket, 0o755); err != nil {
			return nil, err
		}
		n.Extra.Flags = []string{fmt.Sprintf(`--tiered-storage={"bucket":{"provider":"Directory","bucket":%q}}`, bucket)}
	}
	if err := cluster.Start(); err != nil {
		return nil, err
	}
	s.process = n.Process
	return s, nil
}

// kafkaProperties make Kafka look for timed-out transactions more often, and assign partitions during each heartbeat,
// so that its responses do not depend on timing.
const kafkaProperties = `transaction.abort.timed.out.transaction.cleanup.interval.ms=200
group.consumer.assignment.interval.ms=0
group.consumer.assignor.offload.enable=false
group.share.assignment.interval.ms=0
group.share.assignor.offload.enable=false
share.coordinator.state.topic.num.partitions=1
`

const securedKafkaProperties = kafkacluster.Authorizer + `sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.sasl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
`

// tieredKafkaProperties name plugins from Kafka's tests, which store nothing.
const tieredKafkaProperties = `remote.log.storage.system.enable=true
remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.NoOpRemoteStorageManager
remote.log.metadata.manager.class.name=org.apache.kafka.server.log.remote.storage.NoOpRemoteLogMetadataManager
`

func startKafka(ctx context.Context, addresses *nodes.Addresses, dir string, v variant) (s *server, err error) {
	options := kafkacluster.Options{
		Dir: dir, Size: 1, Free: addresses.Free, Listeners: []string{"EXTERNAL:PLAINTEXT"},
		DynamicQuorum: true, Properties: kafkaProperties, Env: []string{"KAFKA_HEAP=768m"},
	}
	if v.secured {
		options.Listeners = append(options.Listeners, "SASL:SASL_PLAINTEXT")
		options.Properties += securedKafkaProperties
	}
	if v.tiered {
		options.Properties += tieredKafkaProperties
	}
	cluster, err := kafkacluster.New(options)
	if err != nil {
		return nil, err
	}
	n := cluster[0]
	s = &server{
		name: "Kafka", log: n.Log(), epochShift: 1, regexEpochs: 1,
		client: n.Addresses["EXTERNAL"], controller: n.Addresses["CONTROLLER"], sasl: n.Addresses["SASL"],
	}
	s.shareFeature.Feature, s.shareFeature.MaxVersionLevel = "share.version", 2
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
