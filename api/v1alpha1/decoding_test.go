package v1alpha1_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/salvage"
)

type schema = apiextensionsv1.JSONSchemaProps

// leaf is a field whose Go type holds fewer values than its JSON type.
type leaf struct {
	// path has a member name for each object, and "" for each array.
	path []string
	// valid are values of which the field admits at least one. odd are values at the edges of what Go decodes.
	valid, odd []any
}

func jsonValues(texts string) (values []any) {
	for text := range strings.FieldsSeq(texts) {
		if unquoted, isString := strings.CutPrefix(text, "'"); isString {
			values = append(values, unquoted)
		} else {
			values = append(values, json.Number(text))
		}
	}
	return values
}

// mutations returns copies of text that each have a character replaced or inserted.
func mutations(random *rand.Rand, text, alphabet string) (values []any) {
	for range 12 {
		i, j := random.IntN(len(text)), random.IntN(len(alphabet))
		values = append(values, text[:i]+alphabet[j:j+1]+text[i+random.IntN(2):])
	}
	return values
}

// findLeaves groups the leaves below s by the rules that constrain them.
func findLeaves(random *rand.Rand, s, parent schema, path []string, groups map[string][]leaf) {
	const numbers = "-1 1e3 2.0 1.5 1.0000000001 1024.0000001 2147483648 -2147483649 9223372036854775807 9223372036854775808 1e30 '1 "
	l, rules := leaf{path: path}, fmt.Sprint(path[0], s.Type, s.Format, s.Pattern, s.Minimum != nil, s.Maximum != nil)
	switch {
	case s.Format == "date-time":
		const day = "'2026-01-31"
		l.valid = jsonValues(day + "T12:00:00Z " + day + "T12:00:00.5+05:30")
		for _, rest := range strings.Fields("t12:00:00Z T12:00:00z T12:00:00x5Z T12:00:00,5Z T12:00:00+25:00 T12:00:00-01:61 T12:00:00ZT T24:00:00Z T23:59:60Z T12:00:00") {
			l.odd = append(l.odd, day[1:]+rest)
		}
		l.odd = slices.Concat(l.odd, jsonValues("'2026-02-30T12:00:00Z '0000-01-01T00:00:00Z ' 1"), mutations(random, "2026-01-31T12:00:00.5+05:30", "tzTZ9.,:+- \n"))
	case s.XIntOrString:
		l.valid, rules = jsonValues("'1Gi '1"), fmt.Sprint(rules, path[len(path)-1])
		l.odd = slices.Concat(jsonValues(numbers+"'1e1.5 '1e.5 '1e99999999999999999999 '1e-9999 '1.2.3 '. '+ '1K '"), mutations(random, "10.5e+6", "eE.+-iKm \n"))
		for _, rule := range slices.Concat(s.XValidations, parent.XValidations) {
			rules += rule.Rule
		}
	case s.Type == "integer":
		l.valid, l.odd = jsonValues("1 3"), jsonValues(numbers)
	case s.XPreserveUnknownFields != nil:
		l.valid, l.odd = jsonValues("'a"), append(jsonValues(numbers), true, []any{nil}, map[string]any{"a": []any{}})
	case s.Items != nil:
		findLeaves(random, *s.Items.Schema, s, append(slices.Clip(path), ""), groups)
	case s.AdditionalProperties != nil:
		for _, key := range []string{"cpu", "memory"} {
			findLeaves(random, *s.AdditionalProperties.Schema, s, append(slices.Clip(path), key), groups)
		}
	}
	if l.valid != nil {
		groups[rules] = append(groups[rules], l)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		findLeaves(random, s.Properties[name], s, append(slices.Clip(path), name), groups)
	}
}

// withValue sets the field at path below existing, and fills in the required fields on the way.
func withValue(s schema, existing any, path []string, value any) any {
	switch {
	case len(path) == 0:
		return value
	case s.Items != nil:
		return []any{withValue(*s.Items.Schema, nil, path[1:], value)}
	case s.AdditionalProperties != nil:
		return map[string]any{path[0]: value}
	}
	if existing == nil {
		existing = simplest(s)
	}
	fields := existing.(map[string]any)
	fields[path[0]] = withValue(s.Properties[path[0]], fields[path[0]], path[1:], value)
	return fields
}

// companions has, for a field, the values that the object around it needs.
var companions = map[string]map[string]any{
	"divisor":           {"resource": "limits.cpu"},
	"overlap":           {"overlap": "1h"},
	"tolerationSeconds": {"operator": "Exists", "effect": "NoExecute"},
	"users":             {"prefix": "a."},
}

func simplest(s schema) any {
	switch {
	case len(s.Enum) > 0:
		return strings.Trim(string(s.Enum[0].Raw), `"`)
	case s.Format == "date-time":
		return "2026-01-31T12:00:00Z"
	case s.XIntOrString:
		return "1Gi"
	case s.Items != nil:
		return []any{simplest(*s.Items.Schema)}
	case s.Type != "object":
		return map[string]any{"string": "a", "integer": int64(1), "boolean": true}[s.Type]
	}
	fields := map[string]any{}
	for _, name := range s.Required {
		fields[name] = simplest(s.Properties[name])
	}
	for name := range s.Properties {
		maps.Copy(fields, companions[name])
	}
	return fields
}

func installedSchema(t *testing.T, plural string) schema {
	t.Helper()
	stored, crd := &unstructured.Unstructured{}, apiextensionsv1.CustomResourceDefinition{}
	stored.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"))
	if err := api.Get(t.Context(), client.ObjectKey{Name: plural + "." + hwv1alpha1.GroupVersion.Group}, stored); err != nil {
		t.Fatal(err)
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(stored.Object, &crd); err != nil {
		t.Fatal(err)
	}
	return *crd.Spec.Versions[0].Schema.OpenAPIV3Schema
}

// One object that does not decode fails every list and watch of its kind. The fields come from the CRDs, so the test covers
// new ones. Of the fields with the same rules it probes one.
func TestWhateverTheAPIServerAdmitsDecodes(t *testing.T) {
	for _, c := range []struct {
		plural, kind, spec string
		typed              client.Object
	}{
		{"hwreplicasets", "ReplicaSet", "replicas: 3, quorum: {voters: 3, storage: {size: 1Gi}}, storage: {size: 1Gi}, " +
			"tls: {}, authorization: {}", &hwv1alpha1.ReplicaSet{}},
		{"partitions", "Partition", partition + "index: 1", &hwv1alpha1.Partition{}},
		{"topics", "Topic", topic + "partitions: 1", &hwv1alpha1.Topic{}},
		{"hwusers", "User", partition + "authentication: {type: Password}", &hwv1alpha1.User{}},
		{"mirrors", "Mirror", partition + "source: {bootstrapServers: ['kafka:9092']}, topics: {include: [orders]}", &hwv1alpha1.Mirror{}},
	} {
		t.Run(c.kind, func(t *testing.T) {
			root, stored := installedSchema(t, c.plural), object(t, c.kind, "decoded-status", c.spec)
			if err := api.Create(t.Context(), stored); err != nil {
				t.Fatal(err)
			}
			var rejection error
			admits := func(l leaf, value any) bool {
				probe := object(t, c.kind, "decoded", c.spec)
				withValue(root, probe.Object, l.path, value)
				if l.path[0] == "spec" {
					rejection = api.Create(t.Context(), probe, client.DryRunAll)
				} else {
					patch, _ := json.Marshal(map[string]any{"status": probe.Object["status"]})
					probe = stored.DeepCopy()
					rejection = api.Status().Patch(t.Context(), probe, client.RawPatch(types.MergePatchType, patch), client.DryRunAll)
				}
				if rejection != nil {
					return false
				}
				raw, _ := json.Marshal(probe.Object)
				err := json.Unmarshal(raw, c.typed)
				if number, ok := value.(json.Number); ok && strings.Contains(string(number), ".0000") {
					// The API server takes a number this close to an integer for that integer, and stores it unchanged.
					err = cmp.Or(salvage.Decode(raw, c.typed), salvage.Problem(c.typed))
				}
				if err != nil {
					t.Errorf("%s: %q is admitted, but: %v", strings.Join(l.path, "."), value, err)
				}
				return true
			}
			random, groups := rand.New(rand.NewPCG(1, 1)), map[string][]leaf{}
			for _, section := range []string{"spec", "status"} {
				findLeaves(random, root.Properties[section], root, []string{section}, groups)
			}
			for _, group := range groups {
				i := slices.IndexFunc(group, func(l leaf) bool { return slices.ContainsFunc(l.valid, func(v any) bool { return admits(l, v) }) })
				if i < 0 {
					t.Errorf("%s admits no valid value, so it is not probed: %v", strings.Join(group[0].path, "."), rejection)
					continue
				}
				for _, value := range group[i].odd {
					admits(group[i], value)
				}
			}
		})
	}
}

func TestAStoredInvalidTimeBlocksNeitherItsReportNorItsCorrection(t *testing.T) {
	stored := object(t, "ReplicaSet", "stored-time", replicaSet+", restartedAt: '2026-01-31t12:00:00z'")
	storeUnvalidated(t, "hwreplicasets", stored)
	merge := func(text string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(text)) }
	if err := api.Status().Patch(t.Context(), stored, merge(`{"status":{"observedGeneration":1}}`)); err != nil {
		t.Error(err)
	}
	for _, patch := range []string{`{"metadata":{"finalizers":["example.com/hold"]}}`, `{"spec":{"restartedAt":null}}`} {
		if err := api.Patch(t.Context(), stored, merge(patch)); err != nil {
			t.Errorf("%s: %v", patch, err)
		}
	}
}
