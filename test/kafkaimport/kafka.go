package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/nodes"
)

// password protects every store and user of the test.
const password = "test-only-password"

// kafka is one node whose topic defaults differ from Highwater's.
type kafka struct {
	*kafkacluster.Node
	// dir has the stores and the client's properties.
	dir string
}

func runIn(ctx context.Context, dir, program string, args ...string) error {
	command := exec.CommandContext(ctx, program, args...)
	command.Dir = dir
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

// writeStores creates one certificate, which the broker and the client both present and trust.
func writeStores(ctx context.Context, dir, host string) error {
	for _, args := range []string{
		"-genkeypair -keystore key.p12 -keyalg EC -dname CN=test -ext SAN=ip:" + host,
		"-exportcert -keystore key.p12 -rfc -file ca.pem",
		"-importcert -keystore ca.p12 -file ca.pem",
		"-importcert -keystore ca.jks -storetype JKS -file ca.pem",
		"-importkeystore -srckeystore key.p12 -srcstorepass " + password + " -destkeystore key.jks -deststoretype JKS",
	} {
		if err := runIn(ctx, dir, "keytool", strings.Fields(args+" -noprompt -storepass "+password)...); err != nil {
			return err
		}
	}
	return nil
}

const properties = kafkacluster.Authorizer + `ssl.keystore.location=%[1]s/key.p12
ssl.keystore.password=%[2]s
ssl.truststore.location=%[1]s/ca.p12
ssl.truststore.password=%[2]s
ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="%[2]s" user_viewer="%[2]s";
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
super.users=User:ANONYMOUS;User:admin;User:CN=test
log.retention.hours=720
transaction.max.timeout.ms=3600000
log.cleaner.dedupe.buffer.size=1048577
`

// startKafka formats and starts a node in dir. The caller must stop the process.
func startKafka(ctx context.Context, dir string) (*kafka, error) {
	addresses := nodes.NewAddresses()
	cluster, err := kafkacluster.New(kafkacluster.Options{
		Dir: dir, Size: 1, Free: addresses.Free, Listeners: []string{"PLAINTEXT", "SSL", "SASL_SSL"},
		DynamicQuorum: true, Properties: fmt.Sprintf(properties, dir, password),
	})
	if err := errors.Join(err, writeStores(ctx, dir, addresses.Host)); err != nil {
		return nil, err
	}
	args := []string{"--standalone"}
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		args = append(args, "--add-scram", mechanism+"=[name=admin,password="+password+"]")
	}
	if err := cluster.Format(ctx, nodes.ClusterID.String(), args...); err != nil {
		return nil, err
	}
	return &kafka{cluster[0], dir}, cluster[0].Start()
}

// await repeats step until it succeeds.
func (k *kafka) await(ctx context.Context, step func() error) error {
	poll := wait.Poll{Within: 2 * time.Minute, Every: time.Second, Exited: k.Done()}
	return poll.Until(ctx, func(context.Context) error { return step() })
}

// populate creates topics, ACLs and a quota. The user viewer may read the configs of orders and no others.
func (k *kafka) populate(ctx context.Context) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Addresses["PLAINTEXT"]))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := k.await(ctx, func() error { return client.Ping(ctx) }); err != nil {
		return err
	}
	admin := kadm.NewClient(client)
	_, ordersErr := admin.CreateTopic(ctx, 12, 1, map[string]*string{"retention.ms": new("86400000"), "compression.type": new("zstd")}, "orders")
	_, auditErr := admin.CreateTopic(ctx, 1, 1, nil, "Audit_Log")
	_, internalErr := admin.CreateTopic(ctx, 1, 1, nil, "__strimzi_store_topic")
	_, describeErr := admin.CreateACLs(ctx, kadm.NewACLs().Allow("User:viewer").Topics("*").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe))
	_, configsErr := admin.CreateACLs(ctx, kadm.NewACLs().Allow("User:viewer").Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribeConfigs))
	_, transactionErr := admin.CreateACLs(ctx, kadm.NewACLs().Allow("User:viewer").TransactionalIDs("flink-").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpWrite))
	_, quotaErr := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("batch")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1024}},
	}})
	return errors.Join(ordersErr, auditErr, internalErr, describeErr, configsErr, transactionErr, quotaErr)
}
