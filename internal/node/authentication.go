package node

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/node/auth"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/restore"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// serviceAccountKeysInterval is how often a broker reads Security.ServiceAccountKeysFile.
const serviceAccountKeysInterval = time.Second

// rosterInterval is how often a broker reads access.RosterFile. It delays the clients of a User that is new in the file.
const rosterInterval = 250 * time.Millisecond

// openAuthenticator returns nil if no client listener authenticates.
func (n *Node) openAuthenticator() (*auth.Authenticator, error) {
	if !slices.ContainsFunc(n.cfg.clientListeners(), ClientListener.authenticates) {
		return nil, nil
	}
	options := auth.AuthenticatorOptions{Now: time.Now, Revalidate: func() { loop.Wake(n.revalidate) }}
	if slices.ContainsFunc(n.cfg.clientListeners(), ClientListener.acceptsTokens) {
		var err error
		if options.Scope, err = identity.ParseScope(n.cfg.Security.ReplicaSet); err != nil {
			return nil, err
		}
	}
	authenticator := auth.NewAuthenticator(options)
	if n.cfg.SharedFile != "" {
		if err := authenticator.LoadRoster(n.rosterFile()); err != nil {
			return nil, err
		}
	}
	n.quorum.SubscribeAccessControl(authenticator.MetadataChanged)
	return authenticator, nil
}

func (n *Node) rosterFile() string {
	return filepath.Join(filepath.Dir(n.cfg.SharedFile), access.RosterFile)
}

// followRoster reloads the list of Users until ctx ends.
func (n *Node) followRoster(ctx context.Context) {
	if n.broker.authenticator == nil || n.cfg.SharedFile == "" {
		return
	}
	failing := false
	loop.Every(ctx, rosterInterval, func() {
		err := n.broker.authenticator.LoadRoster(n.rosterFile())
		if err != nil && !failing {
			n.logger.Warn("the previous list of Users remains in effect", "error", err)
		}
		failing = err != nil
	})
}

// followNewerBackup keeps older volumes from reviving access that the bucket knows to be withdrawn. Call it before a
// client listener is bound.
func (n *Node) followNewerBackup(ctx context.Context) {
	b := n.broker
	if b.authenticator == nil || n.bucket == nil {
		return
	}
	b.authenticator.AwaitLater()
	superseded := restore.Superseded{
		Logger: n.logger, Own: n.bucket.own, Image: n.quorum.CommittedImage,
		Joined: b.tiering.Joined, Ahead: b.tiering.Ahead, Limit: b.authenticator.LimitTo,
	}
	n.running.Go(func() { superseded.Run(ctx) })
}

// closeRevokedSessions runs until ctx ends. It has a goroutine of its own because clients choose how many connections
// there are to check and close. Call it once all listeners are bound.
func (n *Node) closeRevokedSessions(ctx context.Context) {
	for loop.Wait(ctx, n.revalidate) {
		for _, server := range n.servers {
			server.Revalidate()
		}
	}
}

func (l ClientListener) authenticates() bool { return l.ClientCertificates || l.usesSASL() }

func (l ClientListener) acceptsTokens() bool { return slices.Contains(l.Mechanisms, "OAUTHBEARER") }

// requireAuthentication configures the authentication of a client listener whose TLS is already configured.
func (n *Node) requireAuthentication(cfg *wire.ServerConfig, l ClientListener) (err error) {
	if err := errors.Join(l.securityProblems(n.cfg.Security)...); err != nil {
		return err
	}
	if !l.authenticates() {
		return nil
	}
	authenticator := n.broker.authenticator
	if l.ClientCertificates {
		cfg.Session = func(conn net.Conn) (wire.Session, error) {
			credential, err := n.tls.store.VerifyClient(l.Name, conn.(*tls.Conn).ConnectionState().PeerCertificates)
			if err != nil {
				return wire.Session{}, err
			}
			session, err := authenticator.Certificate(credential)
			return authenticator.RequireRoster(session), err
		}
	}
	if cfg.SASL, err = authenticator.Mechanisms(l.Mechanisms); err != nil {
		return err
	}
	if l.OIDCFile != "" {
		provider := authenticator.Provider(auth.ProviderOptions{Listener: l.Name, ConfigFile: l.OIDCFile, KeysFile: l.OIDCKeysFile, Logger: n.logger})
		n.providers = append(n.providers, provider)
		cfg.SASL = provider.AddTo(cfg.SASL)
	}
	for i, mechanism := range cfg.SASL {
		cfg.SASL[i] = authenticator.RequireRosterOf(mechanism)
	}
	return nil
}

// followProviders keeps the keys of the OIDC providers current until ctx ends. Call it once all listeners are bound.
func (n *Node) followProviders(ctx context.Context) {
	n.facts.SetOIDC(func() (problems []nodeapi.OIDCProblem) {
		for _, provider := range n.providers {
			if problem, failing := provider.Report(); failing {
				problems = append(problems, problem)
			}
		}
		return problems
	})
	notify := func() {
		n.facts.Add(nodeapi.Fact{Kind: nodeapi.OIDCChanged, Time: n.clock.Wall().UTC(), Replica: n.cfg.NodeID})
	}
	for _, provider := range n.providers {
		notify()
		poll := func() {
			before, failed := provider.Report()
			provider.Poll(ctx)
			n.metrics.authentications.ObserveProvider(provider)
			after, fails := provider.Report()
			if fails != failed || after.HasKeys != before.HasKeys || after.Pending != before.Pending {
				notify()
			}
		}
		n.running.Go(func() { loop.Every(ctx, auth.ProviderPollInterval, poll) })
	}
}

// followServiceAccountKeys loads the keys, and reloads them until ctx ends. Call it once all listeners are bound.
func (n *Node) followServiceAccountKeys(ctx context.Context) {
	if slices.ContainsFunc(n.cfg.clientListeners(), ClientListener.acceptsTokens) {
		file := n.broker.authenticator.KeyFile(n.cfg.Security.ServiceAccountKeysFile, n.logger)
		file.Reload()
		n.running.Go(func() { loop.Every(ctx, serviceAccountKeysInterval, file.Reload) })
	}
}
