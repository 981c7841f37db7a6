package manifests

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
)

type verb int

const (
	// set commits alternatives of options, and omit removes options. Both also apply a deleted manifest again.
	set verb = iota
	omit
	// revert undoes the last commit to a manifest.
	revert
	remove
	// rename creates an object with another name and without some options, and then deletes the old one.
	rename
	// reinstall deletes all objects, the ReplicaSet first, and applies them again.
	reinstall
	// rotate replaces a User's password with kubectl highwater rotate, and rotateAndFinish then ends the overlap.
	rotate
	rotateAndFinish
	restart
)

// outage is what happens to the operator around a commit.
type outage string

const (
	downBefore    outage = ", while the operator is down"
	restartDuring outage = ", and restart the operator before it is done"
)

// step is one event. It is valid after any other steps, so that a history can be shortened.
type step struct {
	verb    verb
	subject *subject
	// choices has what the step sets or removes.
	choices choices
	outage  outage
}

// edit returns the subject's manifest after the step.
func (s step) edit(m manifest) manifest {
	next := maps.Clone(m.choices)
	for option := range s.choices {
		delete(next, option)
	}
	switch s.verb {
	case set:
		maps.Copy(next, s.choices)
	case omit:
	case revert:
		next = m.previous
	case rename:
		m.renames++
	case remove:
		m.deleted = true
		return m
	default:
		return m
	}
	return m.with(next)
}

type history []step

// generate returns the history of a seed. It favours the removal of options that are set, because the routes differ in that.
func generate(seed uint64, length int) (h history) {
	random, git := rand.New(rand.NewPCG(seed, 0)), newRepository()
	verbs := []verb{set, set, set, set, set, set, set, omit, omit, omit, revert, revert, revert, remove, remove, remove, rename, rename, rotate, rotateAndFinish, restart}
	for len(h) < length {
		s := step{verb: pick(random, verbs), subject: pick(random, subjects), choices: choices{}}
		if len(h) > 0 && h[len(h)-1].subject != nil && random.IntN(2) == 0 {
			s.subject = h[len(h)-1].subject
		}
		m := git[s.subject]
		switch {
		case s.verb == restart:
			h = append(h, step{verb: pick(random, []verb{restart, reinstall})})
			continue
		case s.verb == set:
			for _, option := range pickSome(random, slices.Sorted(maps.Keys(m.options))) {
				s.choices[option] = pick(random, m.options[option])
			}
		case s.verb == rotate || s.verb == rotateAndFinish:
			s.subject = pick(random, []*subject{user, userWithOwnPassword})
		case len(m.choices) == 0, s.verb == rename && s.subject == replicaSet: // A ReplicaSet with another name is another cluster.
			continue
		case s.verb == omit || s.verb == rename:
			for _, option := range pickSome(random, slices.Sorted(maps.Keys(m.choices))) {
				s.choices[option] = m.choices[option]
			}
		}
		if s.verb == set || s.verb == omit || s.verb == revert {
			s.outage = pick(random, []outage{"", "", "", "", "", "", downBefore, restartDuring})
		}
		h, git[s.subject] = append(h, s), s.edit(git[s.subject])
	}
	return h
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// pickSome returns at least 1 option, and about half of them.
func pickSome(random *rand.Rand, options []string) []string {
	one := pick(random, options)
	return slices.DeleteFunc(options, func(option string) bool { return option != one && random.IntN(2) == 0 })
}

// minimize removes steps, options and outages for as long as the history still fails for a subject.
func (h history) minimize(failing *subject, fails func(history) bool) history {
	try := func(candidate history) {
		if !reflect.DeepEqual(candidate, h) && fails(candidate) {
			h = candidate
		}
	}
	tryEdit := func(i int, edit func(*step)) {
		candidate := slices.Clone(h)
		candidate[i].choices = maps.Clone(h[i].choices)
		edit(&candidate[i])
		try(candidate)
	}
	for _, relevant := range [][]*subject{{failing, replicaSet, nil}, {failing, nil}} {
		try(slices.DeleteFunc(slices.Clone(h), func(s step) bool { return !slices.Contains(relevant, s.subject) }))
	}
	for last := history(nil); !reflect.DeepEqual(last, h); {
		last = h
		for i := len(h) - 1; i >= 0; i-- {
			try(slices.Delete(slices.Clone(h), i, i+1))
		}
		for i := range h {
			tryEdit(i, func(s *step) { s.outage = "" })
			for _, option := range slices.Sorted(maps.Keys(h[i].choices)) {
				tryEdit(i, func(s *step) { delete(s.choices, option) })
			}
		}
	}
	return h
}

// String lists the steps with the optional fields that each applies.
func (h history) String() string {
	lines, git := []string{"apply all manifests with only their required fields"}, newRepository()
	for _, s := range h {
		m := s.edit(git[s.subject])
		git[s.subject] = m
		var line string
		switch s.verb {
		case set, omit:
			line = fmt.Sprintf("apply %s with %s", s.subject, m.choices)
		case revert:
			line = fmt.Sprintf("revert %s to %s", s.subject, m.choices)
		case remove:
			line = fmt.Sprintf("delete %s", s.subject)
		case rename:
			line = fmt.Sprintf("rename %s to %s with %s", s.subject, m.objectName(), m.choices)
		case reinstall:
			line = "delete all objects, and apply them again"
		case rotate:
			line = fmt.Sprintf("rotate the password of %s", s.subject)
		case rotateAndFinish:
			line = fmt.Sprintf("rotate the password of %s, and finish the overlap", s.subject)
		case restart:
			line = "restart the operator"
		}
		lines = append(lines, line+string(s.outage))
	}
	return "  " + strings.Join(append(lines, "apply all manifests"), "\n  ")
}
