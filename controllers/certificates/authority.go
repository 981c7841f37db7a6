package certificates

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
)

// authorityInput describes one of the two CAs.
type authorityInput struct {
	// name is that in the status, and field the path of spec.
	name, field, secret string
	spec                *hwv1alpha1.CertificateAuthority
	// published is the file in which the holders have the CA.
	published    string
	probe        pki.Request
	keepPrevious bool
	// clientsVerify means that clients, which may trust only its root, depend on the issuers of a supplied CA.
	clientsVerify bool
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
func (p *planner) authority(in authorityInput) *pki.Authority {
	state := pki.AuthorityState{Remembered: p.Remembered[in.secret]}
	switch secret := p.Secrets[in.secret]; {
	case secret == nil:
		state.Published = p.published(in.published)
	case !specs.OwnsCASecret(p.ReplicaSet, secret):
		p.nameTaken(in.secret)
		return nil
	default:
		var err error
		if state.Stored, err = pki.ParseAuthority(secret.Data); err != nil { // It may hold the only copy of the key.
			p.Report.problem("Secret %s is corrupt: %v. Restore it, or delete it to get a new CA", in.secret, err)
			return nil
		}
		p.Report.Authorities[in.secret] = state.Stored
		p.Report.list(in.name, state.Stored.Certificate())
	}
	spec := cmp.Or(in.spec, &hwv1alpha1.CertificateAuthority{})
	policy := pki.AuthorityPolicy{
		Name: p.ReplicaSet.Name + " " + in.name, Lifetime: specs.CALifetime(spec), Schedule: scheduleOf(spec), KeepPrevious: in.keepPrevious,
		External: spec.Secret != nil,
	}
	if spec.Secret != nil {
		p.validate(in.field+".secret", spec.Secret, func(data map[string][]byte) (err error) {
			policy.Supplied, err = pki.ParseSuppliedCA(p.Now, data, in.probe)
			if ca := policy.Supplied; err == nil && in.clientsVerify && !ca.Roots().Has(ca.Certificate()) {
				cas, _ := pki.ParseBundle(data[mtls.CAFile]) // It is optional. The chain omits its roots once they have expired.
				p.Report.listIssuer(in.name+"/issuer", ca.Chain, pki.Union(ca.Roots(), cas))
			}
			return err
		})
	}
	ca, cause, err := policy.Next(p.Now, state)
	if err != nil {
		p.Report.problem("cannot generate the CA in Secret %s: %v", in.secret, err)
		return state.Stored
	}
	if ca == nil {
		return nil
	}
	if spec.Secret != nil && policy.Revokes(p.Now, ca.Certificate()) {
		p.Report.problem("%s.revokeAt applies to the CA that is still in use: put a newer CA into Secret %s", in.field, spec.Secret.Name)
	}
	w := Write{Secret: specs.CASecret(p.ReplicaSet, in.secret, ca.Data())}
	if cause != "" && cause != pki.Absent {
		w.Events = append(w.Events, report.Event{
			Reason: hwv1alpha1.EventCARotated, Warning: cause == pki.Lost, Key: mtls.Fingerprint(ca.Certificate()),
			Message: fmt.Sprintf("replaced the CA in Secret %s because %s; the new one is valid until %s", in.secret, cause, timestamp(ca.Certificate().NotAfter)),
		})
	}
	if in.keepPrevious && state.Stored != nil {
		w.Events = append(w.Events, retirementEvents(in.name, state.Stored.Trusted(), ca.Trusted())...)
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
