package user

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/magiconair/properties"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func TestSecretHasTheKeysOfItsType(t *testing.T) {
	const connection = "bootstrap.servers client.properties librdkafka.json security.protocol "
	for name, c := range map[string]struct {
		kind hwv1alpha1.UserAuthenticationType
		credentials
		endpoint
		want string
	}{
		"no listener": {hwv1alpha1.UserPassword, credentials{password: "p"}, endpoint{}, "username password"},
		"SASL_PLAINTEXT": {hwv1alpha1.UserPassword, credentials{password: "p"}, endpoint{bootstrap: "b:1", mechanism: "SCRAM-SHA-256"},
			connection + "username password kcat.conf sasl.mechanism sasl.jaas.config"},
		"SSL": {hwv1alpha1.UserCertificate, credentials{certificate: "c", key: "k"}, endpoint{bootstrap: "b:1", tls: true, ca: "ca"},
			connection + "tls.crt tls.key ca.crt kcat.conf"},
		"SASL_SSL": {hwv1alpha1.UserServiceAccount, credentials{}, endpoint{bootstrap: "b:1", tls: true, mechanism: mechanismOAuthBearer},
			connection + "audience sasl.mechanism sasl.jaas.config"},
	} {
		data := secretData(newUser(c.kind, "1"), c.credentials, c.endpoint)
		if got := slices.Sorted(maps.Keys(data)); !slices.Equal(got, slices.Sorted(strings.FieldsSeq(c.want))) {
			t.Errorf("%s: keys %v", name, got)
		}
		if got := string(data[hwv1alpha1.UserKeySecurityProtocol]); c.bootstrap != "" && got != name {
			t.Errorf("%s: protocol %s", name, got)
		}
	}
}

func TestConfigurationsPreserveEveryCharacter(t *testing.T) {
	const password, ca = `a"b\n; c=#'`, "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n"
	data := secretData(newUser(hwv1alpha1.UserPassword, "1"), credentials{password: password}, endpoint{bootstrap: "[::1]:1", tls: true, mechanism: mechanismPlain, ca: ca})

	java, err := properties.Load(data[hwv1alpha1.UserKeyJavaConfig], properties.ISO_8859_1)
	if err != nil {
		t.Fatal(err)
	}
	if want := map[string]string{
		"bootstrap.servers": "[::1]:1", "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN",
		"sasl.jaas.config":    `org.apache.kafka.common.security.plain.PlainLoginModule required username="orders" password="a\"b\\n; c=#'";`,
		"ssl.truststore.type": "PEM", "ssl.truststore.certificates": ca,
	}; !maps.Equal(java.Map(), want) {
		t.Errorf("client.properties: %q", java.Map())
	}
	var librdkafka map[string]string
	if err := json.Unmarshal(data[hwv1alpha1.UserKeyLibrdkafkaConfig], &librdkafka); err != nil || librdkafka["sasl.password"] != password || librdkafka["ssl.ca.pem"] != ca {
		t.Errorf("librdkafka.json: %q, %v", librdkafka, err)
	}
	if kcat := string(data[hwv1alpha1.UserKeyKcatConfig]); !strings.Contains(kcat, "\nsasl.password="+password+"\n") || !strings.Contains(kcat, "\nssl.ca.location=ca.crt\n") {
		t.Errorf("kcat.conf: %s", kcat)
	}
}

func TestSelectListener(t *testing.T) {
	set := &resolved.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{ClientAccess: hwv1alpha1.ClientAccessOpen}}
	add := func(name, bootstrap string, methods ...hwv1alpha1.AuthenticationMethod) {
		set.Spec.Listeners = new(append(set.Spec.DeclaredListeners(), hwv1alpha1.Listener{Name: name, TLS: true, Authentication: methods}))
		set.Status.Listeners = append(set.Status.Listeners, hwv1alpha1.ListenerStatus{
			Name: name, Bootstrap: bootstrap, Security: &hwv1alpha1.ListenerSecurity{TLS: true, Authentication: methods},
		})
	}
	add("open", "open:1")
	add("scram", "scram:1", hwv1alpha1.AuthenticationPlain, hwv1alpha1.AuthenticationScramSHA256)
	add("plain", "plain:1", hwv1alpha1.AuthenticationPlain)
	add("mutual", "", hwv1alpha1.AuthenticationCertificate)
	for _, c := range []struct {
		kind         hwv1alpha1.UserAuthenticationType
		wanted, want string
	}{
		{hwv1alpha1.UserPassword, "", "scram scram:1 SCRAM-SHA-256"},
		{hwv1alpha1.UserPassword, "plain", "plain plain:1 PLAIN"},
		{hwv1alpha1.UserPassword, "open", ""},
		{hwv1alpha1.UserCertificate, "", "mutual"},
		{hwv1alpha1.UserServiceAccount, "", ""},
	} {
		u := newUser(c.kind, "1")
		u.Spec.Secret = &hwv1alpha1.UserSecret{Listener: c.wanted}
		got := ""
		if listener, e := selectListener(set, u); listener != nil {
			got = strings.TrimSpace(listener.Name + " " + e.bootstrap + " " + e.mechanism)
		}
		if got != c.want {
			t.Errorf("%s on %q: got %q, want %q", c.kind, c.wanted, got, c.want)
		}
	}
}

func TestASecretKeepsItsEndpointUntilTheListenerIsRemoved(t *testing.T) {
	set, u := &resolved.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{ClientAccess: hwv1alpha1.ClientAccessOpen}}, newUser(hwv1alpha1.UserPassword, "1")
	set.Status.Listeners = []hwv1alpha1.ListenerStatus{
		{Name: "port-9096", State: hwv1alpha1.ListenerRemoving, Applied: `{"name":"a","authentication":["ScramSHA512"]}`},
	}
	u.Status.Listener = "a"
	secret := map[string][]byte{hwv1alpha1.UserKeyBootstrapServers: []byte("a:1")}
	for _, want := range []string{"a:1", ""} {
		e, problem, err := new(Reconciler).endpoint(t.Context(), &observed{set: set}, u, secret)
		if e.bootstrap != want || problem == "" || err != nil {
			t.Errorf("got %+v, %q and %v, want the address %q and a problem", e, problem, err, want)
		}
		set.Status.Listeners = nil
	}
}
