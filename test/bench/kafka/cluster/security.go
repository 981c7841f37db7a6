package cluster

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
)

// security has what the clients of a secure cluster need to connect.
type security struct {
	ca *mtlstest.CA
	// application runs the workloads, and admin prepares and verifies them. Neither is a super user.
	application, admin user
	// peers are the listeners for replication. They accept operator, which needs no ACL and creates the users.
	peers    []string
	operator mtlstest.KeyPair
}

// secure generates the users of a cluster whose certificates come from ca, and writes the files of Java's clients.
func (c *Cluster) secure(ca *mtlstest.CA, operator mtlstest.Request) error {
	application, applicationErr := newUser("application")
	admin, adminErr := newUser("admin")
	c.security = &security{ca: ca, application: application, admin: admin, operator: ca.Issue(operator)}
	properties := fmt.Sprintf(javaClientProperties, c.caFile(), application.name, application.password)
	return errors.Join(
		applicationErr, adminErr,
		os.WriteFile(c.caFile(), mtlstest.Bundle(ca), 0o600),
		os.WriteFile(c.JavaClientConfig(), []byte(properties), 0o600),
	)
}

const javaClientProperties = `security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location=%s
sasl.mechanism=` + mechanism + `
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;
`

func (c *Cluster) caFile() string { return filepath.Join(c.Dir, "ca.pem") }

// JavaClientConfig is the file with which a Java client logs in to a secure cluster as the application.
func (c *Cluster) JavaClientConfig() string { return filepath.Join(c.Dir, "client.properties") }

func (s *security) as(u user) []kgo.Opt {
	return []kgo.Opt{kgo.DialTLSConfig(&tls.Config{RootCAs: s.ca.Pool()}), kgo.SASL(u)}
}
