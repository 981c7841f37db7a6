package user

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/identity"
)

// credentials are the secret parts of a User's Secret. A User has a password, a certificate with its key, or neither.
type credentials struct {
	password, certificate, key string
}

// endpoint describes a listener to a client. The zero value is no listener.
type endpoint struct {
	listener, bootstrap string
	tls                 bool
	// mechanism is the SASL mechanism, or empty for a client certificate.
	mechanism string
	// ca is empty if the client uses its system's CAs.
	ca string
}

const protocolSASLPlaintext = "SASL_PLAINTEXT"

func (e endpoint) protocol() string {
	switch {
	case e.mechanism == "":
		return "SSL"
	case e.tls:
		return "SASL_SSL"
	}
	return protocolSASLPlaintext
}

// settings maps configuration keys to values. An empty value is the same as an absent one.
type settings map[string]string

func (s settings) with(more settings) settings {
	all := maps.Clone(s)
	maps.Copy(all, more)
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	return all
}

func (s settings) lines(escape func(string) string) string {
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(s)) {
		fmt.Fprintf(&text, "%s=%s\n", key, escape(s[key]))
	}
	return text.String()
}

// All values are ASCII and none starts with a space, so these are the only characters that need an escape.
var (
	escapeProperty = strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace
	escapeJAAS     = strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
)

// secretData returns the content of a User's Secret. It has only the credentials while there is no endpoint.
func secretData(u *hwv1alpha1.User, c credentials, e endpoint) map[string][]byte {
	files := settings{hwv1alpha1.UserKeyPassword: c.password, hwv1alpha1.UserKeyCertificate: c.certificate, hwv1alpha1.UserKeyPrivateKey: c.key}
	username := ifSet(c.password, u.EffectiveUsername())
	files[hwv1alpha1.UserKeyUsername] = username
	if u.Spec.Authentication.Type == hwv1alpha1.UserServiceAccount {
		files[hwv1alpha1.UserKeyAudience] = identity.Scope{Namespace: u.ReplicaSetKey().Namespace, Name: u.Spec.ReplicaSetRef.Name}.Audience()
	}
	var connection settings
	if e.bootstrap != "" {
		common := settings{
			hwv1alpha1.UserKeyBootstrapServers: e.bootstrap, hwv1alpha1.UserKeySecurityProtocol: e.protocol(), hwv1alpha1.UserKeySASLMechanism: e.mechanism,
		}
		java := common.with(javaSettings(u, c, e))
		librdkafka := common.with(settings{"sasl.username": username, "sasl.password": c.password})
		// A map of strings always has a JSON form.
		inline, _ := json.MarshalIndent(librdkafka.with(settings{"ssl.ca.pem": e.ca, "ssl.certificate.pem": c.certificate, "ssl.key.pem": c.key}), "", "  ")
		// kcat's file has no escapes and no continuation lines, so it cannot hold PEM.
		kcat := librdkafka.with(settings{
			"ssl.ca.location":          ifSet(e.ca, hwv1alpha1.UserKeyCA),
			"ssl.certificate.location": ifSet(c.certificate, hwv1alpha1.UserKeyCertificate),
			"ssl.key.location":         ifSet(c.key, hwv1alpha1.UserKeyPrivateKey),
		})
		connection = common.with(settings{
			hwv1alpha1.UserKeyCA:               e.ca,
			hwv1alpha1.UserKeySASLJAASConfig:   java[hwv1alpha1.UserKeySASLJAASConfig],
			hwv1alpha1.UserKeyJavaConfig:       java.lines(escapeProperty),
			hwv1alpha1.UserKeyLibrdkafkaConfig: string(inline) + "\n",
		})
		if e.mechanism != mechanismOAuthBearer { // kcat cannot read a token from a file.
			connection[hwv1alpha1.UserKeyKcatConfig] = kcat.lines(func(value string) string { return value })
		}
	}
	data := map[string][]byte{}
	for key, value := range files.with(connection) {
		data[key] = []byte(value)
	}
	return data
}

func javaSettings(u *hwv1alpha1.User, c credentials, e endpoint) settings {
	const security = "org.apache.kafka.common.security."
	s := settings{
		"ssl.truststore.type": ifSet(e.ca, "PEM"), "ssl.truststore.certificates": e.ca,
		"ssl.keystore.type": ifSet(c.key, "PEM"), "ssl.keystore.certificate.chain": c.certificate, "ssl.keystore.key": c.key,
	}
	login := fmt.Sprintf(` required username="%s" password="%s";`, escapeJAAS(u.EffectiveUsername()), escapeJAAS(c.password))
	switch e.mechanism {
	case "":
	case mechanismOAuthBearer:
		s[hwv1alpha1.UserKeySASLJAASConfig] = security + "oauthbearer.OAuthBearerLoginModule required;"
		s["sasl.login.callback.handler.class"] = security + "oauthbearer.OAuthBearerLoginCallbackHandler"
		s["sasl.oauthbearer.token.endpoint.url"] = "file://" + cmp.Or(secretSpec(u).TokenPath, hwv1alpha1.DefaultTokenPath)
	case mechanismPlain:
		s[hwv1alpha1.UserKeySASLJAASConfig] = security + "plain.PlainLoginModule" + login
	default:
		s[hwv1alpha1.UserKeySASLJAASConfig] = security + "scram.ScramLoginModule" + login
	}
	return s
}

// ifSet returns value, or "" if condition is empty.
func ifSet(condition, value string) string {
	if condition == "" {
		return ""
	}
	return value
}
