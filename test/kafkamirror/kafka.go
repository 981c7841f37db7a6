package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/mtls/mtlstest"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	plain, compacted, transactional = "plain", "compacted", "transactional"
	partitions                      = 3
	mirrorUser, mirrorMakerUser     = "mirror", "mirrormaker"
	password                        = "test-only-password"
)

var topics = []string{plain, compacted, transactional}

// properties adds a listener for the Mirror. Kafka 3.0 needs the advertised listeners.
const properties = `listeners=%[1]s,SASL_SSL://%[2]s
advertised.listeners=PLAINTEXT://%[3]s,SASL_SSL://%[2]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL
ssl.keystore.type=PEM
ssl.keystore.certificate.chain=%[4]s
ssl.keystore.key=%[5]s
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_mirror="%[6]s" user_mirrormaker="%[6]s";
min.insync.replicas=2
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
group.initial.rebalance.delay.ms=0
log.cleaner.backoff.ms=1000
log.cleaner.dedupe.buffer.size=2097152
`

const authorizerProperties = `authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
`

// kafka is the source. The test's own clients use seeds, and the Mirror secured.
type kafka struct {
	version        string
	nodes          []*kafkacluster.Node
	seeds, secured []string
	ca             []byte
	client         *kgo.Client
	admin          *kadm.Client
}

// hasAuthorizer is false for Kafka 3, whose first releases have none for KRaft.
func (k *kafka) hasAuthorizer() bool { return !strings.HasPrefix(k.version, "3.") }

func newKafka(ctx context.Context, dir string, env []string) (_ *kafka, err error) {
	ca, free := mtlstest.NewCA("kafka"), nodes.NewAddresses()
	k := &kafka{version: os.Getenv("KAFKA_VERSION"), ca: mtlstest.Bundle(ca)}
	addresses := make([]kafkacluster.Addresses, 3)
	k.seeds, k.secured = make([]string, len(addresses)), make([]string, len(addresses))
	for i := range addresses {
		for _, address := range []*string{&k.seeds[i], &k.secured[i], &addresses[i].Controller} {
			if *address, err = free.Free(); err != nil {
				return nil, err
			}
		}
		addresses[i].Client = k.seeds[i]
	}
	k.nodes = kafkacluster.Combined(dir, addresses)
	host, _, _ := strings.Cut(k.secured[0], ":")
	pair, oneLine := ca.Issue(mtlstest.Request{Hosts: []string{host}}), strings.NewReplacer("\n", `\n`)
	for i, n := range k.nodes {
		n.Env = env
		n.Properties += fmt.Sprintf(properties, addresses[i].Listeners(), k.secured[i], k.seeds[i],
			oneLine.Replace(string(pair.CertificatePEM)), oneLine.Replace(string(pair.KeyPEM)), password)
		if k.hasAuthorizer() {
			n.Properties += authorizerProperties
		}
	}
	if err := kafkacluster.Format(ctx, k.nodes, nodes.ClusterID.String()); err != nil {
		return nil, err
	}
	k.client, err = kgo.NewClient(kgo.SeedBrokers(k.seeds...))
	k.admin = kadm.NewClient(k.client)
	return k, err
}

func (k *kafka) start(ctx context.Context) (err error) {
	for _, n := range k.nodes {
		err = errors.Join(err, n.Start())
	}
	return errors.Join(err, k.awaitHealthy(ctx))
}

func (k *kafka) createTopics(ctx context.Context) error {
	configs := map[string]map[string]*string{compacted: {"cleanup.policy": new("compact"), "segment.ms": new("5000"), "min.cleanable.dirty.ratio": new("0.01")}}
	for _, topic := range topics {
		if _, err := k.admin.CreateTopic(ctx, partitions, int16(len(k.nodes)), configs[topic], topic); err != nil {
			return fmt.Errorf("create topic %s: %w", topic, err)
		}
	}
	return errors.Join(k.allowReading(ctx, mirrorUser, "*"), k.awaitHealthy(ctx))
}

// allowReading creates the only ACLs that a Mirror needs.
func (k *kafka) allowReading(ctx context.Context, user, topic string) error {
	if !k.hasAuthorizer() {
		return nil
	}
	allow := func() *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:" + user).ResourcePatternType(kadm.ACLPatternLiteral)
	}
	_, onGroups := k.admin.CreateACLs(ctx, allow().Groups("*").Operations(kadm.OpDescribe))
	_, onTopics := k.admin.CreateACLs(ctx, allow().Topics(topic).Operations(kadm.OpRead, kadm.OpDescribeConfigs))
	return errors.Join(onGroups, onTopics)
}

func (k *kafka) stop() {
	k.client.Close()
	for _, n := range k.nodes {
		n.Crash()
	}
}

// awaitHealthy waits until every broker reports all brokers, and a full ISR for every partition.
func (k *kafka) awaitHealthy(ctx context.Context) error {
	return nodes.WaitFor(ctx, patience, func(ctx context.Context) error { return kafkacluster.Healthy(ctx, k.client, len(k.nodes)) })
}

// isCompacted returns nil once the cleaner has removed records.
func (k *kafka) isCompacted(ctx context.Context) error {
	records, err := readPartition(ctx, k.seeds, compacted, 0)
	if err == nil && (len(records) == 0 || records[len(records)-1].Offset < int64(len(records))) {
		err = errors.New("no record was removed")
	}
	return err
}

// deleteFirstRecords makes the plain topic start at another offset than 0.
func (k *kafka) deleteFirstRecords(ctx context.Context) error {
	var offsets kadm.Offsets
	for p := range int32(partitions) {
		offsets.AddOffset(plain, p, 7, -1)
	}
	responses, err := k.admin.DeleteRecords(ctx, offsets)
	return errors.Join(err, responses.Error())
}
