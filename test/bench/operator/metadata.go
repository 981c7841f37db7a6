package operator

import (
	"context"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/test/workload"
)

// commit is a committed state, dated to when the quorum leader appended its last record.
type commit struct {
	at    time.Time
	image *metadata.Image
}

// metadataLog records the changes of a ReplicaSet's metadata with an observer of its own.
type metadataLog struct {
	*workload.Follower

	mu      sync.Mutex
	commits []commit
}

// voters returns a dialer that resolves pod names and authenticates as the operator does, and the addresses of a ReplicaSet's voters.
func (b *bench) voters(ctx context.Context, name string) (dialer *wire.Dialer, addresses []string, _ error) {
	set := b.statuses.latest(name)
	for _, id := range set.Status.Quorum.Voters {
		addresses = append(addresses, net.JoinHostPort(specs.Host(set, id), strconv.Itoa(int(specs.PortController))))
	}
	var secret corev1.Secret
	if err := b.client.Get(ctx, client.ObjectKey{Namespace: set.Namespace, Name: specs.OperatorSecretName(set)}, &secret); err != nil {
		return nil, nil, err
	}
	store := mtls.NewStore(identity.Identity{Scope: specs.Scope(set), Role: identity.Operator}, time.Now)
	if _, err := store.Set(secret.Data); err != nil {
		return nil, nil, err
	}
	hosts, err := wire.OpenHostTable(filepath.Join(b.Dir(), "hosts", b.operatorSpec.Name))
	return &wire.Dialer{Hosts: hosts, Secure: store.Secure, ClientID: "benchoperator"}, addresses, err
}

func (b *bench) observe(ctx context.Context, set string) (*metadataLog, error) {
	dialer, addresses, err := b.voters(ctx, set)
	if err != nil {
		return nil, err
	}
	l := &metadataLog{}
	l.Follower, err = workload.Follow(ctx, observer.Config{
		Bootstrap: func() []string { return addresses }, Dialer: dialer,
		OnState: func(s observer.State) {
			if s.Status == observer.Failed {
				b.logf("the metadata observer failed: %v", s.Err)
			}
		},
		OnStep: func(s observer.Step) {
			if s.Delta.Changed() {
				l.mu.Lock()
				defer l.mu.Unlock()
				l.commits = append(l.commits, commit{time.UnixMilli(s.Timestamp), s.New})
			}
		},
	})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, l.Stop)
	return l, nil
}

// since returns the commits from a time on, and forgets earlier ones.
func (l *metadataLog) since(start time.Time) []commit {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commits = slices.DeleteFunc(l.commits, func(c commit) bool { return c.at.Before(start.Truncate(time.Millisecond)) })
	return slices.Clone(l.commits)
}
