package certificates

import (
	"bytes"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/identity"
)

// AnnotationUpdatedAt is when the operator last changed a Secret.
const AnnotationUpdatedAt = "replication.highwater.dev/updated-at"

// clientsCAFile is a copy of the trusted clients CAs in each holder's Secret. It outlasts a deleted CA Secret.
const clientsCAFile = "clients-ca.crt"

// Plan is the next step.
type Plan struct {
	// Writes starts with the CAs. If one of those fails, the rest must be skipped.
	Writes []Write
	// Blocked means that another Secret has one of the operator's names.
	Blocked bool
	// Report describes the Secrets before the writes.
	Report *Report
}

// Write creates a Secret or replaces its data.
type Write struct {
	Secret *corev1.Secret
	// Renews means that it replaces a holder's certificate.
	Renews bool
	// Events are due once it has succeeded.
	Events []report.Event
}

// RenewalEvent announces the stored Secrets of the writes that renewed certificates. There must be at least 1.
func RenewalEvent(renewed []*corev1.Secret) report.Event {
	var names []string
	for _, secret := range renewed {
		names = append(names, secret.Name)
	}
	return report.Event{
		Reason: hwv1alpha1.EventCertificatesRenewed, Key: renewed[0].ResourceVersion,
		Message: "replaced the certificates in Secrets " + abridge(names, ", "),
	}
}

type planner struct {
	Input
	Plan
}

// Next plans the writes that are due. It does not modify its input.
func Next(in Input) Plan {
	p := &planner{Input: in}
	p.Report = &Report{now: in.Now, Authorities: map[string]*pki.Authority{}, Versions: map[int32]string{}}
	spec := specs.TLS(in.ReplicaSet)
	d := pki.Distribution{Schedule: scheduleOf(spec.ClusterCA)}
	for _, h := range in.Holders {
		d.Holders = append(d.Holders, p.stateOf(h))
	}
	if spec.Secrets != nil {
		p.supplyCertificates(&d)
	} else if d.CA = p.authority(authorityInput{
		name: "cluster-ca", field: "spec.tls.clusterCA", secret: specs.ClusterCASecretName(in.ReplicaSet), spec: spec.ClusterCA,
		published: mtls.CAFile, probe: in.Holders[len(in.Holders)-1].request, clientsVerify: true,
	}); d.CA != nil {
		d.Wanted = d.CA.Trusted()
		p.Report.clientTrust = d.CA.Chain[:1]
	}
	clientsCAs := p.published(clientsCAFile)
	if ca := p.authority(authorityInput{
		name: "clients-ca", field: "spec.tls.clientsCA", secret: specs.ClientsCASecretName(in.ReplicaSet), spec: spec.ClientsCA,
		published: clientsCAFile, probe: UserRequest(in.ReplicaSet, "probe", "probe"), keepPrevious: true,
	}); ca != nil {
		clientsCAs = ca.Trusted()
	}
	listeners := p.listenerFiles(clientsCAs)
	next := d.Next(in.Now)
	for i, h := range in.Holders {
		p.assign(h, d.Holders[i], next[i], clientsCAs, listeners)
	}
	p.Report.summarize(in.Holders, d, next)
	return p.Plan
}

// own returns a holder's Secret, or nil if it is absent or does not belong to the ReplicaSet.
func (p *planner) own(h Holder) *corev1.Secret {
	if secret := p.Secrets[h.Secret]; secret != nil && specs.IsOwner(p.ReplicaSet, secret) {
		return secret
	}
	return nil
}

// files returns the content of own.
func (p *planner) files(h Holder) map[string][]byte {
	if secret := p.own(h); secret != nil {
		return secret.Data
	}
	return nil
}

// published returns the certificates that any holder has in a file.
func (p *planner) published(file string) (all pki.Bundle) {
	for _, h := range p.Holders {
		bundle, _ := pki.ParseBundle(p.files(h)[file]) // A corrupt file is overwritten.
		all = pki.Union(all, bundle)
	}
	return all
}

func (p *planner) stateOf(h Holder) pki.Holder {
	s := pki.Holder{Request: h.request, Dialed: h.dialed, Written: p.Now}
	if secret := p.own(h); secret != nil {
		// What cannot be parsed counts as absent, and is replaced.
		s.Current, _ = pki.ParseKeyPair(secret.Data)
		s.Trust, _ = pki.ParseBundle(secret.Data[mtls.CAFile])
		s.Written, _ = time.Parse(time.RFC3339, secret.Annotations[AnnotationUpdatedAt])
	}
	s.Lagging = h.observed && !h.hasLoaded(s.Current, s.Trust)
	return s
}

// validate passes the data of a supplied Secret to check, and reports the Secret unless that succeeds.
func (p *planner) validate(field string, reference *hwv1alpha1.SecretReference, check func(map[string][]byte) error) bool {
	secret := p.Supplied[string(reference.Name)]
	if secret == nil {
		p.Report.problem("Secret %s (%s) does not exist: create it", reference.Name, field)
		return false
	}
	err := check(secret.Data)
	if err != nil {
		p.Report.problem("Secret %s (%s) is not used: %v", reference.Name, field, err)
	}
	return err == nil
}

// supplyCertificates adds the valid ready-made certificates and their CAs to d.
func (p *planner) supplyCertificates(d *pki.Distribution) {
	for i, h := range p.Holders {
		p.validate("spec.tls.secrets", h.source, func(data map[string][]byte) error {
			pair, cas, err := pki.ParseSuppliedCertificate(p.Now, data, h.request)
			if err != nil {
				return err
			}
			missing, err := p.checkHosts(pair, d.Holders[i].Current, h.dialed)
			if err != nil {
				return err
			}
			if len(missing) > 0 {
				p.Report.problem("Secret %s (spec.tls.secrets) lacks the names %s, which clients verify: add them", h.source.Name, abridge(missing, ", "))
			}
			d.Holders[i].Supplied, d.Wanted = pair, pki.Union(d.Wanted, cas)
			return nil
		})
	}
}

// checkHosts returns the hosts that a supplied certificate lacks. It fails if it would replace a valid one that has some.
func (p *planner) checkHosts(supplied, current *pki.KeyPair, hosts []string) (missing []string, err error) {
	missing = pki.MissingHosts(supplied.Certificate(), hosts)
	if current != nil && pki.CheckValidity(p.Now, current.Certificate()) == nil && len(pki.MissingHosts(current.Certificate(), missing)) < len(missing) {
		return nil, fmt.Errorf("%s lacks the names %s, which clients verify", mtls.CertificateFile, abridge(missing, ", "))
	}
	return missing, nil
}

// assign plans the write of a holder's Secret, if it differs.
func (p *planner) assign(h Holder, state pki.Holder, next pki.Assignment, clientsCAs pki.Bundle, listeners listenerFiles) {
	existing := p.own(h)
	if existing == nil && p.Secrets[h.Secret] != nil {
		p.nameTaken(h.Secret)
		next.Pair = nil
	}
	if next.Err != nil {
		p.Report.problem("cannot issue the certificate in Secret %s: %v", h.Secret, next.Err)
	}
	if existing != nil && h.role() == identity.Node {
		p.Report.Versions[h.nodeID()] = existing.ResourceVersion
	}
	if h.role() == identity.Operator {
		p.Report.Operator = p.files(h)
	}
	usable := state.Current != nil && state.Current.Verify(p.Now, state.Trust) == nil && listeners.complete(h, p.files(h))
	if !usable && (h.hasPod || h.role() == identity.Operator) {
		p.Report.unfit = append(p.Report.unfit, h.Secret)
	}
	if next.Pair == nil || len(next.Trust) == 0 {
		return
	}
	data := next.Pair.Data()
	data[mtls.CAFile] = next.Trust.PEM()
	if len(clientsCAs) > 0 {
		data[clientsCAFile] = clientsCAs.PEM()
	}
	listeners.addTo(data, h, p.files(h))
	w := Write{Secret: specs.CertificateSecret(p.ReplicaSet, h.Secret, data), Renews: state.Current != nil && next.Pair != state.Current}
	if h.role() == identity.Operator { // One holder stands for all.
		w.Events = retirementEvents("cluster-ca", state.Trust, next.Trust)
	}
	p.write(w)
}

func (p *planner) write(w Write) {
	existing := p.Secrets[w.Secret.Name]
	if existing == nil || !maps.EqualFunc(existing.Data, w.Secret.Data, bytes.Equal) ||
		!labels.SelectorFromSet(w.Secret.Labels).Matches(labels.Set(existing.Labels)) {
		p.Writes = append(p.Writes, w)
	}
}

func (p *planner) nameTaken(secret string) {
	p.Blocked = true
	if owner := metav1.GetControllerOf(p.Secrets[secret]); owner != nil && specs.IsReplicaSetReference(owner) && owner.Name == p.ReplicaSet.Name {
		return // The garbage collector is about to delete it, with the other children of the previous ReplicaSet.
	}
	p.Report.problem("Secret %s does not belong to this ReplicaSet, and the operator needs that name: "+
		"if another cluster uses it, such as Strimzi's, give the ReplicaSet another name or namespace; otherwise rename the Secret", secret)
}
