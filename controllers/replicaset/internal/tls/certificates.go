package tls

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

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/listeners"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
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

// Keyrings holds the keyring of each ReplicaSet. The zero value is ready for concurrent use.
type Keyrings struct{ all sync.Map }

// of returns the keyring of rs. Only the reconciliation of rs may use it.
func (k *Keyrings) of(rs *resolved.ReplicaSet) *keyring {
	key := rs.Key()
	if last, found := k.all.Load(key); found && last.(*keyring).uid == rs.UID {
		return last.(*keyring)
	}
	ring := &keyring{uid: rs.UID, store: mtls.NewStore(identity.Identity{Scope: specs.Scope(rs), Role: identity.Operator}, time.Now)}
	k.all.Store(key, ring)
	return ring
}

// Forget discards the keyring of a deleted ReplicaSet.
func (k *Keyrings) Forget(key types.NamespacedName) { k.all.Delete(key) }

// Reconcile maintains the CAs, the Secrets of the nodes, the operator and the viewer, and the clients'
// trust bundle. It takes the State from ChooseStage and returns it with the certificates. Every broker's certificate also
// gets the hosts in local.
func Reconcile(ctx context.Context, api *kube.API, rings *Keyrings, snap observed.Snapshot, t State, assigned listeners.Addresses, local []string) (State, error) {
	secrets, err := listSecrets(ctx, api.Client, snap.RS)
	if err != nil {
		return t, err
	}
	if err := protectCASecrets(ctx, api, secrets); err != nil {
		return t, err
	}
	if err := deleteUnusedSecrets(ctx, api, snap, secrets); err != nil || t.Stage == hwv1alpha1.TLSOff {
		return t, err
	}
	ring, now := rings.of(snap.RS), snap.Now
	in := certificates.Input{ReplicaSet: snap.RS, Now: now, Holders: certificates.Holders(snap.RS, certificateNodes(snap, assigned, local)), Secrets: secrets, Remembered: ring.remembered}
	if err := ring.supplied.refresh(ctx, api.Live, in, ring.report); err != nil {
		return t, err
	}
	in.Supplied = ring.supplied.byName
	if inputs := in.Fingerprint(ring.supplied.readAt); ring.report == nil || inputs != ring.inputs || !now.Before(ring.expires) {
		ring.report = nil
		report, final, err := settleCertificates(ctx, api, snap, in)
		if err != nil {
			return t, err
		}
		ring.adopt(report, inputs, now)
		if final {
			ring.expires = report.NextCheck(snap.RS, now)
		}
	}
	t.Certificates, t.store = ring.report, ring.store
	api.Notes.RecheckAfter(ring.report.NextCheck(snap.RS, now).Sub(now))
	api.Notes.Emit(ring.report.Warnings()...)
	requestReports(api.Notes, snap, ring.report.Lagging)
	return t, publishBundle(ctx, api, snap, t)
}

func certificateNodes(snap observed.Snapshot, assigned listeners.Addresses, local []string) (nodes []certificates.Node) {
	for _, node := range snap.Nodes {
		n := certificates.Node{Node: node, Pod: snap.Pods[node.ID], ExternalHosts: map[int32][]string{}}
		if node.Role.HoldsData() {
			n.ClientHostsByPort, n.ExternalHosts = listeners.ClientHosts(snap, assigned, node.ID), listeners.ExternalHosts(snap, assigned, node.ID)
			n.ClientHosts = slices.Concat(append(slices.Collect(maps.Values(n.ClientHostsByPort)), local)...)
			slices.Sort(n.ClientHosts)
			n.ClientHosts = slices.Compact(n.ClientHosts)
		}
		if runsWithSecret(n.Pod) {
			n.Observed = true
			if snap.CertificateReports != nil { // The connection may not be open yet.
				n.Loaded = snap.CertificateReports.LoadedCertificates(ident.NodeID(node.ID))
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
	container := observed.ContainerStatus(pod)
	return container != nil && container.State.Running != nil
}

// settleCertificates writes what is due. final means that nothing was, so the report holds until its inputs change.
func settleCertificates(ctx context.Context, api *kube.API, snap observed.Snapshot, in certificates.Input) (_ *certificates.Report, final bool, err error) {
	plan := certificates.Next(in)
	if len(plan.Writes) == 0 && !plan.Blocked {
		return plan.Report, true, nil
	}
	// An optimistic lock protects only the Secret that is written, but each write depends on all of them.
	if err := api.CheckCurrent(ctx); err != nil {
		return nil, false, err
	}
	if in.Secrets, err = readSecrets(ctx, api, snap, in); err != nil {
		return nil, false, err
	}
	if plan = certificates.Next(in); len(plan.Writes) == 0 {
		return plan.Report, !plan.Blocked, nil
	}
	if err := writeSecrets(ctx, api, snap, plan.Writes, in.Secrets); err != nil {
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
func requestReports(notes *findings.Log, snap observed.Snapshot, lagging []int32) {
	for _, id := range lagging {
		if snap.CertificateReports != nil {
			snap.CertificateReports.RefreshCertificates(ident.NodeID(id))
		}
		notes.RecheckAfter(findings.ActivePoll)
	}
}

func publishBundle(ctx context.Context, api *kube.API, snap observed.Snapshot, t State) error {
	if len(t.Certificates.Bundle) == 0 {
		return nil
	}
	wanted := specs.CAConfigMap(snap.RS, t.Certificates.Bundle)
	_, err := kube.Ensure(ctx, api, wanted, &corev1.ConfigMap{}, func(existing *corev1.ConfigMap) bool {
		return kube.Change(&existing.Data, wanted.Data)
	})
	return err
}

// StampSecretVersion annotates a pod that mounts a Secret, and reports whether that changed it.
func (t State) StampSecretVersion(id int32, pod *corev1.Pod) bool {
	if t.Certificates == nil || specs.StageOf(pod) == hwv1alpha1.TLSOff {
		return false
	}
	version := t.Certificates.Versions[id]
	if version == "" || pod.Annotations[annotationSecretVersion] == version {
		return false
	}
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, annotationSecretVersion, version)
	return true
}

// AwaitsCertificate reports a node whose pod cannot be created because it has no Secret to mount.
func (t State) AwaitsCertificate(notes *findings.Log, id int32) bool {
	c := t.Certificates
	if c == nil || t.Stage == hwv1alpha1.TLSOff || c.Versions[id] != "" {
		return false
	}
	if len(c.Problems) > 0 && !notes.HasProblem(hwv1alpha1.ReasonCertificateUnavailable) { // Without a problem, the cause is a rejected write.
		notes.AddProblem(hwv1alpha1.ReasonCertificateUnavailable, "new pods wait for their certificates: %s", c.Problems[0])
	}
	return true
}

// HoldsRestarts reports outdated pods whose replacements would lack a certificate.
func (t State) HoldsRestarts(notes *findings.Log) bool {
	c := t.Certificates
	if c == nil || t.Stage == hwv1alpha1.TLSOff || c.Unfit() == "" {
		return false
	}
	notes.Skip("no pod is restarted while Secrets %s lack valid certificates; see the %s condition", c.Unfit(), hwv1alpha1.ReplicaSetCertificatesValid)
	return true
}
