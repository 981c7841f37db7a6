package tokenkeys

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"k8s.io/client-go/rest"
)

// The ClusterRole system:service-account-issuer-discovery allows these paths. Kubernetes binds it to all ServiceAccounts.
const (
	discoveryPath = "/.well-known/openid-configuration"
	keysPath      = "/openid/v1/jwks"
)

const (
	// refreshInterval is short because the keys cannot be watched, and an API server may sign with a new one immediately.
	refreshInterval = 10 * time.Second
	fetchTimeout    = 5 * time.Second

	// maxKeys is the brokers' limit. maxResponseBytes leaves room for the rest of their ConfigMap.
	maxKeys          = 64
	maxResponseBytes = 256 << 10
)

// Source caches the keys. It is safe for concurrent use.
type Source struct {
	client *http.Client
	server *url.URL

	mu   sync.Mutex
	last Result
}

// Result is the state of a Source.
type Result struct {
	// Keys is a JSON Web Key Set with the additional member "issuer", from the last fetch that succeeded. It is empty
	// if none did.
	Keys string
	// Err is the error of the last fetch.
	Err error
	// Next is the time from which Get fetches again.
	Next time.Time
}

// New returns a Source that contacts only the API server of config. It follows neither redirects nor jwks_uri, which
// often names a host outside the cluster that must not receive the operator's credentials.
func New(config *rest.Config) (*Source, error) {
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, fmt.Errorf("create a client for the ServiceAccount keys: %w", err)
	}
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("create a client for the ServiceAccount keys: %w", err)
	}
	noRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Source{client: &http.Client{Transport: transport, CheckRedirect: noRedirects}, server: server}, nil
}

// Get returns the keys, and fetches them first if that is due.
func (s *Source) Get(ctx context.Context, now time.Time) Result {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Before(s.last.Next) {
		return s.last
	}
	if keys, err := s.fetch(ctx); err != nil {
		s.last.Err, s.last.Next = err, now.Add(refreshInterval)
	} else {
		s.last = Result{Keys: keys, Next: now.Add(refreshInterval)}
	}
	return s.last
}

func (s *Source) fetch(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	var discovery, set struct {
		Issuer string            `json:"issuer"`
		Keys   []json.RawMessage `json:"keys"`
	}
	if err := s.get(ctx, discoveryPath, &discovery); err != nil {
		return "", fmt.Errorf("GET %s: %w", discoveryPath, err)
	}
	if err := s.get(ctx, keysPath, &set); err != nil {
		return "", fmt.Errorf("GET %s: %w", keysPath, err)
	}
	if set.Issuer = discovery.Issuer; set.Issuer == "" {
		return "", fmt.Errorf("GET %s: the response has no issuer", discoveryPath)
	}
	if len(set.Keys) == 0 || len(set.Keys) > maxKeys {
		return "", fmt.Errorf("GET %s: the response has %d keys; brokers accept 1 to %d", keysPath, len(set.Keys), maxKeys)
	}
	// API servers can list the same keys in different orders.
	slices.SortFunc(set.Keys, func(a, b json.RawMessage) int { return bytes.Compare(a, b) })
	text, err := json.Marshal(set)
	return string(text), err
}

func (s *Source) get(ctx context.Context, path string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.server.JoinPath(path).String(), nil)
	if err != nil {
		return err
	}
	response, err := s.client.Do(request)
	if err != nil {
		return errors.Unwrap(err) // The caller names the request.
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusForbidden:
		return errors.New("access denied; bind the ClusterRole system:service-account-issuer-discovery to the operator's ServiceAccount")
	case http.StatusNotFound:
		return errors.New("not found; the API server serves it only if its --service-account-issuer is an https URL")
	default:
		return fmt.Errorf("unexpected status %d", response.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	switch {
	case err != nil:
		return err
	case len(body) > maxResponseBytes:
		return fmt.Errorf("the response exceeds %d bytes", maxResponseBytes)
	}
	return json.Unmarshal(body, into)
}
