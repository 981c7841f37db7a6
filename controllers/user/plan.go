package user

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// step is one admin call. The steps of a plan are sent in order, and the first failure ends the plan.
type step struct {
	create, remove []rule
	// note is like create, but the plan continues if the cluster rejects it.
	note         []rule
	setQuotas    map[string]float64
	removeQuotas []string
	// setCredential and removeCredential are SCRAM mechanisms.
	setCredential, removeCredential int8
	overlap                         *overlapStep
}

type plan []step

func (p *plan) create(rules ...[]rule) {
	if all := slices.Concat(rules...); len(all) > 0 {
		*p = append(*p, step{create: all})
	}
}

func (p *plan) remove(rules ...[]rule) {
	if all := slices.Concat(rules...); len(all) > 0 {
		*p = append(*p, step{remove: all})
	}
}

// withdraw removes the Allows that are not kept. The notes go first, so that no interruption loses a host.
func (p *plan) withdraw(have stored, kept, notes []rule) {
	if added := without(notes, have.notes); len(added) > 0 {
		*p = append(*p, step{note: added})
	}
	p.remove(without(have.allows, kept))
}

func (p *plan) alterQuotas(have stored, want map[string]float64) {
	if have.tokenGroup { // It would get its tenant's defaults.
		return
	}
	s := step{setQuotas: maps.Clone(want)}
	maps.DeleteFunc(s.setQuotas, func(key string, value float64) bool { return have.quotas[key] == value })
	for _, key := range slices.Sorted(maps.Keys(have.quotas)) {
		if _, wanted := want[key]; !wanted {
			s.removeQuotas = append(s.removeQuotas, key)
		}
	}
	if len(s.setQuotas)+len(s.removeQuotas) > 0 {
		*p = append(*p, s)
	}
}

func (p *plan) removeCredentials(have stored) {
	for _, mechanism := range slices.Sorted(maps.Keys(have.credentials)) {
		*p = append(*p, step{removeCredential: mechanism})
	}
}

// verifier reports whether a stored credential was derived from the User's password.
type verifier func(*metadata.UserScramCredentialRecord) bool

// planApply returns the steps that give the principal the desired access. verify is nil if the password is unknown, which leaves the
// stored one in force.
//
// After every step, a request is allowed only if the old or the new ACLs allow it, and is allowed if both do. A replaced
// credential never gains a permission. The grant is part of the first step, so that the operator finds everything that it
// has written even if the User disappears.
func planApply(have stored, want desired, verify verifier) (p plan) {
	p.create(without(want.denies, have.denies), without(want.grants, have.grants))
	p.alterQuotas(have, want.quotas)
	switch {
	case want.kind == hwv1alpha1.UserPassword:
		for _, mechanism := range mechanisms {
			if credential := have.credentials[mechanism]; verify != nil && (credential == nil || !verify(credential)) {
				p = append(p, step{setCredential: mechanism})
			}
		}
	case want.kind != hwv1alpha1.UserExternal || have.managesCredentials():
		// A SCRAM user with the name of a subject or a ServiceAccount would share its principal.
		p.removeCredentials(have)
	}
	p.remove(without(have.grants, want.grants))
	p.create(without(want.allows, have.allows))
	var notes []rule
	if want.rejected.reason != "" { // The spec may still have the Allows that the principal loses.
		notes = have.hostNotes(want.allows)
	}
	p.withdraw(have, want.allows, notes)
	p.remove(without(have.denies, want.denies), without(have.notes, notes))
	return p
}

// planRevoke returns the steps that end the access of a deleted User's principal, and leave nothing of it.
func planRevoke(have stored) plan { return planRevokeExcept(have, rules{}) }

// planRevokeMissing is planRevoke for a User that may yet be applied, as after a restore. The principal keeps its
// denials and the hosts of its Allows, so that neither that User's omissions nor a copy of a topic escape them. An
// External principal can still log in, so it also keeps its quotas.
func planRevokeMissing(have stored) plan {
	if !have.managesCredentials() {
		have.quotas = nil
	}
	return planRevokeExcept(have, rules{denies: have.denies, notes: have.hostNotes(nil)})
}

// planRevokeExcept removes the grant in the last step, so that an interrupted revocation is resumed. The denials follow
// it, because they restrict what ACLs for User:* allow.
func planRevokeExcept(have stored, kept rules) (p plan) {
	if have.managesCredentials() {
		p.removeCredentials(have)
	}
	p.withdraw(have, nil, kept.notes)
	p.alterQuotas(have, nil)
	p.remove(have.grants, without(have.denies, kept.denies), without(have.notes, kept.notes))
	return p
}

// String summarizes the plan for an event.
func (p plan) String() string {
	var total step
	var parts []string
	for _, s := range p {
		total.create, total.remove = slices.Concat(total.create, s.create, s.note), append(total.remove, s.remove...)
		switch {
		case s.setCredential != 0:
			parts = append(parts, "set the password")
		case s.removeCredential != 0:
			parts = append(parts, "removed the password")
		case s.overlap != nil:
			parts = append(parts, s.overlap.String())
		case len(s.setQuotas)+len(s.removeQuotas) > 0:
			parts = append(parts, "changed the quotas")
		}
	}
	for _, change := range []struct {
		verb  string
		rules []rule
	}{{"added", total.create}, {"removed", total.remove}} {
		var grouped rules
		for _, r := range change.rules {
			grouped.add(new(r.entry("")))
		}
		if len(grouped.grants) > 0 {
			parts = append(parts, change.verb+" a login grant")
		}
		if n := len(grouped.allows) + len(grouped.denies); n > 0 {
			parts = append(parts, fmt.Sprintf("%s ACLs (%d)", change.verb, n))
		}
		if n := len(grouped.notes); n > 0 {
			parts = append(parts, fmt.Sprintf("%s notes (%d)", change.verb, n))
		}
	}
	return strings.Join(slices.Compact(parts), ", ")
}
