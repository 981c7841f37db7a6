package manifests

import (
	"maps"
	"reflect"

	"sigs.k8s.io/yaml"
)

// object is a decoded JSON object.
type object = map[string]any

// parse decodes the fields of a YAML flow mapping, without its braces.
func parse(fields string) (o object) {
	check(yaml.Unmarshal([]byte("{"+fields+"}"), &o))
	return o
}

// merged returns a with the fields of b, recursively. It modifies neither.
func merged(a, b object) object {
	result := object{}
	maps.Copy(result, a)
	for key, value := range b {
		if nested, isObject := value.(object); isObject {
			base, _ := a[key].(object)
			value = merged(base, nested)
		}
		result[key] = value
	}
	return result
}

// includes reports whether a has every field of b with the same value. A list is one value.
func includes(a, b object) bool { return reflect.DeepEqual(merged(a, b), a) }

// removals returns the merge patch that removes the fields which are in before and not in after.
func removals(before, after object) object {
	patch := object{}
	for key, value := range before {
		kept, isKept := after[key]
		if !isKept {
			patch[key] = nil
		} else if nested, isObject := value.(object); isObject {
			patch[key] = removals(nested, kept.(object))
		}
	}
	return patch
}

// check is for errors that only a mistake in this package can cause.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
