package replicaset

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/trust"
	"github.com/highwater-io/highwater/internal/identity"
	"github.com/highwater-io/highwater/internal/mtls"
	"github.com/highwater-io/highwater/internal/pki"
)

// clientsCAFile is a copy of the trusted clients CAs in each holder's Secret. It outlasts a deleted CA Secret.
const clientsCAFile = "clients-ca.crt"

// certificateInput is everything that planCertificates depends on.
type certificateInput struct {
	rs      *hwv1alpha1.ReplicaSet
	now     time.Time
	holders []holder
	// secrets has the Secrets under the operator's names, and supplied those that the spec names.
	secrets, supplied map[string]*corev1.Secret
	remembered        map[string]*pki.Authority
}

// certificatePlan is the next step. Its report describes the Secrets before that step.
type certificatePlan struct {
	certificateInput
	// writes starts with the CAs.
	writes []secretWrite
	// blocked means that another Secret has one of the operator's names.
	blocked bool
	report  *certificateReport
}

type secretWrite struct {
	secret *corev1.Secret
	// renews means that it replaces a holder's certificate.
	renews bool
	events []report.Event
}

func planCertificates(in certificateInput) *certificatePlan {
	p := &certificatePlan{certificateInput: in, report: &certificateReport{
		now: in.now, authorities: map[string]*pki.Authority{}, versions: map[int32]string{},
	}}
	spec := specs.TLS(in.rs)
	d := pki.Distribution{Schedule: scheduleOf(spec.ClusterCA)}
	for _, h := range in.holders {
		d.Holders = append(d.Holders, p.stateOf(h))
	}
	if spec.Secrets != nil {
		p.supplyCertificates(&d)
	} else if d.CA = p.authority(authorityInput{
		name: "cluster-ca", field: "spec.tls.clusterCA", secret: specs.ClusterCASecretName(in.rs), spec: spec.ClusterCA,
		published: mtls.CAFile, probe: in.holders[len(in.holders)-1].request,
	}); d.CA != nil {
		d.Wanted = d.CA.Trusted()
		p.report.clientTrust = d.CA.Chain[:1]
	}
	clientsCAs := p.published(clientsCAFile)
	if ca := p.authority(authorityInput{
		name: "clients-ca", field: "spec.tls.clientsCA", secret: specs.ClientsCASecretName(in.rs), spec: spec.ClientsCA,
		published: clientsCAFile, probe: trust.UserRequest(in.rs, "probe", "probe"), keepPrevious: true,
	}); ca != nil {
		clientsCAs = ca.Trusted()
	}
	listeners := p.listenerFiles(clientsCAs)
	next := d.Next(in.now)
	for i, h := range in.holders {
		p.assign(h, d.Holders[i], next[i], clientsCAs, listeners)
	}
	p.report.summarize(in.holders, d, next)
	return p
}

// own returns a holder's Secret, or nil if it is absent or does not belong to the ReplicaSet.
func (p *certificatePlan) own(h holder) *corev1.Secret {
	if secret := p.secrets[h.secret]; secret != nil && specs.IsOwner(p.rs, secret) {
		return secret
	}
	return nil
}

// files returns the content of own.
func (p *certificatePlan) files(h holder) map[string][]byte {
	if secret := p.own(h); secret != nil {
		return secret.Data
	}
	return nil
}

// published returns the certificates that any holder has in a file.
func (p *certificatePlan) published(file string) (all pki.Bundle) {
	for _, h := range p.holders {
		bundle, _ := pki.ParseBundle(p.files(h)[file]) // A corrupt file is overwritten.
		all = pki.Union(all, bundle)
	}
	return all
}

func (p *certificatePlan) stateOf(h holder) pki.Holder {
	s := pki.Holder{Request: h.request, Dialed: h.dialed, Written: p.now}
	if secret := p.own(h); secret != nil {
		// What cannot be parsed counts as absent, and is replaced.
		s.Current, _ = pki.ParseKeyPair(secret.Data)
		s.Trust, _ = pki.ParseBundle(secret.Data[mtls.CAFile])
		s.Written, _ = time.Parse(time.RFC3339, secret.Annotations[annotationUpdatedAt])
	}
	s.Lagging = h.observed && !h.hasLoaded(s.Current, s.Trust)
	return s
}

// validate passes the data of a supplied Secret to check, and reports the Secret unless that succeeds.
func (p *certificatePlan) validate(field string, reference *hwv1alpha1.SecretReference, check func(map[string][]byte) error) bool {
	secret := p.supplied[string(reference.Name)]
	if secret == nil {
		p.report.problem("Secret %s (%s) does not exist: create it", reference.Name, field)
		return false
	}
	err := check(secret.Data)
	if err != nil {
		p.report.problem("Secret %s (%s) is not used: %v", reference.Name, field, err)
	}
	return err == nil
}

// supplyCertificates adds the valid ready-made certificates and their CAs to d.
func (p *certificatePlan) supplyCertificates(d *pki.Distribution) {
	for i, h := range p.holders {
		p.validate("spec.tls.secrets", h.source, func(data map[string][]byte) error {
			pair, cas, err := pki.ParseSuppliedCertificate(p.now, data, h.request)
			if err != nil {
				return err
			}
			missing, err := p.checkHosts(pair, d.Holders[i].Current, h.dialed)
			if err != nil {
				return err
			}
			if len(missing) > 0 {
				p.report.problem("Secret %s (spec.tls.secrets) lacks the names %s, which clients verify: add them", h.source.Name, abridge(missing, ", "))
			}
			d.Holders[i].Supplied, d.Wanted = pair, pki.Union(d.Wanted, cas)
			return nil
		})
	}
}

// checkHosts returns the hosts that a supplied certificate lacks. It fails if it would replace a valid one that has some.
func (p *certificatePlan) checkHosts(supplied, current *pki.KeyPair, hosts []string) (missing []string, err error) {
	missing = pki.MissingHosts(supplied.Certificate(), hosts)
	if current != nil && pki.CheckValidity(p.now, current.Certificate()) == nil && len(pki.MissingHosts(current.Certificate(), missing)) < len(missing) {
		return nil, fmt.Errorf("%s lacks the names %s, which clients verify", mtls.CertificateFile, abridge(missing, ", "))
	}
	return missing, nil
}

// assign plans the write of a holder's Secret, if it differs.
func (p *certificatePlan) assign(h holder, state pki.Holder, next pki.Assignment, clientsCAs pki.Bundle, listeners listenerFiles) {
	existing := p.own(h)
	if existing == nil && p.secrets[h.secret] != nil {
		p.nameTaken(h.secret)
		next.Pair = nil
	}
	if next.Err != nil {
		p.report.problem("cannot issue the certificate in Secret %s: %v", h.secret, next.Err)
	}
	if existing != nil && h.role() == identity.Node {
		p.report.versions[h.nodeID()] = existing.ResourceVersion
	}
	if h.role() == identity.Operator {
		p.report.operator = p.files(h)
	}
	usable := state.Current != nil && state.Current.Verify(p.now, state.Trust) == nil && listeners.complete(h, p.files(h))
	if !usable && (h.hasPod || h.role() == identity.Operator) {
		p.report.unfit = append(p.report.unfit, h.secret)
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
	w := secretWrite{secret: specs.CertificateSecret(p.rs, h.secret, data), renews: state.Current != nil && next.Pair != state.Current}
	if h.role() == identity.Operator { // One holder stands for all.
		w.events = retirementEvents("cluster-ca", state.Trust, next.Trust)
	}
	p.write(w)
}

func (p *certificatePlan) write(w secretWrite) {
	existing := p.secrets[w.secret.Name]
	if existing == nil || !maps.EqualFunc(existing.Data, w.secret.Data, bytes.Equal) || changeLabels(existing.DeepCopy(), w.secret.Labels) {
		p.writes = append(p.writes, w)
	}
}

func (p *certificatePlan) nameTaken(secret string) {
	p.blocked = true
	p.report.problem("Secret %s does not belong to this ReplicaSet, and the operator needs that name: use another name for it", secret)
}

// authorityInput describes one of the two CAs.
type authorityInput struct {
	// name is that in the status, and field the path of spec.
	name, field, secret string
	spec                *hwv1alpha1.CertificateAuthority
	// published is the file in which the holders have the CA.
	published    string
	probe        pki.Request
	keepPrevious bool
}

func scheduleOf(ca *hwv1alpha1.CertificateAuthority) (s pki.Schedule) {
	if ca != nil && ca.RotateAt != nil {
		s.RotateAt = ca.RotateAt.Time
	}
	if ca != nil && ca.RevokeAt != nil {
		s.RevokeAt = ca.RevokeAt.Time
	}
	return s
}

// authority plans the write of a CA's Secret. It returns the CA after that write, or nil if there is none.
func (p *certificatePlan) authority(in authorityInput) *pki.Authority {
	state := pki.AuthorityState{Remembered: p.remembered[in.secret]}
	switch secret := p.secrets[in.secret]; {
	case secret == nil:
		state.Published = p.published(in.published)
	case !specs.OwnsCASecret(p.rs, secret):
		p.nameTaken(in.secret)
		return nil
	default:
		var err error
		if state.Stored, err = pki.ParseAuthority(secret.Data); err != nil { // It may hold the only copy of the key.
			p.report.problem("Secret %s is corrupt: %v. Restore it, or delete it to get a new CA", in.secret, err)
			return nil
		}
		p.report.authorities[in.secret] = state.Stored
		p.report.list(in.name, state.Stored.Certificate())
	}
	spec := cmp.Or(in.spec, &hwv1alpha1.CertificateAuthority{})
	policy := pki.AuthorityPolicy{
		Name: p.rs.Name + " " + in.name, Lifetime: specs.CALifetime(spec), Schedule: scheduleOf(spec), KeepPrevious: in.keepPrevious,
		// While TLS is being turned off, the spec no longer tells where the CA came from.
		External: spec.Secret != nil || p.rs.Spec.TLS == nil && state.Stored != nil && pki.CheckValidity(p.now, state.Stored.Certificate()) == nil,
	}
	if spec.Secret != nil {
		p.validate(in.field+".secret", spec.Secret, func(data map[string][]byte) (err error) {
			policy.Supplied, err = pki.ParseSuppliedCA(p.now, data, in.probe)
			return err
		})
	}
	ca, cause, err := policy.Next(p.now, state)
	if err != nil {
		p.report.problem("cannot generate the CA in Secret %s: %v", in.secret, err)
		return state.Stored
	}
	if ca == nil {
		return nil
	}
	if spec.Secret != nil && policy.Revokes(p.now, ca.Certificate()) {
		p.report.problem("%s.revokeAt applies to the CA that is still in use: put a newer CA into Secret %s", in.field, spec.Secret.Name)
	}
	w := secretWrite{secret: specs.CASecret(p.rs, in.secret, ca.Data())}
	if cause != "" && cause != pki.Absent {
		w.events = append(w.events, report.Event{
			Reason: hwv1alpha1.EventCARotated, Warning: cause == pki.Lost, Key: mtls.Fingerprint(ca.Certificate()),
			Message: fmt.Sprintf("replaced the CA in Secret %s because %s; the new one is valid until %s", in.secret, cause, timestamp(ca.Certificate().NotAfter)),
		})
	}
	if in.keepPrevious && state.Stored != nil {
		w.events = append(w.events, retirementEvents(in.name, state.Stored.Trusted(), ca.Trusted())...)
	}
	p.write(w)
	return ca
}

func retirementEvents(name string, before, after pki.Bundle) (events []report.Event) {
	for _, ca := range slices.DeleteFunc(slices.Clone(before), after.Has) {
		events = append(events, report.Event{
			Reason: hwv1alpha1.EventCARetired, Key: name + mtls.Fingerprint(ca),
			Message: fmt.Sprintf("the nodes no longer trust the previous %s %q", strings.Replace(name, "-ca", " CA", 1), ca.Subject),
		})
	}
	return events
}
