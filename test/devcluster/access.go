package devcluster

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/wire/clientconfig"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/identity"
)

// Login returns the options, apart from the addresses, with which a Kafka client logs in as a User, named NAME or
// NAMESPACE/NAME.
func (c *Cluster) Login(ctx context.Context, rs *hwv1alpha1.ReplicaSet, user string) ([]kgo.Opt, error) {
	u, err := session.AwaitUser(ctx, c.Client, omission.InForce(rs), user)
	if err != nil {
		return nil, err
	}
	var secret corev1.Secret
	if err := c.Client.Get(ctx, client.ObjectKey{Namespace: u.Namespace, Name: u.SecretName()}, &secret); err != nil {
		return nil, err
	}
	config, err := clientconfig.Parse(secret.Data[hwv1alpha1.UserKeyJavaConfig])
	if err != nil {
		return nil, fmt.Errorf("the client configuration of User %s: %w", user, err)
	}
	return config.Options(), nil
}

func (c *Cluster) certificate(ctx context.Context, rs *hwv1alpha1.ReplicaSet, holder identity.Identity) (*mtls.Store, error) {
	name := specs.ViewerSecretName(rs)
	switch holder.Role {
	case identity.Operator:
		name = specs.OperatorSecretName(rs)
	case identity.Node:
		name = specs.NodeSecretName(rs, int32(holder.NodeID))
	default:
	}
	files, err := c.secret(ctx, rs, name)
	if err != nil {
		return nil, err
	}
	holder.Scope = specs.Scope(rs)
	store := mtls.NewStore(holder, time.Now)
	if _, err := store.Set(files); err != nil {
		return nil, fmt.Errorf("the certificate in Secret %s: %w", name, err)
	}
	return store, nil
}

func (c *Cluster) secret(ctx context.Context, rs *hwv1alpha1.ReplicaSet, name string) (map[string][]byte, error) {
	var secret corev1.Secret
	err := c.Client.Get(ctx, client.ObjectKey{Namespace: rs.Namespace, Name: name}, &secret)
	return secret.Data, err
}
