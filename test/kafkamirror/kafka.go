package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	plain, compacted, transactional = "plain", "compacted", "transactional"
	partitions                      = 3
	mirrorUser, mirrorMakerUser     = "mirror", "mirrormaker"
	password                        = "test-only-password"
)

var topics = []string{plain, compacted, transactional}

// properties configure the listener for the Mirror.
const properties = `ssl.keystore.type=PEM
ssl.keystore.certificate.chain=%[1]s
ssl.keystore.key=%[2]s
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_mirror="%[3]s" user_mirrormaker="%[3]s";
min.insync.replicas=2
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
group.initial.rebalance.delay.ms=0
log.cleaner.backoff.ms=1000
log.cleaner.dedupe.buffer.size=2097152
`

// kafka is the source. The test's own clients use seeds, and the Mirror secured.
type kafka struct {
	version        string
	nodes          kafkacluster.Cluster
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
	pair, oneLine := ca.Issue(mtlstest.Request{Hosts: []string{free.Host}}), strings.NewReplacer("\n", `\n`).Replace
	options := kafkacluster.Options{
		Dir: dir, Size: 3, Free: free.Free, Listeners: []string{"PLAINTEXT", "SASL_SSL"}, Env: env,
		Properties: fmt.Sprintf(properties, oneLine(string(pair.CertificatePEM)), oneLine(string(pair.KeyPEM)), password),
	}
	if k.hasAuthorizer() {
		options.Properties += kafkacluster.Authorizer
	}
	if k.nodes, err = kafkacluster.New(options); err != nil {
		return nil, err
	}
	k.seeds, k.secured = k.nodes.Addresses("PLAINTEXT"), k.nodes.Addresses("SASL_SSL")
	if err := k.nodes.Format(ctx, nodes.ClusterID.String()); err != nil {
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
