package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/devcluster"
)

// user is a User in test/upgrade/secured, with the listener that accepts it. In a plaintext cluster, all are anonymous.
type user struct{ name, listener string }

var (
	adminUser    = user{"admin", "scram"}
	producerUser = user{"producer", "scram"}
	consumerUser = user{"consumer", "mtls"}
	users        = []user{adminUser, producerUser, consumerUser}
)

// access is what the Users have and may do. No change of version may alter it.
type access struct {
	secrets map[string]map[string][]byte // by User
	acls    []string
	quotas  []string
}

// connect returns the options of a client. It uses the Secret that the baseline wrote, like an application that was never restarted.
func (u *upgrade) connect(ctx context.Context, as user) ([]kgo.Opt, error) {
	// A recreated pod has another address, and the local cluster has no DNS. A client that refreshed its metadata only after
	// errors could be left without the current address of any broker.
	options := []kgo.Opt{kgo.MetadataMinAge(100 * time.Millisecond), kgo.MetadataMaxAge(500 * time.Millisecond)}
	if !u.secured {
		seeds, err := u.Bootstrap(ctx, devcluster.SampleReplicaSet)
		return append(options, kgo.SeedBrokers(seeds...)), err
	}
	// The command of 0.3.0 or earlier does not find the listeners of newer pods.
	seeds, err := exec.CommandContext(ctx, filepath.Join(u.new.bin, "highwater"),
		"dev", "--dir", u.Dir, "bootstrap", devcluster.SampleReplicaSet, "--listener", as.listener).Output()
	if err != nil {
		return nil, fmt.Errorf("find the addresses of listener %s: %w", as.listener, err)
	}
	secret := u.access.secrets[as.name]
	// The local cluster has no DNS, so the client verifies the bootstrap Service's name whichever broker it dials.
	host, _, err := net.SplitHostPort(string(secret[hwv1alpha1.UserKeyBootstrapServers]))
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: host, MinVersion: tls.VersionTLS12}
	if !config.RootCAs.AppendCertsFromPEM(secret[hwv1alpha1.UserKeyCA]) {
		return nil, fmt.Errorf("the Secret of User %s has no CA", as.name)
	}
	if password, ok := secret[hwv1alpha1.UserKeyPassword]; ok {
		options = append(options, kgo.SASL(scram.Auth{User: as.name, Pass: string(password)}.AsSha512Mechanism()))
	} else {
		certificate, err := tls.X509KeyPair(secret[hwv1alpha1.UserKeyCertificate], secret[hwv1alpha1.UserKeyPrivateKey])
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	return append(options, kgo.SeedBrokers(strings.Split(strings.TrimSpace(string(seeds)), ",")...), kgo.DialTLSConfig(config)), nil
}

func (u *upgrade) kafkaClient(ctx context.Context, as user, options ...kgo.Opt) (*kgo.Client, error) {
	connection, err := u.connect(ctx, as)
	if err != nil {
		return nil, err
	}
	return kgo.NewClient(append(connection, options...)...)
}

// awaitAdmin polls the cluster through the Kafka admin API until check passes.
func (u *upgrade) awaitAdmin(ctx context.Context, check func(context.Context, *kadm.Client) error) error {
	return u.awaitAs(ctx, adminUser, check)
}

func (u *upgrade) awaitAs(ctx context.Context, as user, check func(context.Context, *kadm.Client) error) error {
	client, err := u.kafkaClient(ctx, as)
	if err != nil {
		return err
	}
	defer client.Close()
	return u.Eventually(ctx, waitTimeout, func(ctx context.Context) error { return check(ctx, kadm.NewClient(client)) })
}

// recordAccess stores what the baseline gave to the Users.
func (u *upgrade) recordAccess(ctx context.Context) (err error) {
	if u.access.secrets, err = u.readSecrets(ctx); err != nil {
		return err
	}
	return u.awaitAdmin(ctx, func(ctx context.Context, admin *kadm.Client) (err error) {
		u.access.acls, u.access.quotas, err = describeAccess(ctx, admin)
		return err
	})
}

// readSecrets waits until the Users and the Topic are ready, and returns the Users' Secrets.
func (u *upgrade) readSecrets(ctx context.Context) (map[string]map[string][]byte, error) {
	if _, err := u.Kubectl(ctx, "wait", "hwu,hwt", "--all", "--for=condition=Ready", "--timeout="+wait.Scaled(waitTimeout).String()); err != nil {
		return nil, err
	}
	secrets := map[string]map[string][]byte{}
	for _, user := range users {
		var secret corev1.Secret
		if err := u.Client.Get(ctx, client.ObjectKey{Namespace: devcluster.Namespace, Name: user.name}, &secret); err != nil {
			return nil, err
		}
		secrets[user.name] = secret.Data
	}
	return secrets, nil
}

func describeAccess(ctx context.Context, admin *kadm.Client) (acls, quotas []string, err error) {
	all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts().Deny().DenyHosts()
	results, err := admin.DescribeACLs(ctx, all)
	if err != nil {
		return nil, nil, err
	}
	for _, result := range results {
		if result.Err != nil {
			return nil, nil, result.Err
		}
		for _, acl := range result.Described {
			if acl.Principal != "User:"+devcluster.SampleReplicaSet+"-admin" { // The upgrade adds the admin User.
				acls = append(acls, fmt.Sprint(acl))
			}
		}
	}
	described, err := admin.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return nil, nil, err
	}
	for _, quota := range described {
		quotas = append(quotas, fmt.Sprint(quota.Entity, quota.Values))
	}
	if len(acls) == 0 || len(quotas) == 0 {
		return nil, nil, fmt.Errorf("the cluster has %d ACLs and %d quotas", len(acls), len(quotas))
	}
	slices.Sort(acls)
	slices.Sort(quotas)
	return acls, quotas, nil
}

// verifyAccess checks that Secrets, ACLs and quotas are unchanged, and that the ACLs are still enforced.
func (u *upgrade) verifyAccess(ctx context.Context) error {
	secrets, err := u.readSecrets(ctx)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(secrets, u.access.secrets) {
		return errors.New("the Secret of a User has changed")
	}
	err = u.awaitAdmin(ctx, func(ctx context.Context, admin *kadm.Client) error {
		acls, quotas, err := describeAccess(ctx, admin)
		if err == nil && (!slices.Equal(acls, u.access.acls) || !slices.Equal(quotas, u.access.quotas)) {
			err = fmt.Errorf("the ACLs and quotas are %v and %v, want %v and %v", acls, quotas, u.access.acls, u.access.quotas)
		}
		return err
	})
	if err != nil {
		return err
	}
	return u.awaitAs(ctx, producerUser, func(ctx context.Context, producer *kadm.Client) error {
		if _, err := producer.ListTopics(ctx, archiveTopic); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return errors.Join(errors.New("the producer is not denied access to the archive"), err)
		}
		return nil
	})
}

// deleteUser verifies that deleting a stored User revokes its password.
func (u *upgrade) deleteUser(ctx context.Context) error {
	if err := u.delete(ctx, "hwu/"+producerUser.name); err != nil {
		return err
	}
	return u.awaitAs(ctx, producerUser, func(ctx context.Context, producer *kadm.Client) error {
		if _, err := producer.ListTopics(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			return errors.Join(errors.New("the deleted User's password is not rejected"), err)
		}
		return nil
	})
}
