package cluster

import (
	"context"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/test/nodes"
)

// kafkaProperties free a deleted topic's disk space before the next round instead of a minute later.
// The default backoff of 20 ms would limit the rate of transactions, and the default backlog of 50 that of logins.
const kafkaProperties = `log.segment.delete.delay.ms=200
log.initial.task.delay.ms=1000
add.partitions.to.txn.retry.backoff.ms=1
socket.listen.backlog.size=4096
`

// kafkaSecurity makes the subject of the nodes' certificate the only super user.
const kafkaSecurity = kafkacluster.Authorizer + `super.users=User:CN=broker
ssl.keystore.type=PEM
ssl.keystore.location=%s
ssl.truststore.type=PEM
ssl.truststore.location=%s
listener.name.internal.ssl.client.auth=required
listener.name.controller.ssl.client.auth=required
sasl.enabled.mechanisms=` + mechanism + `
listener.name.external.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
`

func (c *Cluster) configureKafka(ctx context.Context) error {
	free := nodes.NewAddresses()
	peers, clients, properties := "PLAINTEXT", "PLAINTEXT", kafkaProperties
	if !c.Plaintext {
		ca := mtlstest.NewCA("cluster")
		broker := mtlstest.Request{Subject: pkix.Name{CommonName: "broker"}, Hosts: []string{free.Host}}
		pair, keystore := ca.Issue(broker), filepath.Join(c.Dir, "broker.pem")
		if err := errors.Join(c.secure(ca, broker), os.WriteFile(keystore, slices.Concat(pair.KeyPEM, pair.CertificatePEM), 0o600)); err != nil {
			return err
		}
		peers, clients = "SSL", "SASL_SSL"
		properties += fmt.Sprintf(kafkaSecurity, keystore, c.caFile())
	}
	combined, err := kafkacluster.New(kafkacluster.Options{
		Dir: c.Dir, Size: Size, Free: free.Free, Properties: properties, Env: []string{"KAFKA_JVM=server"},
		// Replication has its own listener, as in Highwater.
		Listeners: []string{"INTERNAL:" + peers, "EXTERNAL:" + clients}, ControllerProtocol: peers,
	})
	if err != nil {
		return err
	}
	if !c.Plaintext {
		c.security.peers = combined.Addresses("INTERNAL")
	}
	for i, n := range combined {
		if c.Proxied {
			bind, err := c.proxy(n.Addresses["INTERNAL"], free.Free)
			if err != nil {
				return err
			}
			n.Properties += fmt.Sprintf("listeners=CONTROLLER://%s,INTERNAL://%s,EXTERNAL://%s\n",
				n.Addresses["CONTROLLER"], bind, n.Addresses["EXTERNAL"])
		}
		if c.Zoned {
			n.Properties += "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\nbroker.rack=" + Zone(int32(i+1)) + "\n"
		}
		c.Nodes = append(c.Nodes, Node{Process: n, ID: int32(i + 1), Address: n.Addresses["EXTERNAL"]})
	}
	return combined.Format(ctx, nodes.ClusterID.String())
}
