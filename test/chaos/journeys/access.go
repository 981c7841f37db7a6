package journeys

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire/clientconfig"
	"github.com/highwater-io/highwater/pkg/highwatertest"
)

func (s *site) port() int32 {
	if s.open {
		return hwv1alpha1.DefaultOpenPort
	}
	return hwv1alpha1.DefaultPort
}

// addresses returns the local address of a container port for each broker.
func (s *site) addresses(ctx context.Context, port string) (all []string, err error) {
	all = make([]string, brokers)
	for id := range all {
		if all[id], err = localkube.Connect(s.Dir).PodAddress(ctx, s.namespace, s.pod(id), port); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (s *site) seeds(ctx context.Context) ([]string, error) {
	return s.addresses(ctx, specs.ListenerPortName(s.port()))
}

// login returns the content of a User's Secret, and its client configuration.
func (s *site) login(user string) (files map[string][]byte, config clientconfig.Config) {
	s.await("the Secret of User "+user, func(ctx context.Context) error {
		var secret corev1.Secret
		if err := s.Client.Get(ctx, client.ObjectKey{Namespace: s.namespace, Name: user}, &secret); err != nil {
			return err
		}
		var err error
		files = secret.Data
		if config, err = clientconfig.Parse(files[hwv1alpha1.UserKeyJavaConfig]); err != nil {
			return err
		}
		return expect(config.TLS != nil && config.SASL != nil, "it lacks the CA or the password")
	})
	return files, config
}

// credentials logs a client in as the site's administrator.
func (s *site) credentials() []kgo.Opt {
	if s.open {
		return nil
	}
	_, admin := s.login(s.set.AdminUserName())
	return admin.Options()
}

// asSource returns how a Mirror logs in to the site.
func (s *site) asSource(secretName string) hwv1alpha1.MirrorSource {
	address := fmt.Sprintf("%s.%s-nodes.%s.svc:%d", s.pod(0), s.set.Name, s.namespace, s.port())
	source := hwv1alpha1.MirrorSource{BootstrapServers: []string{address}}
	if s.open {
		return source
	}
	secret := &corev1.Secret{ObjectMeta: s.named(secretName)}
	secret.Labels = map[string]string{hwv1alpha1.MirrorSourceLabel: "true"}
	secret.Data, _ = s.login(s.set.AdminUserName())
	s.create(secret)
	reference := hwv1alpha1.SecretReference{Name: hwv1alpha1.ObjectName(secretName)}
	source.TLS = &hwv1alpha1.MirrorTLS{CA: &hwv1alpha1.MirrorCA{SecretReference: reference}}
	source.SASL = &hwv1alpha1.MirrorSASL{Mechanism: "ScramSHA512", Username: string(secret.Data[hwv1alpha1.UserKeyUsername])}
	source.SASL.PasswordSecretRef.Name = reference.Name
	return source
}

// dismissUser lets a User read, and deletes it once a restore point has its password and its ACLs.
func (j *journey) dismissUser() {
	s := j.primary
	u := highwatertest.NewUser(s.set, "dismissed")
	u.Spec.ACLs = []hwv1alpha1.ACLRule{{
		Resource: hwv1alpha1.ACLResource{Type: "Topic", Name: "*"}, Operations: []hwv1alpha1.ACLOperation{"Read"},
	}}
	j.create(u)
	_, config := s.login(u.Name)
	reader := s.clientWith(config.Options()...)
	defer reader.Close()
	j.await("the access of User "+u.Name, func(ctx context.Context) error {
		_, err := j.partitions[0].offset(ctx, kadm.NewClient(reader).ListEndOffsets)
		return err
	})
	j.remember()
	j.remove(u)
	j.dismissed = config.SASL
	j.await("the end of that access", func(context.Context) error { return attempt(func() { j.checkClosed(s) }) })
}

func (s *site) clientWith(options ...kgo.Opt) *kgo.Client {
	return value(kgo.NewClient(append(options, kgo.SeedBrokers(value(s.seeds(s.ctx))...))...))
}

// checkClosed fails the journey if a broker answers an anonymous client or the deleted User at all.
func (j *journey) checkClosed(s *site) {
	if s.open {
		return
	}
	_, admin := s.login(s.set.AdminUserName())
	encrypted := kgo.DialTLSConfig(admin.TLS)
	strangers := map[string][]kgo.Opt{"a plaintext client": nil, "an anonymous client with TLS": {encrypted}}
	if j.dismissed != nil {
		strangers["the deleted User"] = []kgo.Opt{encrypted, kgo.SASL(j.dismissed)}
	}
	for _, port := range []string{specs.ListenerPortName(s.port()), "internal"} {
		for _, address := range value(s.addresses(j.ctx, port)) {
			for who, options := range strangers {
				must(expect(!j.answers(address, options), "%s has read the metadata of %s on the port %s", who, s.set.Name, port))
			}
		}
	}
}

func (j *journey) answers(address string, options []kgo.Opt) bool {
	ctx, cancel := context.WithTimeout(j.ctx, wait.Scaled(5*time.Second))
	defer cancel()
	stranger := value(kgo.NewClient(append(options, kgo.SeedBrokers(address))...))
	defer stranger.Close()
	_, err := stranger.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())
	return err == nil
}
