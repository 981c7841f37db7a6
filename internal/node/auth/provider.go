package auth

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// ProviderPollInterval is how often Provider.Poll must be called. It bounds the rate at which clients can cause fetches.
	ProviderPollInterval = time.Second
	// The keys are fetched refreshInterval after a success, which withdraws removed ones, and retryInterval after a failure.
	refreshInterval, retryInterval = 5 * time.Minute, 10 * time.Second
)

// ProviderOptions configure a Provider.
type ProviderOptions struct {
	Listener string
	// ConfigFile holds a nodeapi.OIDCProvider. It may change at any time.
	ConfigFile string
	// KeysFile, if set, keeps the keys for a broker that restarts while the provider is unavailable.
	KeysFile string
	Logger   *slog.Logger
}

// Provider verifies the tokens of one listener's OIDC provider, and keeps that provider's keys current. Only a
// successful fetch or another provider replaces the keys, so an outage does not affect tokens that they verify.
// Its methods are safe for concurrent use, except that calls of Poll must not overlap.
type Provider struct {
	ProviderOptions
	authenticator *Authenticator
	state         atomic.Pointer[providerState]

	mu sync.Mutex
	// awaited is the fetch that logins are waiting for. It has not started yet, so it finds the key of any token that exists.
	awaited *keyFetch

	// These belong to Poll.
	configText, keysText []byte
	due                  time.Time
}

// providerState is immutable.
type providerState struct {
	config nodeapi.OIDCProvider
	keys   *keySet // nil until they have been fetched or loaded
	// problem is why the last attempt to update the keys failed.
	problem error
}

type keyFetch struct {
	done chan struct{}
	err  error
}

// storedKeys is the content of KeysFile. The keys count only for the source that they came from.
type storedKeys struct {
	Issuer  string            `json:"issuer"`
	KeysURL string            `json:"keysURL,omitempty"`
	Keys    []json.RawMessage `json:"keys"`
}

// Provider returns a verifier that has read its files, and has not contacted the provider yet.
func (a *Authenticator) Provider(options ProviderOptions) *Provider {
	p := &Provider{ProviderOptions: options, authenticator: a}
	p.state.Store(&providerState{})
	if err := p.reload(); err != nil {
		p.fail(err)
	}
	return p
}

// Problem reports why the keys cannot be updated, if they cannot.
func (p *Provider) Problem() (nodeapi.OIDCProblem, bool) {
	s := p.state.Load()
	if s.problem == nil {
		return nodeapi.OIDCProblem{}, false
	}
	// The provider chooses parts of the error, such as the URL of its keys.
	return nodeapi.OIDCProblem{Listener: p.Listener, HasKeys: s.keys != nil, Message: fmt.Sprintf("%.1024s", s.problem)}, true
}

// Poll applies a changed ConfigFile, and fetches the keys if they are due or a login waits for them.
func (p *Provider) Poll(ctx context.Context) {
	p.mu.Lock()
	awaited := p.awaited
	p.awaited = nil
	p.mu.Unlock()

	// While the file is unreadable, the keys still follow the provider of the previous settings.
	now, unreadable := p.authenticator.options.Now, p.reload()
	err, configured := unreadable, p.state.Load().config.Issuer != ""
	// The wall clock may have been set back.
	if wait := p.due.Sub(now()); configured && (awaited != nil || wait <= 0 || wait > refreshInterval) {
		if err = p.update(ctx); err == nil {
			p.due = now().Add(refreshInterval)
		} else {
			p.due = now().Add(retryInterval)
		}
	}
	if problem := cmp.Or(unreadable, err); problem != nil && ctx.Err() == nil {
		p.fail(problem)
	}
	if awaited != nil {
		awaited.err = err
		close(awaited.done)
	}
}

// awaitFetch returns the result of a fetch that starts after the call.
func (p *Provider) awaitFetch(ctx context.Context) error {
	p.mu.Lock()
	if p.awaited == nil {
		p.awaited = &keyFetch{done: make(chan struct{})}
	}
	fetch := p.awaited
	p.mu.Unlock()
	select {
	case <-fetch.done:
		return fetch.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// reload leaves the previous settings in place if the file is missing or invalid.
func (p *Provider) reload() error {
	text, err := readKeyFile(p.ConfigFile)
	if err == nil && p.configText != nil && bytes.Equal(text, p.configText) {
		return nil
	}
	p.configText = nil // so that the end of the problem causes a fetch
	if err != nil {
		return fmt.Errorf("read the provider's settings: %w", err)
	}
	var config nodeapi.OIDCProvider
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields() // A setting from a later release may restrict the tokens.
	if err := decoder.Decode(&config); err != nil {
		return fmt.Errorf("read the provider's settings from %s: %w", p.ConfigFile, err)
	}
	if config.Issuer == "" || len(config.Principals) == 0 {
		return fmt.Errorf("%s must have an issuer and principals", p.ConfigFile)
	}
	next := *p.state.Load()
	if config.Issuer != next.config.Issuer || config.KeysURL != next.config.KeysURL {
		next.keys = p.loadKeys(config)
	}
	next.config, p.configText, p.due = config, text, time.Time{}
	p.publish(&next)
	return nil
}

// loadKeys returns nil unless KeysFile has valid keys of the provider.
func (p *Provider) loadKeys(config nodeapi.OIDCProvider) *keySet {
	var stored storedKeys
	p.keysText, _ = readKeyFile(p.KeysFile) // The next fetch replaces a file that is missing or corrupt.
	if json.Unmarshal(p.keysText, &stored) != nil || stored.Issuer != config.Issuer || stored.KeysURL != config.KeysURL {
		return nil
	}
	keys, _ := newKeySet(stored.Issuer, nil, stored.Keys)
	return keys
}

func (p *Provider) update(ctx context.Context) error {
	previous := p.state.Load()
	config := previous.config
	fetched, err := fetchKeys(ctx, config)
	if err != nil {
		return err
	}
	keys, err := newKeySet(config.Issuer, nil, fetched)
	if err != nil {
		return fmt.Errorf("the provider's key set is unusable: %w", err)
	}
	if previous.problem != nil || previous.keys == nil || !slices.EqualFunc(previous.keys.keys, keys.keys, signingKey.equal) {
		p.Logger.Info("loaded the OIDC provider's keys", "listener", p.Listener, "issuer", config.Issuer, "keys", len(keys.keys))
		p.publish(&providerState{config: config, keys: keys})
	}
	if err := p.storeKeys(storedKeys{config.Issuer, config.KeysURL, fetched}); err != nil {
		p.Logger.Warn("failed to store the OIDC provider's keys; after a restart, logins depend on the provider", "listener", p.Listener, "error", err)
	}
	return nil
}

func (p *Provider) storeKeys(keys storedKeys) error {
	text, err := json.Marshal(keys)
	if err != nil || p.KeysFile == "" || bytes.Equal(text, p.keysText) {
		return err
	}
	if err = vfs.WriteFileAtomic(vfs.OS(), p.KeysFile, text); err == nil {
		p.keysText = text
	}
	return err
}

func (p *Provider) fail(problem error) {
	next := *p.state.Load()
	if next.problem == nil {
		p.Logger.Warn("failed to update the OIDC provider's keys; retrying", "listener", p.Listener, "acceptingTokens", next.keys != nil, "error", problem)
	}
	next.problem = problem
	p.state.Store(&next)
}

func (p *Provider) publish(next *providerState) {
	p.state.Store(next)
	p.authenticator.options.Revalidate()
}

var errProviderUnavailable = errors.New("the broker does not have the token's key, and cannot fetch the OIDC provider's keys")
