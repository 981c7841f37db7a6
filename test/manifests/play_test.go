package manifests

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// violation is a broken property.
type violation struct {
	// subject is nil if the operator has malfunctioned.
	subject *subject
	rule    string
	details []string
}

func (v violation) String() string {
	headline := v.rule
	if v.subject != nil {
		headline = v.subject.String() + " " + v.rule
	}
	return headline + ":\n  " + strings.Join(v.details, "\n  ")
}

func (v violation) sameRule(other violation) bool {
	return v.subject == other.subject && v.rule == other.rule
}

// player plays a history in a world.
type player struct {
	*world
	git repository
	// before has a subject's last effects, if only omissions have reached it since.
	before     map[*subject]*effects
	violations []violation
}

// play returns the violations of both properties in a history.
func play(t *testing.T, h history) []violation {
	p := &player{git: newRepository(), before: map[*subject]*effects{}}
	var final map[*subject]*effects
	inWorld(t, func(w *world) {
		p.world = w
		p.applyAll()
		for _, s := range h {
			p.checkOmissions()
			p.step(s)
		}
		p.checkOmissions()
		p.applyAll()
		p.checkOmissions()
		final = w.observeFinally(p.git)
	})
	if problem := p.problem.Load(); problem != nil {
		return []violation{{rule: "the operator has malfunctioned", details: []string{*problem}}}
	}
	p.compare(final, freshEffects(t, p.git))
	return p.violations
}

// freshByManifests caches freshEffects, which minimizing calls repeatedly.
var freshByManifests = map[string]map[*subject]*effects{}

// freshEffects applies the manifests to an empty cluster.
func freshEffects(t *testing.T, git repository) map[*subject]*effects {
	var key string
	for _, s := range subjects {
		key += fmt.Sprintf("\n  %s with %s", s, git[s].choices)
	}
	if freshByManifests[key] == nil {
		inWorld(t, func(w *world) {
			(&player{world: w, git: git}).applyAll()
			freshByManifests[key] = w.observeFinally(git)
		})
	}
	for s, e := range freshByManifests[key] {
		aclsIgnored := s.kind == hwv1alpha1.KindUser && freshByManifests[key][replicaSet].harms[ignoresACLs] // That stalls a User with ACLs.
		if e.stalled != "" && !aclsIgnored || len(e.settings) == 0 {
			t.Fatalf("%s does not work in a fresh cluster (Stalled: %q), with the manifests:%s", s, e.stalled, key)
		}
	}
	return freshByManifests[key]
}

func (p *player) applyAll() {
	for _, s := range subjects {
		m := p.git[s]
		m.deleted = false
		p.git[s] = m
		p.apply(m)
	}
	p.settle()
}

func (p *player) step(s step) {
	old := p.git[s.subject]
	next := s.edit(old)
	switch s.verb {
	case set, omit, revert, rename:
		p.commit(old, next, s.outage)
	case remove:
		p.git[s.subject] = next
		p.remove(old)
	case reinstall:
		var all []manifest
		for _, s := range subjects {
			all = append(all, p.git[s])
		}
		p.remove(all...)
		p.applyAll()
	case rotate, rotateAndFinish:
		p.rotatePassword(old, s.verb == rotateAndFinish)
	case restart:
		p.restartOperator()
		p.settle()
	}
}

func (p *player) commit(old, next manifest, outage outage) {
	p.git[next.subject] = next
	if !includes(old.spec(), next.spec()) { // An explicit value may do harm, and that of a ReplicaSet also to the others.
		maps.DeleteFunc(p.before, func(s *subject, _ *effects) bool { return s == next.subject || next.subject == replicaSet })
	}
	if outage == downBefore {
		p.stopOperator()
	}
	p.apply(next)
	if outage != "" {
		synctest.Wait()
		p.restartOperator()
	}
	p.settle()
	if old.objectName() != next.objectName() {
		p.delete(old)
	}
}

func (p *player) remove(manifests ...manifest) {
	for _, m := range manifests {
		// A principal ends with its User. A renamed Mirror has no topics, so its successor inherits nothing (docs/omissions.md).
		if m.kind == hwv1alpha1.KindUser || m.subject == mirror && m.renames > 0 {
			delete(p.before, m.subject)
		}
	}
	p.delete(manifests...)
}

// rotatePassword follows docs/users.md.
func (p *player) rotatePassword(m manifest, finish bool) {
	if m.deleted || p.git[replicaSet].deleted {
		return
	}
	delete(p.before, m.subject)
	p.rotate(m.objectName())
	if m.subject == userWithOwnPassword {
		p.changeSourcePassword()
		p.settle()
	}
	if finish {
		p.rotate(m.objectName(), "--finish", "--force")
	}
}

func (p *player) violated(s *subject, rule string, details []string) {
	if len(details) > 0 {
		p.violations = append(p.violations, violation{s, rule, details})
	}
}

// checkOmissions checks property 2.
func (p *player) checkOmissions() {
	for _, s := range subjects {
		if p.git[s].deleted || p.git[replicaSet].deleted {
			continue
		}
		before, now := p.before[s], p.observe(p.git[s])
		p.before[s] = now
		if before == nil || before.identity != now.identity {
			continue
		}
		p.violated(s, "does more harm after a step that set no field", addedHarms(before, now))
		if slices.ContainsFunc(before.passwords, func(password string) bool { return !slices.Contains(now.passwords, password) }) {
			p.violated(s, "cuts clients off after a step that set no field", []string{"a password that was valid is rejected"})
		}
	}
}

// compare checks property 1. A stalled ReplicaSet explains a topic's settings too, because it holds their defaults.
func (p *player) compare(final, fresh map[*subject]*effects) {
	for _, s := range subjects {
		if fresh[s].stalled != "" && final[s].stalled == "" {
			p.violated(s, "is not Stalled, unlike in a fresh cluster", []string{fresh[s].stalled})
		}
		p.violated(s, "does more harm than in a fresh cluster", addedHarms(fresh[s], final[s]))
		inherits := s == topic || s == partition
		if final[s].stalled == "" && (!inherits || final[replicaSet].stalled == "") {
			p.violated(s, "differs from a fresh cluster, and is not Stalled", differences(fresh[s], final[s]))
		}
	}
}

func addedHarms(reference, e *effects) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(e.harms)), func(harm string) bool { return reference.harms[harm] })
}

func differences(fresh, e *effects) (lines []string) {
	names := maps.Clone(fresh.settings)
	maps.Copy(names, e.settings)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if e.settings[name] != fresh.settings[name] {
			lines = append(lines, fmt.Sprintf("%s: %q instead of %q", name, e.settings[name], fresh.settings[name]))
		}
	}
	return lines
}
