package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// password protects every store and user of the test.
const password = "test-only-password"

var listeners = []string{"PLAINTEXT", "SSL", "SASL_SSL", "CONTROLLER"}

// kafka is one node whose topic defaults differ from Highwater's.
type kafka struct {
	dir       string
	addresses map[string]string // by listener
	process   *procs.Process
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
func writeStores(ctx context.Context, dir string) error {
	for _, args := range []string{
		"-genkeypair -keystore key.p12 -keyalg EC -dname CN=test -ext SAN=ip:127.0.0.1",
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

func freeAddresses() (map[string]string, error) {
	addresses := map[string]string{}
	for _, name := range listeners {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		addresses[name] = l.Addr().String()
	}
	return addresses, nil
}

func (k *kafka) properties() string {
	var urls []string
	for _, name := range listeners {
		urls = append(urls, name+"://"+k.addresses[name])
	}
	return fmt.Sprintf(`process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=%[1]s
controller.listener.names=CONTROLLER
listeners=%[2]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL
ssl.keystore.location=%[3]s/key.p12
ssl.keystore.password=%[4]s
ssl.truststore.location=%[3]s/ca.p12
ssl.truststore.password=%[4]s
ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="%[4]s" user_viewer="%[4]s";
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:admin;User:CN=test
log.retention.hours=720
transaction.max.timeout.ms=3600000
log.cleaner.dedupe.buffer.size=1048577
`, k.addresses["CONTROLLER"], strings.Join(urls, ","), k.dir, password)
}

// startKafka formats and starts a node in dir. The caller must stop the process.
func startKafka(ctx context.Context, dir string) (k *kafka, err error) {
	k = &kafka{dir: dir}
	if err := writeStores(ctx, dir); err != nil {
		return nil, err
	}
	if k.addresses, err = freeAddresses(); err != nil {
		return nil, err
	}
	args := []string{"--standalone"}
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		args = append(args, "--add-scram", mechanism+"=[name=admin,password="+password+"]")
	}
	n := &kafkacluster.Node{Dir: dir, Properties: k.properties()}
	if err := n.Format(ctx, "aGlnaHdhdGVyLWltcG9ydA", args...); err != nil {
		return nil, err
	}
	err = n.Start()
	k.process = n.Process
	return k, err
}

// await repeats step until it succeeds.
func (k *kafka) await(ctx context.Context, step func() error) error {
	poll := wait.Poll{Within: 2 * time.Minute, Every: time.Second, Exited: k.process.Done()}
	return poll.Until(ctx, func(context.Context) error { return step() })
}

// populate creates topics, ACLs and a quota. The user viewer may read the configs of orders and no others.
func (k *kafka) populate(ctx context.Context) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(k.addresses["PLAINTEXT"]))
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
