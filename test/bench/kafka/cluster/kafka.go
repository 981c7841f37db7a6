package cluster

import (
	"context"
	"crypto/tls"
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
// The default backoff of 20 ms would limit the rate of transactions.
const kafkaProperties = `log.segment.delete.delay.ms=200
log.initial.task.delay.ms=1000
add.partitions.to.txn.retry.backoff.ms=1
`

const kafkaTLSProperties = `ssl.keystore.type=PEM
ssl.keystore.location=%s
ssl.truststore.type=PEM
ssl.truststore.location=%s
listener.name.internal.ssl.client.auth=required
listener.name.controller.ssl.client.auth=required
`

func (c *Cluster) configureKafka(ctx context.Context) error {
	free := nodes.NewAddresses()
	protocol, security := "PLAINTEXT", ""
	if c.TLS {
		ca := mtlstest.NewCA("cluster")
		pair := ca.Issue(mtlstest.Request{Subject: pkix.Name{CommonName: "broker"}, Hosts: []string{free.Host}})
		keystore, truststore := filepath.Join(c.Dir, "broker.pem"), filepath.Join(c.Dir, "ca.pem")
		if err := errors.Join(
			os.WriteFile(keystore, slices.Concat(pair.KeyPEM, pair.CertificatePEM), 0o600),
			os.WriteFile(truststore, mtlstest.Bundle(ca), 0o600),
		); err != nil {
			return err
		}
		protocol, security = "SSL", fmt.Sprintf(kafkaTLSProperties, keystore, truststore)
		c.clientTLS = &tls.Config{RootCAs: ca.Pool()}
	}
	combined, err := kafkacluster.New(kafkacluster.Options{
		Dir: c.Dir, Size: Size, Free: free.Free, Properties: kafkaProperties + security, Env: []string{"KAFKA_JVM=server"},
		// Replication has its own listener, as in Highwater.
		Listeners: []string{"INTERNAL:" + protocol, "EXTERNAL:" + protocol}, ControllerProtocol: protocol,
	})
	if err != nil {
		return err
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
		c.Nodes = append(c.Nodes, Node{Process: n, ID: int32(i + 1), Address: n.Addresses["EXTERNAL"]})
	}
	return combined.Format(ctx, nodes.ClusterID.String())
}
