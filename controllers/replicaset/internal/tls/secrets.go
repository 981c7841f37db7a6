package tls

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch;create;update;delete

func caSecretNames(rs *resolved.ReplicaSet) []string {
	return []string{specs.ClusterCASecretName(rs), specs.ClientsCASecretName(rs)}
}

// listSecrets returns the Secrets with the labels of rs, by name.
func listSecrets(ctx context.Context, reader client.Reader, rs *resolved.ReplicaSet) (map[string]*corev1.Secret, error) {
	var list corev1.SecretList
	if err := reader.List(ctx, &list, client.InNamespace(rs.Namespace), client.MatchingLabels(specs.AllNodesSelector(rs))); err != nil {
		return nil, fmt.Errorf("list Secrets of ReplicaSet %s: %w", rs.Key(), err)
	}
	secrets := map[string]*corev1.Secret{}
	for i := range list.Items {
		secrets[list.Items[i].Name] = &list.Items[i]
	}
	return secrets, nil
}

// getSecret returns nil if the Secret does not exist.
func getSecret(ctx context.Context, reader client.Reader, rs *resolved.ReplicaSet, name string) (*corev1.Secret, error) {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: rs.Namespace, Name: name}}
	if err := reader.Get(ctx, client.ObjectKeyFromObject(secret), secret); err != nil {
		return nil, kube.Describe(client.IgnoreNotFound(err), "read", secret)
	}
	return secret, nil
}

// readSecrets reads the operator's Secrets from the API server, together with any others that have their names. It
// adopts those that were orphaned or restored from a backup.
func readSecrets(ctx context.Context, api *kube.API, snap observed.Snapshot, in certificates.Input) (map[string]*corev1.Secret, error) {
	secrets, err := listSecrets(ctx, api.Live, snap.RS)
	if err != nil {
		return nil, err
	}
	read := func(name string) (secret *corev1.Secret, err error) {
		if secret = secrets[name]; secret == nil {
			if secret, err = getSecret(ctx, api.Live, snap.RS, name); secret != nil {
				secrets[name] = secret
			}
		}
		return secret, err
	}
	for _, name := range caSecretNames(snap.RS) {
		if _, err := read(name); err != nil {
			return nil, err
		}
	}
	for _, h := range in.Holders {
		secret, err := read(h.Secret)
		if secret != nil && !specs.IsOwner(snap.RS, secret) {
			adopted := secret.DeepCopy()
			var done bool
			if done, err = api.AdoptChild(ctx, specs.CertificateSecret(snap.RS, h.Secret, nil), adopted); done {
				secrets[h.Secret] = adopted
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return secrets, nil
}

// writeSecrets performs the writes in order and records the results in secrets.
func writeSecrets(ctx context.Context, api *kube.API, snap observed.Snapshot, writes []certificates.Write, secrets map[string]*corev1.Secret) (err error) {
	var events []report.Event
	var renewed []*corev1.Secret
	for _, w := range writes {
		var stored *corev1.Secret
		if stored, err = writeSecret(ctx, api, snap, w.Secret, secrets[w.Secret.Name]); stored != nil {
			secrets[stored.Name], events = stored, append(events, w.Events...)
			if w.Renews {
				renewed = append(renewed, stored)
			}
		}
		// The remaining writes may have certificates from a CA that was not stored.
		if err != nil || stored == nil && slices.Contains(caSecretNames(snap.RS), w.Secret.Name) {
			break
		}
	}
	if len(renewed) > 0 {
		events = append(events, certificates.RenewalEvent(renewed))
	}
	return errors.Join(err, api.Record(ctx, events...))
}

// writeSecret returns the stored Secret, or nil if the write did not take effect.
func writeSecret(ctx context.Context, api *kube.API, snap observed.Snapshot, wanted, existing *corev1.Secret) (*corev1.Secret, error) {
	secret, v, send := wanted, findings.Create, func(secret *corev1.Secret) error { return api.Client.Create(ctx, secret) }
	if existing != nil {
		secret, v, send = existing.DeepCopy(), findings.Update, func(secret *corev1.Secret) error { return api.Client.Update(ctx, secret) }
		secret.Data = wanted.Data
		kube.ChangeLabels(secret, wanted.Labels)
	}
	metav1.SetMetaDataAnnotation(&secret.ObjectMeta, certificates.AnnotationUpdatedAt, snap.Timestamp().UTC().Format(time.RFC3339))
	done, err := api.Attempt(v, secret, func() error { return send(secret) })
	switch {
	case apierrors.IsAlreadyExists(err):
		return nil, kube.ErrStale
	case !done:
		return nil, err
	}
	return secret, nil
}

// deleteUnusedSecrets deletes the Secrets of removed nodes.
func deleteUnusedSecrets(ctx context.Context, api *kube.API, snap observed.Snapshot, secrets map[string]*corev1.Secret) error {
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		id, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimPrefix(name, snap.RS.Name+"-"), "-tls"), 10, 32)
		if err != nil || name != specs.NodeSecretName(snap.RS, int32(id)) {
			continue
		}
		_, wanted := snap.Node(int32(id))
		if !wanted && snap.Pods[int32(id)] == nil && specs.IsOwner(snap.RS, secrets[name]) {
			if err := deleteSecret(ctx, api, secrets[name]); err != nil {
				return err
			}
		}
	}
	return nil
}

// protectCASecrets restores the annotations against pruning, also while TLS is off, and records the results in secrets.
func protectCASecrets(ctx context.Context, api *kube.API, secrets map[string]*corev1.Secret) error {
	for _, name := range caSecretNames(api.Owner) {
		if secrets[name] == nil || !specs.OwnsCASecret(api.Owner, secrets[name]) {
			continue
		}
		secret := secrets[name].DeepCopy()
		if specs.PreventPruning(&secret.ObjectMeta); maps.Equal(secret.Annotations, secrets[name].Annotations) {
			continue
		}
		done, err := api.Attempt(findings.Annotate, secret, func() error { return api.Client.Update(ctx, secret) })
		if err != nil {
			return err
		}
		if done {
			secrets[name] = secret
		}
	}
	return nil
}

// DeleteCASecrets is for a ReplicaSet whose volumes are deleted with it.
func DeleteCASecrets(ctx context.Context, api *kube.API) error {
	rs := api.Owner
	for _, name := range caSecretNames(rs) {
		secret, err := getSecret(ctx, api.Live, rs, name)
		if secret != nil && specs.OwnsCASecret(rs, secret) {
			if err = api.CheckCurrent(ctx); err == nil {
				err = deleteSecret(ctx, api, secret)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func deleteSecret(ctx context.Context, api *kube.API, secret *corev1.Secret) error {
	_, err := api.Attempt(findings.Delete, secret, func() error { return api.Client.Delete(ctx, secret, client.Preconditions{UID: &secret.UID}) })
	return err
}

// suppliedSecrets are the Secrets that the spec names. The cache does not hold them, so they are read periodically.
type suppliedSecrets struct {
	// byName has a nil entry for a Secret that does not exist.
	byName map[string]*corev1.Secret
	readAt time.Time
	// generation and annotations are those of the ReplicaSet at readAt.
	generation  int64
	annotations map[string]string
}

// refresh reads the Secrets if they are due or the ReplicaSet was edited or annotated. last is the previous report.
func (s *suppliedSecrets) refresh(ctx context.Context, live client.Reader, in certificates.Input, last *certificates.Report) error {
	names := in.SuppliedNames()
	if last != nil && in.Now.Before(s.readAt.Add(last.PollInterval())) && s.generation == in.ReplicaSet.Generation &&
		maps.Equal(s.annotations, in.ReplicaSet.Annotations) && slices.Equal(names, slices.Sorted(maps.Keys(s.byName))) {
		return nil
	}
	byName := map[string]*corev1.Secret{}
	for _, name := range names {
		var err error
		if byName[name], err = getSecret(ctx, live, in.ReplicaSet, name); err != nil {
			return err
		}
	}
	*s = suppliedSecrets{byName: byName, readAt: in.Now, generation: in.ReplicaSet.Generation, annotations: in.ReplicaSet.Annotations}
	return nil
}
