package salvage

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// problemAnnotation is not a valid key, so it cannot come from the API server, which also rejects an update that has it.
const problemAnnotation = "unreadable spec"

const (
	// largeObjectBytes is the size above which an object is inspected even if it decodes.
	largeObjectBytes = 64 << 10
	// maxMetadataBytes bounds the labels, and separately the annotations, that an inspected object keeps.
	maxMetadataBytes = 16 << 10
	// maxValueBytes bounds a quantity, time or config value.
	maxValueBytes = 4 << 10
)

// Problem returns why the spec of a Highwater object is incomplete, or nil if it was decoded whole.
func Problem(object metav1.Object) error {
	if message, marked := object.GetAnnotations()[problemAnnotation]; marked {
		return errors.New(message)
	}
	return nil
}

// Decode decodes the JSON of a Highwater object as a client with Transport would.
func Decode(raw []byte, into runtime.Object) error {
	raw, _ = repair(raw, reflect.TypeOf(into).Elem())
	return json.Unmarshal(raw, into)
}

// repair returns raw, or a copy that decodes as kind together with a description of what was removed from it.
func repair(raw []byte, kind reflect.Type) (_ []byte, removed []string) {
	if len(raw) <= largeObjectBytes && !hasHugeExponent(raw) && json.Unmarshal(raw, reflect.New(kind).Interface()) == nil {
		return raw, nil
	}
	var object map[string]any
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.UseNumber()
	if decoder.Decode(&object) != nil || object["kind"] != kind.Name() {
		return raw, nil
	}
	metadata, ok := object["metadata"].(map[string]any)
	if !ok {
		return raw, nil
	}
	delete(metadata, "managedFields")
	labels, _ := metadata["labels"].(map[string]any)
	annotations, _ := metadata["annotations"].(map[string]any)
	trim(labels)
	trim(annotations)

	// A required time needs a value, or the status could not be written back.
	spec, status := pruner{}, pruner{timeFallback: "1970-01-01T00:00:00Z"}
	object["spec"] = spec.prune(object["spec"], fieldType(kind, "spec"), "spec")
	object["status"] = status.prune(object["status"], fieldType(kind, "status"), "status")
	if len(spec.removed) > 0 {
		if annotations == nil {
			annotations = map[string]any{}
		}
		annotations[problemAnnotation] = spec.removed[0] + "; the spec is not applied until you correct or remove this field"
		metadata["annotations"] = annotations
	}
	repaired, err := json.Marshal(object)
	if err != nil {
		return raw, nil
	}
	for _, value := range slices.Concat(spec.removed, status.removed) {
		removed = append(removed, fmt.Sprintf("%s %s/%s: %s", kind.Name(), metadata["namespace"], metadata["name"], value))
	}
	return repaired, removed
}

// pruner removes the values that do not decode from generic JSON.
type pruner struct {
	// timeFallback replaces a time.
	timeFallback any
	removed      []string
}

// prune returns value without the parts that t cannot hold. It modifies value.
func (p *pruner) prune(value any, t reflect.Type, path string) any {
	if value == nil || t == nil {
		return value
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	custom := reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
	if fields, ok := value.(map[string]any); ok && !custom && (t.Kind() == reflect.Struct || t.Kind() == reflect.Map) {
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			if fields[name] == nil {
				continue
			}
			if fields[name] = p.prune(fields[name], fieldType(t, name), path+"."+name); fields[name] == nil {
				delete(fields, name)
			}
		}
		return fields
	}
	if items, ok := value.([]any); ok && !custom && t.Kind() == reflect.Slice {
		for i := range items {
			items[i] = p.prune(items[i], t.Elem(), fmt.Sprintf("%s[%d]", path, i))
		}
		return items
	}
	if number, ok := value.(json.Number); ok && (t.Kind() == reflect.Int32 || t.Kind() == reflect.Int64) {
		value = round(number)
	}
	raw, err := json.Marshal(value)
	switch {
	case custom && len(raw) > maxValueBytes:
		p.removed = append(p.removed, fmt.Sprintf("%.200s is too long (%d bytes)", path, len(raw)))
	case err != nil, t == reflect.TypeFor[resource.Quantity]() && hasHugeExponent(raw), json.Unmarshal(raw, reflect.New(t).Interface()) != nil:
		p.removed = append(p.removed, fmt.Sprintf("%.200s is %.64s, which is not %s", path, raw, expected(t)))
	default:
		return value
	}
	if t == reflect.TypeFor[metav1.Time]() {
		return p.timeFallback
	}
	return nil
}

// round returns the nearest integer to a number with a fraction. The API server admits one that is within a billionth of
// an integer, such as 2.9999999999, and no bound in the schema excludes that.
func round(number json.Number) json.Number {
	if value, err := number.Float64(); err == nil && strings.Contains(string(number), ".") {
		return json.Number(strconv.FormatFloat(math.Round(value), 'f', 0, 64))
	}
	return number
}

func expected(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[metav1.Time]():
		return "a time like 2026-01-31T12:00:00Z"
	case reflect.TypeFor[resource.Quantity]():
		return "a quantity like 500Mi or 2"
	}
	return "a valid " + t.Kind().String()
}

// fieldType returns the type of a JSON member of a struct or map, or nil if it has none with that name.
func fieldType(t reflect.Type, name string) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	for _, field := range reflect.VisibleFields(t) {
		if tag, _, _ := strings.Cut(field.Tag.Get("json"), ","); tag == name {
			return field.Type
		}
	}
	return nil
}

// hasHugeExponent reports whether JSON text has a string like "1e-999999999". Parsing or comparing that quantity takes
// minutes and gigabytes, so it has to be found without decoding.
func hasHugeExponent(raw []byte) bool {
	for text := range bytes.SplitSeq(raw, []byte(`"`)) {
		rest := bytes.TrimLeft(text, "+-.0123456789")
		if len(rest) == len(text) || len(rest) == 0 || rest[0] != 'e' && rest[0] != 'E' {
			continue
		}
		if digits := bytes.TrimLeft(rest[1:], "+-"); len(digits) > 3 && len(bytes.TrimLeft(digits, "0123456789")) == 0 {
			return true
		}
	}
	return false
}

// trim reduces labels or annotations to maxMetadataBytes. It prefers Highwater's keys, and then short entries.
func trim(entries map[string]any) {
	size := func(key string) int {
		value, _ := entries[key].(string)
		return len(key) + len(value)
	}
	rank := func(key string) int {
		if strings.HasPrefix(key, hwv1alpha1.GroupVersion.Group+"/") {
			return 0
		}
		return 1
	}
	left := maxMetadataBytes
	for _, key := range slices.SortedFunc(maps.Keys(entries), func(a, b string) int { return cmp.Or(rank(a)-rank(b), size(a)-size(b), cmp.Compare(a, b)) }) {
		if size(key) > left {
			delete(entries, key)
		} else {
			left -= size(key)
		}
	}
}
