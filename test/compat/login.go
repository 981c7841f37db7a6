package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// login is how the programs under test authenticate. Without a mechanism, they present the client certificate.
type login struct {
	mechanism string
	user      string
	secret    string // password or token
}

// logIn directs the programs that start from now on to a secured listener. clients/README.md describes the variables.
func (t *trial) logIn(l login) error {
	s := t.security
	t.target, t.variables = s.saslSeeds, []string{"LOGIN_MECHANISM=" + l.mechanism, "LOGIN_USER=" + l.user, "LOGIN_SECRET=" + l.secret}
	if l.mechanism == "" {
		t.target, t.variables = s.certificateSeeds, []string{"LOGIN_KEY_PAIR=" + s.path(clientFile)}
	}
	t.variables = append(t.variables, "LOGIN_CA="+s.path(caFile), "LOGIN_PROPERTIES="+t.loginProperties(), s.javaEnvironment())
	return os.WriteFile(t.loginProperties(), []byte(l.javaProperties(s)), 0o600)
}

// loginProperties is the file that configures the Java client for the current login.
func (t *trial) loginProperties() string { return t.security.path("login.properties") }

func (l login) javaProperties(s *security) string {
	const modules = "org.apache.kafka.common.security."
	lines := []string{"ssl.truststore.type=PEM", "ssl.truststore.location=" + s.path(caFile)}
	sasl := func(module, options string) {
		lines = append(lines, "security.protocol=SASL_SSL", "sasl.mechanism="+l.mechanism, "sasl.jaas.config="+modules+module+" required"+options+";")
	}
	switch password := fmt.Sprintf(" username=%q password=%q", l.user, l.secret); l.mechanism {
	case "":
		lines = append(lines, "security.protocol=SSL", "ssl.keystore.type=PEM", "ssl.keystore.location="+s.path(clientFile))
	case plain:
		sasl("plain.PlainLoginModule", password)
	case oauthBearer:
		sasl("oauthbearer.OAuthBearerLoginModule", "")
		lines = append(lines, "sasl.login.callback.handler.class="+modules+"oauthbearer.OAuthBearerLoginCallbackHandler",
			"sasl.oauthbearer.token.endpoint.url=file:"+s.path(tokenFile))
	default:
		sasl("scram.ScramLoginModule", password)
	}
	return strings.Join(lines, "\n") + "\n"
}

// addUser stores the cluster's password as both SCRAM credentials of a user.
func (t *trial) addUser(user string) error {
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		upsert := kadm.UpsertSCRAM{User: user, Mechanism: mechanism, Iterations: 4096, Password: t.security.password}
		altered, err := t.admin.AlterUserSCRAMs(t.ctx, nil, []kadm.UpsertSCRAM{upsert})
		if err = errors.Join(err, altered.Error()); err != nil {
			return fmt.Errorf("add the %s credential of %s: %w", mechanism, user, err)
		}
	}
	return nil
}

// allow creates ACLs that allow a user operations on a literal resource.
func (t *trial) allow(user string, resourceType kmsg.ACLResourceType, name string, operations ...kmsg.ACLOperation) error {
	request := kmsg.NewPtrCreateACLsRequest()
	for _, operation := range operations {
		request.Creations = append(request.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: resourceType, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + user, Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	response, err := request.RequestWith(t.ctx, t.client)
	if err != nil {
		return err
	}
	for _, result := range response.Results {
		err = errors.Join(err, kerr.ErrorForCode(result.ErrorCode))
	}
	return err
}

// settle waits until every broker has applied the metadata changes so far, by creating a topic after them.
func (t *trial) settle() error {
	t.barriers++
	return t.createTopic(fmt.Sprintf("%s-barrier-%d", t.name, t.barriers))
}

// produceAs returns the outcome of producing one record with SCRAM-SHA-512.
func (t *trial) produceAs(ctx context.Context, user, password, topic string) error {
	ca, err := os.ReadFile(t.security.path(caFile))
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	client, err := kgo.NewClient(kgo.SeedBrokers(t.security.saslSeeds...), kgo.DialTLSConfig(&tls.Config{RootCAs: roots}),
		kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.Ping(ctx); err != nil {
		return err
	}
	return client.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr()
}
