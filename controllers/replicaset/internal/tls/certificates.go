//go:build ignore

package replicaset

import (
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/identity"
	"github.com/highwater-io/highwater/internal/mtls"
	"github.com/highwater-io/highwater/internal/pki"
	"github.com/highwater-io/highwater/pkg/ident"
)

// annotationSecretVersion is the resource version of a pod's Secret. A change makes the kubelet update the pod's volumes
// immediately instead of within a minute or two.
const annotationSecretVersion = "replication.highwater.dev/tls-secret-version"

// keyring is what the operator keeps in memory of a ReplicaSet's certificates. No decision depends on it for safety.
type keyring struct {
	uid   types.UID
	store *mtls.Store
	// remembered has the last stored CAs by Secret name. They cross-sign the successor of a deleted one.
	remembered map[string]*pki.Authority
	supplied   suppliedSecrets

	// report was computed from inputs. Verifying all certificates in each reconciliation would be too slow.
	report  *certificates.Report
	inputs  [sha256.Size]byte
	expires time.Time
}

// keyrings holds the keyring of each ReplicaSet. The zero value is ready for concurrent use.
type keyrings struct{ all sync.Map }

// of returns the keyring of rs. Only the reconciliation of rs may use it.
func (k *keyrings) of(rs *hwv1alpha1.ReplicaSet) *keyring {
	key := client.ObjectKeyFromObject(rs)
	if last, found := k.all.Load(key); found && last.(*keyring).uid == rs.UID {
		return last.(*keyring)
	}
	ring := &keyring{uid: rs.UID, store: mtls.NewStore(identity.Identity{Scope: specs.Scope(rs), Role: identity.Operator}, time.Now)}
	k.all.Store(key, ring)
	return ring
}

func (k *keyrings) forget(key types.NamespacedName) { k.all.Delete(key) }

// reconcileCertificates maintains the CAs, the Secrets of the nodes, the operator and the viewer, and the clients'
// trust bundle.
func (r *Reconciler) reconcileCertificates(ctx context.Context, f *facts) error {
	if r.AssumeCertificates {
		return nil
	}
	secrets, err := listSecrets(ctx, r.Client, f.rs)
	if err != nil {
		return err
	}
	if err := r.deleteUnusedSecrets(ctx, f, secrets); err != nil || !f.tls.inUse {
		return err
	}
	ring, now := r.keyrings.of(f.rs), f.problems.now
	in := certificates.Input{ReplicaSet: f.rs, Now: now, Holders: certificates.Holders(f.rs, certificateNodes(f)), Secrets: secrets, Remembered: ring.remembered}
	if err := ring.supplied.refresh(ctx, r.Live, in, ring.report); err != nil {
		return err
	}
	in.Supplied = ring.supplied.byName
	if inputs := in.Fingerprint(ring.supplied.readAt); ring.report == nil || inputs != ring.inputs || !now.Before(ring.expires) {
		ring.report = nil
		report, final, err := r.settleCertificates(ctx, f, in)
		if err != nil {
			return err
		}
		ring.adopt(report, inputs, now)
		if final {
			ring.expires = report.NextCheck(f.rs, now)
		}
	}
	f.tls.certificates, f.tls.store = ring.report, ring.store
	f.ops.recheckAfter(ring.report.NextCheck(f.rs, now).Sub(now))
	f.ops.events = append(f.ops.events, ring.report.Warnings()...)
	requestReports(f)
	return r.publishBundle(ctx, f)
}

func certificateNodes(f *facts) (nodes []certificates.Node) {
	for _, node := range f.nodes {
		n := certificates.Node{Node: node, Pod: f.found.pods[node.ID], ExternalHosts: map[int32][]string{}}
		if node.Role.HoldsData() {
			n.ClientHosts = f.clientHosts(node.ID)
			for _, l := range specs.Listeners(f.rs) {
				bootstrap := f.external[endpoint{l.Port, specs.Bootstrap}]
				n.ExternalHosts[l.Port] = append([]string{f.external[endpoint{l.Port, node.ID}].host, bootstrap.host}, bootstrap.nodes...)
			}
		}
		if runsWithSecret(n.Pod) {
			n.Observed = f.certificateReports != nil || f.book == nil // The connection may not be open yet.
			if f.certificateReports != nil {
				n.Loaded = f.certificateReports.LoadedCertificates(ident.NodeID(node.ID))
			}
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// runsWithSecret is false for a container that is not running: it will start with the current Secret.
func runsWithSecret(pod *corev1.Pod) bool {
	if pod == nil || specs.StageOf(pod) == hwv1alpha1.TLSOff {
		return false
	}
	container := containerStatus(pod)
	return container != nil && container.State.Running != nil
}

// settleCertificates writes what is due. final means that nothing was, so the report holds until its inputs change.
func (r *Reconciler) settleCertificates(ctx context.Context, f *facts, in certificates.Input) (_ *certificates.Report, final bool, err error) {
	plan := certificates.Next(in)
	if len(plan.Writes) == 0 && !plan.Blocked {
		return plan.Report, true, nil
	}
	// An optimistic lock protects only the Secret that is written, but each write depends on all of them.
	if err := r.checkCurrent(ctx, f.rs); err != nil {
		return nil, false, err
	}
	if in.Secrets, err = r.readSecrets(ctx, f, in); err != nil {
		return nil, false, err
	}
	if plan = certificates.Next(in); len(plan.Writes) == 0 {
		return plan.Report, !plan.Blocked, nil
	}
	if err := r.writeSecrets(ctx, f, plan.Writes, in.Secrets); err != nil {
		return nil, false, err
	}
	return certificates.Next(in).Report, false, nil
}

func (k *keyring) adopt(report *certificates.Report, inputs [sha256.Size]byte, now time.Time) {
	k.report, k.inputs, k.expires = report, inputs, now
	if k.remembered == nil {
		k.remembered = map[string]*pki.Authority{}
	}
	maps.Copy(k.remembered, report.Authorities)
	if report.Operator != nil {
		// The report already describes a certificate that the store rejects.
		_, _ = k.store.Set(report.Operator)
	}
}

// requestReports polls the nodes that have not confirmed their Secrets.
func requestReports(f *facts) {
	for _, id := range f.tls.certificates.Lagging {
		if f.certificateReports != nil {
			f.certificateReports.RefreshCertificates(ident.NodeID(id))
		}
		f.ops.recheckAfter(activePoll)
	}
}

func (r *Reconciler) publishBundle(ctx context.Context, f *facts) error {
	if len(f.tls.certificates.Bundle) == 0 {
		return nil
	}
	wanted := specs.CAConfigMap(f.rs, f.tls.certificates.Bundle)
	_, err := ensure(ctx, r, f.rs, wanted, &corev1.ConfigMap{}, &f.problems, func(existing *corev1.ConfigMap) bool {
		return change(&existing.Data, wanted.Data)
	})
	return err
}

// stampSecretVersion annotates a pod that mounts a Secret, and reports whether that changed it.
func (f *facts) stampSecretVersion(id int32, pod *corev1.Pod) bool {
	if f.tls.certificates == nil || specs.StageOf(pod) == hwv1alpha1.TLSOff {
		return false
	}
	version := f.tls.certificates.Versions[id]
	if version == "" || pod.Annotations[annotationSecretVersion] == version {
		return false
	}
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, annotationSecretVersion, version)
	return true
}

// awaitsCertificate reports a node whose pod cannot be created because it has no Secret to mount.
func (f *facts) awaitsCertificate(id int32) bool {
	c := f.tls.certificates
	if c == nil || f.tls.stage == hwv1alpha1.TLSOff || c.Versions[id] != "" {
		return false
	}
	reported := slices.ContainsFunc(f.problems.all, func(p problem) bool { return p.reason == hwv1alpha1.ReasonCertificateUnavailable })
	if len(c.Problems) > 0 && !reported { // Without a problem, the cause is a rejected write.
		f.problems.add(hwv1alpha1.ReasonCertificateUnavailable, "new pods wait for their certificates: %s", c.Problems[0])
	}
	return true
}

// certificatesHoldRoll reports outdated pods whose replacements would lack a certificate.
func (f *facts) certificatesHoldRoll() bool {
	c := f.tls.certificates
	if c == nil || f.tls.stage == hwv1alpha1.TLSOff || c.Unfit() == "" {
		return false
	}
	f.problems.skip("no pod is restarted while Secrets %s lack valid certificates; see the %s condition", c.Unfit(), hwv1alpha1.ReplicaSetCertificatesValid)
	return true
}
