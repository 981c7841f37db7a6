package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/go-jose/go-jose/v4"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// keycloakRealm has the client app, whose tokens have the brokers' audience, and other, whose tokens lack it.
const keycloakRealm = `{"realm": "main", "enabled": true, "accessTokenLifespan": 3600, "clients": [
	{"clientId": "app", "secret": %[1]q, "serviceAccountsEnabled": true, "protocolMappers": [{
		"name": "kafka", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper",
		"config": {"included.custom.audience": "kafka", "access.token.claim": "true"}}]},
	{"clientId": "other", "secret": %[1]q, "serviceAccountsEnabled": true}]}`

// keycloakTrial runs the Java client with tokens from a real provider, whose certificate is from a private CA.
type keycloakTrial struct {
	*quickStart
	url    string
	http   *http.Client
	server *process
}

func runKeycloak(t *trial) {
	k := &keycloakTrial{quickStart: &quickStart{trial: t, client: clients[0], topic: t.name + "-topic", group: t.name + "-group"}}
	t.version = strings.TrimPrefix(filepath.Base(t.installed["keycloak"]), "keycloak-")
	for _, step := range []step[*keycloakTrial]{
		{"start", (*keycloakTrial).prepare},
		{"client credentials", (*keycloakTrial).roundTrip},
		{"other audience", (*keycloakTrial).otherAudience},
		{"key rotation", (*keycloakTrial).rotateKey},
		{"broker restarts during an outage", (*keycloakTrial).outage},
	} {
		t.step(step.name, func() error {
			if t.isKafka { // Its brokers cannot be given a provider while they run.
				return errNotApplicable
			}
			return step.run(k)
		})
	}
}

func (k *keycloakTrial) prepare() error {
	s := k.security
	address, addressErr := k.addresses.Free()
	ca, caErr := os.ReadFile(s.path(caFile))
	if err := errors.Join(addressErr, caErr); err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	k.url, k.http = "https://"+address, &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	host, port, _ := net.SplitHostPort(address)
	k.variables = []string{
		"KC_BOOTSTRAP_ADMIN_USERNAME=admin", "KC_BOOTSTRAP_ADMIN_PASSWORD=" + s.password, "JAVA_OPTS=-Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1",
		"DBUS_SYSTEM_BUS_ADDRESS=unix:path=" + filepath.Join(k.dir, "no-bus"), // as in install.sh
	}
	var err error
	if k.server, err = k.start("keycloak", k.installed["keycloak"]+"/bin/kc.sh", "start", "--optimized", "--cache=local", "--hostname="+k.url,
		"--http-host="+host, "--https-port="+port, "--https-certificate-file="+s.path(serverFile), "--https-certificate-key-file="+s.path(serverFile)); err != nil {
		return err
	}
	provider, _ := json.Marshal(nodeapi.OIDCProvider{
		Issuer: k.url + "/realms/main", CAs: string(ca), Audiences: []string{"kafka"}, Principals: []nodeapi.OIDCPrincipal{{Claim: "azp", Prefix: "sso/"}},
	})
	return inOrder(
		func() error {
			return k.await("Keycloak to start", func(context.Context) error { _, err := k.adminToken(); return err })
		},
		func() error { return k.administer("", fmt.Sprintf(keycloakRealm, s.password)) },
		func() error { return os.WriteFile(s.path(providerFile), provider, 0o600) },
		func() error {
			return k.allow("sso/app", kmsg.ACLResourceTypeTopic, k.topic, kmsg.ACLOperationRead, kmsg.ACLOperationWrite)
		},
		func() error { return k.allow("sso/app", kmsg.ACLResourceTypeGroup, k.group, kmsg.ACLOperationRead) },
		func() error { return k.createTopic(k.topic) },
		k.awaitKeys,
	)
}

// awaitKeys waits until each broker has read the provider's file, which its stored keys show.
func (k *keycloakTrial) awaitKeys() error {
	return k.await("the brokers to store the provider's keys", func(context.Context) (err error) {
		for i := range k.security.saslSeeds {
			_, statErr := os.Stat(k.security.providerKeys(i))
			err = cmp.Or(err, statErr)
		}
		return err
	})
}

// logInAs has the Java client request its own tokens, as docs/authentication.md#oidc describes.
func (k *keycloakTrial) logInAs(clientID string) error {
	s, endpoint := k.security, k.tokenEndpoint("main")
	if err := k.logIn(login{mechanism: oauthBearer}); err != nil {
		return err
	}
	k.variables = append(k.variables, "JAVA_TOOL_OPTIONS=-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="+endpoint)
	return appendFile(k.loginProperties(), fmt.Sprintf("sasl.oauthbearer.token.endpoint.url=%s\n"+
		"sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required clientId=%q clientSecret=%q "+
		"ssl.truststore.type=\"PEM\" ssl.truststore.location=%q;\n", endpoint, clientID, s.password, s.path(caFile)))
}

func (k *keycloakTrial) roundTrip() error {
	return inOrder(func() error { return k.logInAs("app") }, k.produce, k.subscribe, k.commit, k.leave(0))
}

func (k *keycloakTrial) otherAudience() error {
	if err := k.logInAs("other"); err != nil {
		return err
	}
	return k.awaitComplaint(append(k.client.driver(k.trial), "produce", k.bootstrap(), k.topic, "0", "1"), "invalid_token")
}

// rotateKey adds a key, with which Keycloak signs immediately. The Java client would not retry a rejection.
func (k *keycloakTrial) rotateKey() error {
	before, beforeErr := k.signingKey()
	rotateErr := k.administer("/main/components",
		`{"name": "next", "providerId": "rsa-generated", "providerType": "org.keycloak.keys.KeyProvider", "config": {"priority": ["200"]}}`)
	after, afterErr := k.signingKey()
	if err := errors.Join(beforeErr, rotateErr, afterErr); err != nil {
		return err
	}
	if after == before {
		return fmt.Errorf("the provider still signs with the key %s", before)
	}
	return k.roundTrip()
}

func (k *keycloakTrial) outage() error {
	token, err := k.appToken()
	if err != nil {
		return err
	}
	k.server.kill()
	for _, b := range k.brokers {
		b.Crash()
	}
	for _, b := range k.brokers {
		err = errors.Join(err, b.Start())
	}
	if err = errors.Join(err, os.WriteFile(k.security.path(tokenFile), []byte(token), 0o600)); err != nil {
		return err
	}
	return inOrder(func() error { return k.awaitHealthy(k.topic) }, func() error { return k.logIn(login{mechanism: oauthBearer}) }, k.produce, k.subscribe)
}

func (k *keycloakTrial) signingKey() (string, error) {
	token, err := k.appToken()
	if err != nil {
		return "", err
	}
	signed, err := jose.ParseSignedCompact(token, []jose.SignatureAlgorithm{jose.RS256})
	if err != nil {
		return "", err
	}
	return signed.Signatures[0].Header.KeyID, nil
}

func (k *keycloakTrial) tokenEndpoint(realm string) string {
	return k.url + "/realms/" + realm + "/protocol/openid-connect/token"
}

func (k *keycloakTrial) appToken() (string, error) {
	return k.token("main", url.Values{"grant_type": {"client_credentials"}, "client_id": {"app"}, "client_secret": {k.security.password}})
}

func (k *keycloakTrial) adminToken() (string, error) {
	return k.token("master", url.Values{"grant_type": {"password"}, "client_id": {"admin-cli"}, "username": {"admin"}, "password": {k.security.password}})
}

func (k *keycloakTrial) token(realm string, form url.Values) (string, error) {
	body, err := k.post(k.tokenEndpoint(realm), form.Encode(), http.Header{"Content-Type": {"application/x-www-form-urlencoded"}})
	if err != nil {
		return "", err
	}
	var response struct {
		Token string `json:"access_token"`
	}
	err = json.Unmarshal(body, &response)
	return response.Token, err
}

// administer creates an object below /admin/realms.
func (k *keycloakTrial) administer(path, object string) error {
	token, err := k.adminToken()
	if err == nil {
		_, err = k.post(k.url+"/admin/realms"+path, object, http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + token}})
	}
	return err
}

func (k *keycloakTrial) post(target, body string, header http.Header) ([]byte, error) {
	ctx, cancel := context.WithTimeout(k.ctx, patience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, target, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = header
	response, err := k.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("POST %s: %s: %s", target, response.Status, content)
	}
	return content, err
}
