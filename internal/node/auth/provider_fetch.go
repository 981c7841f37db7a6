package auth

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// fetchTimeout covers the discovery document and the keys together.
const fetchTimeout = 10 * time.Second

// fetchKeys returns the members of a provider's JSON Web Key Set.
func fetchKeys(ctx context.Context, config nodeapi.OIDCProvider) ([]json.RawMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}, MaxResponseHeaderBytes: 64 << 10,
	}
	defer transport.CloseIdleConnections()
	if config.CAs != "" {
		transport.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(config.CAs)) {
			return nil, errors.New("the provider's CAs have no PEM certificate")
		}
	}
	// A redirect could lead to plaintext, where anyone on the path can substitute keys.
	client := &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

	keysURL := config.KeysURL
	if keysURL == "" {
		var discovered struct {
			Issuer  string `json:"issuer"`
			KeysURL string `json:"jwks_uri"`
		}
		if err := getJSON(ctx, client, strings.TrimSuffix(config.Issuer, "/")+"/.well-known/openid-configuration", &discovered); err != nil {
			return nil, err
		}
		if discovered.Issuer != config.Issuer { // OpenID Connect Discovery 1.0, section 4.3
			return nil, fmt.Errorf("the provider calls itself %.200q instead of %q; set the issuer to the iss claim of its tokens", discovered.Issuer, config.Issuer)
		}
		keysURL = discovered.KeysURL
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	err := getJSON(ctx, client, keysURL, &set)
	return set.Keys, err
}

func getJSON(ctx context.Context, client *http.Client, url string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil || request.URL.Scheme != "https" {
		return fmt.Errorf("%.200q is not an https:// URL; set the URL of the provider's keys", url)
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %.200s returned status %d", request.URL.Redacted(), response.StatusCode)
	}
	body, err := readLimited(response.Body)
	if err == nil {
		err = json.Unmarshal(body, into)
	}
	if err != nil {
		return fmt.Errorf("read the JSON at %.200s: %w", request.URL.Redacted(), err)
	}
	return nil
}
