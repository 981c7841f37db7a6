package mirror

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// secretInterval is how often the referenced Secrets are read. The operator caches only its own.
	secretInterval = 30 * time.Second
	// maxSourceBytes keeps the entries of all Mirrors within one Secret.
	maxSourceBytes = 60 << 10
)

var mechanisms = map[string]string{"ScramSHA512": "SCRAM-SHA-512", "ScramSHA256": "SCRAM-SHA-256", "Plain": "PLAIN"}

// resolvedSource is a Mirror's entry in the brokers' file, as of a generation and a time.
type resolvedSource struct {
	config     nodeapi.MirrorConfig
	generation int64
	at         time.Time
}

// distributeSources validates the Mirrors, and writes those that are accepted to the brokers' Secret.
func (r *Reconciler) distributeSources(ctx context.Context, set *resolved.ReplicaSet, subjects []*subject) error {
	var configs []nodeapi.MirrorConfig
	for i, s := range subjects {
		spec, err := mirrorplan.Parse(s.Mirror)
		if i >= hwv1alpha1.MaxMirrors {
			err = fmt.Errorf("the ReplicaSet already has %d Mirrors: delete one, or add these topics to one with the same source", hwv1alpha1.MaxMirrors)
		}
		if err = cmp.Or(salvage.Problem(s.Mirror), err); err != nil {
			s.rejected = nodeapi.Problemf(hwv1alpha1.ReasonInvalidSpec, "%v", err)
		} else {
			s.spec = &spec
		}
		// The brokers still get a Mirror with an invalid field, so that a mistake does not stop the copy.
		if i >= hwv1alpha1.MaxMirrors || salvage.Problem(s.Mirror) != nil {
			continue
		}
		if s.source.generation != s.Generation || time.Since(s.source.at) >= secretInterval {
			config, err := r.resolve(ctx, s.Mirror)
			if problem, is := errors.AsType[*nodeapi.MirrorProblem](err); is {
				s.source, s.rejected = resolvedSource{}, cmp.Or(s.rejected, problem)
				continue
			} else if err != nil {
				return err
			}
			s.source = resolvedSource{config, s.Generation, time.Now()}
		}
		configs = append(configs, s.source.config)
	}
	problem, err := r.writeSecret(ctx, set, configs)
	for _, s := range subjects {
		s.rejected = cmp.Or(s.rejected, problem)
	}
	return err
}

// resolve returns a *nodeapi.MirrorProblem if a Secret is unusable, or its password must not be sent.
func (r *Reconciler) resolve(ctx context.Context, m *hwv1alpha1.Mirror) (nodeapi.MirrorConfig, error) {
	source := m.Spec.Source
	if source.SASL != nil && source.SASL.Mechanism == "Plain" && source.TLS == nil { // Earlier releases stored such Mirrors.
		return nodeapi.MirrorConfig{}, nodeapi.Problemf(hwv1alpha1.ReasonInvalidSpec,
			"spec.source.sasl: the mechanism Plain would send the password unencrypted; set spec.source.tls, or use ScramSHA512")
	}
	c := nodeapi.MirrorConfig{Name: m.Name, Bootstrap: source.BootstrapServers, MaxBytesPerSecond: m.Spec.MaxBytesPerSecond.Bytes()}
	c.Topics, c.Groups = mirrorplan.Selectors(m)
	// The revision is public, so it covers the Secrets' versions rather than their content.
	revision := sha256.New()
	_ = json.NewEncoder(revision).Encode(struct {
		nodeapi.MirrorConfig
		Source hwv1alpha1.MirrorSource
	}{c, source})
	var failure error
	read := func(field string, name hwv1alpha1.ObjectName, credential bool, parse func(map[string][]byte) error) {
		secret := &corev1.Secret{}
		err := r.Live.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: string(name)}, secret)
		switch {
		case apierrors.IsNotFound(err):
			err = unavailable(field, "Secret %s does not exist", name)
		case err == nil && credential && secret.Labels[hwv1alpha1.MirrorSourceLabel] != "true":
			err = unavailable(field, "allow the use of Secret %s with kubectl label secret %[1]s %s=true", name, hwv1alpha1.MirrorSourceLabel)
		case err == nil:
			if invalid := parse(secret.Data); invalid != nil {
				err = unavailable(field, "in Secret %s, %v", name, invalid)
			}
		}
		failure = cmp.Or(failure, err)
		fmt.Fprintln(revision, secret.UID, secret.ResourceVersion)
	}
	if t := source.TLS; t != nil {
		if c.TLS = (&nodeapi.MirrorTLS{}); t.CA != nil {
			read("tls.ca", t.CA.Name, false, func(data map[string][]byte) (err error) {
				c.TLS.CA, err = caIn(data, cmp.Or(t.CA.Key, "ca.crt"))
				return err
			})
		}
		if ref := t.ClientCertificate; ref != nil {
			read("tls.clientCertificate", ref.Name, true, func(data map[string][]byte) (err error) {
				c.TLS.Certificate, c.TLS.Key, err = clientCertificateIn(data)
				return err
			})
		}
	}
	if s := source.SASL; s != nil {
		c.SASL = &nodeapi.MirrorSASL{Mechanism: mechanisms[s.Mechanism], Username: s.Username}
		read("sasl.passwordSecretRef", s.PasswordSecretRef.Name, true, func(data map[string][]byte) (err error) {
			c.SASL.Password, err = passwordIn(data, cmp.Or(s.PasswordSecretRef.Key, hwv1alpha1.UserKeyPassword))
			return err
		})
	}
	c.Revision = fmt.Sprintf("%x", revision.Sum(nil)[:8])
	if encoded, _ := json.Marshal(c); len(encoded) > maxSourceBytes {
		failure = cmp.Or(failure, unavailable("tls", "the certificates and patterns exceed %d KiB; give the CA only the certificates that the source needs", maxSourceBytes>>10))
	}
	return c, failure
}

func unavailable(field, format string, args ...any) error {
	return nodeapi.Problemf(hwv1alpha1.ReasonCredentialsUnavailable, "spec.source.%s: %s", field, fmt.Sprintf(format, args...))
}

// writeSecret deletes the Secret if there are no configs.
func (r *Reconciler) writeSecret(ctx context.Context, set *resolved.ReplicaSet, configs []nodeapi.MirrorConfig) (*nodeapi.MirrorProblem, error) {
	file, err := json.Marshal(configs)
	if err != nil {
		return nil, fmt.Errorf("encode the sources: %w", err)
	}
	wanted, existing := specs.MirrorsSecret(set, file), &corev1.Secret{}
	key := client.ObjectKeyFromObject(wanted)
	err = r.Client.Get(ctx, key, existing)
	if apierrors.IsNotFound(err) && len(configs) > 0 {
		if err = r.Client.Create(ctx, wanted); !apierrors.IsAlreadyExists(err) {
			return classify(err, "create Secret "+key.Name)
		}
		err = r.Live.Get(ctx, key, existing)
	}
	// A restored backup and an orphaning deletion leave it without an owner.
	orphaned := specs.IsOrphanOf(set, existing)
	switch {
	case err != nil:
		return nil, client.IgnoreNotFound(err)
	case !orphaned && !specs.IsOwner(set, existing):
		return nodeapi.Problemf(hwv1alpha1.ReasonNameTaken, "another application has a Secret named %s, which the brokers need: rename it", key.Name), nil
	case len(configs) == 0:
		return classify(client.IgnoreNotFound(r.Client.Delete(ctx, existing, client.Preconditions{UID: &existing.UID})), "delete Secret "+key.Name)
	case !orphaned && bytes.Equal(existing.Data[specs.MirrorsKey], file):
		return nil, nil
	}
	if existing.Data = wanted.Data; orphaned {
		existing.OwnerReferences = append(existing.OwnerReferences, wanted.OwnerReferences...)
	}
	return classify(r.Client.Update(ctx, existing), "update Secret "+key.Name)
}

// classify turns a write that the API server did not admit into a problem. The response is left out, because a webhook may quote
// the object.
func classify(err error, action string) (*nodeapi.MirrorProblem, error) {
	switch {
	case err == nil, apierrors.IsAlreadyExists(err), apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		return nil, nil
	case report.IsRejection(err):
		return nodeapi.Problemf(hwv1alpha1.ReasonResourceRejected, "cannot %s (%s): check the namespace's quotas and admission policies", action, apierrors.ReasonForError(err)), nil
	}
	return nil, fmt.Errorf("%s: %w", action, err)
}
