package omission

import (
	"slices"
	"strings"

	"github.com/highwater-io/highwater/controllers/loss"
)

// field is a row of a table: a field of a spec whose change can cause a loss. S is the object that has the spec.
type field[S any] struct {
	// in is the section that has the field, and name is the path from there. Nothing is held in a section that the spec
	// lacks. In either, one [] stands for each entry of a list or a map.
	in, name string
	// losses compares the field in 2 versions. It is nil if the row of an enclosing field does that.
	losses func(before, after S) loss.List

	// confirm is the explicit value that ends a hold. byDefault computes it instead, from the object without the field and
	// the name of the entry. A field with neither is never held.
	confirm   string
	byDefault func(without S, entry string) any
	// key is the field's name in the record. It is stored, so it must not change. It is empty if the record has an
	// enclosing field.
	key string
	// with names the fields of the same section that a hold puts back too.
	with []string
	// effect, if set, replaces firstHarm.
	effect func(loss.List) string
}

func (f field[S]) path() string { return join(f.in, f.name) }

func join(section, name string) string { return strings.TrimPrefix(section+"."+name, ".") }

// table has the fields of one kind of spec. Losses and holds are reported in its order.
type table[S any] []field[S]

func (t table[S]) losses(before, after S) (all loss.List) {
	for _, f := range t {
		if f.losses != nil {
			all = append(all, f.losses(before, after)...)
		}
	}
	return all
}

// omitted is a field that was in force and that the spec lacks. Its paths name the entry in place of [].
type omitted[S any] struct {
	field[S]
	entry string
	// was is the whole spec that has the value.
	was tree
}

// omitted returns the fields that was has and is lacks, and that a hold can keep.
func (t table[S]) omitted(was, is tree) (all []omitted[S]) {
	for _, f := range t {
		if f.confirm == "" && f.byDefault == nil {
			continue
		}
		entries := []string{""}
		if collection, _, repeated := strings.Cut(f.path(), "[]"); repeated {
			entries = entriesOf(was.get(collection))
		}
		for _, entry := range entries {
			o := omitted[S]{f, entry, was}
			o.in, o.name = strings.Replace(f.in, "[]", "["+entry+"]", 1), strings.Replace(f.name, "[]", "["+entry+"]", 1)
			if _, lacks := is.fill(o.path(), was); lacks && is.get(o.in) != nil {
				all = append(all, o)
			}
		}
	}
	return all
}

// hold puts all omitted fields back into is, and then drops each whose removal harms nothing. It returns the spec with
// the others. build returns the object with a spec, and prefix is the path of the spec in the messages.
func (t table[S]) hold(prefix string, is tree, all []omitted[S], build func(tree) S) (_ tree, held []Held) {
	if len(all) == 0 {
		return is, nil
	}
	kept, current := all, build(restore(is, all))
	for _, o := range all {
		rest := slices.DeleteFunc(slices.Clone(kept), func(other omitted[S]) bool { return other.path() == o.path() })
		without := build(restore(is, rest))
		if h := o.describe(prefix, without, t.losses(current, without)); h.Effect != "" {
			held = append(held, h)
		} else {
			kept, current = rest, without
		}
	}
	return restore(is, kept), held
}

func restore[S any](is tree, fields []omitted[S]) tree {
	for _, o := range fields {
		is, _ = is.fill(o.path(), o.was)
		for _, name := range o.with {
			is, _ = is.fill(join(o.in, name), o.was)
		}
	}
	return is
}

// describe returns a Held without an Effect if the losses do not justify one.
func (o omitted[S]) describe(prefix string, without S, losses loss.List) Held {
	h := Held{Field: join(prefix, o.path()), Was: shortText(o.was.get(o.path())), Confirm: o.confirm, Effect: firstHarm(losses)}
	if o.effect != nil {
		h.Effect = o.effect(losses)
	}
	if o.byDefault != nil {
		h.Confirm = shortText(o.byDefault(without, o.entry))
	}
	return h
}

// record returns the fields of a spec that are stored, by their keys.
func (t table[S]) record(spec tree) tree {
	record := tree{}
	for _, f := range t {
		if value := spec.get(strings.TrimSuffix(f.path(), "[]")); f.key != "" && !isEmpty(value) {
			record[f.key] = value
		}
	}
	return record
}

// recorded is the inverse of record.
func (t table[S]) recorded(record tree) (spec tree) {
	for _, f := range t {
		if value := record[f.key]; value != nil {
			path := strings.TrimSuffix(f.path(), "[]")
			spec, _ = spec.fill(path, treeWith(path, value))
		}
	}
	return spec
}
