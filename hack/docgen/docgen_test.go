package main

import (
	"path/filepath"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestFieldsAreListedWithPathsAndConstraints(t *testing.T) {
	var spec schema
	if err := yaml.UnmarshalStrict([]byte(`
required: [nodes]
properties:
  mode: {type: string, enum: [A, B], default: A, description: "a|b\n<pod>"}
  nodes:
    type: array
    maxItems: 9
    items: {type: object, properties: {id: {type: integer, minimum: 0}}}
`), &spec); err != nil {
		t.Fatal(err)
	}
	var out markdown
	writeFields(&out, "", spec)
	want := "| `mode` | `A` or `B`, default `A` | a\\|b &lt;pod> |\n" +
		"| `nodes` | list of object, up to 9 entries, required |  |\n" +
		"| `nodes[].id` | integer, min 0 |  |\n"
	if out.String() != want {
		t.Errorf("got:\n%swant:\n%s", out.String(), want)
	}
}

func TestACommonFieldMustExist(t *testing.T) {
	spec := schema{Properties: map[string]schema{"storage": {Required: []string{"size"}, Properties: map[string]schema{"size": {XIntOrString: true}}}}}
	var out markdown
	for path, exists := range map[string]bool{"storage.size": true, "storage.class": false, "volume.size": false} {
		if err := writePath(&out, spec, path); (err == nil) != exists {
			t.Errorf("%s: got error %v", path, err)
		}
	}
	if want := "| `storage.size` | quantity, required |  |\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestCompareRejectsMissingAndOutdatedPages(t *testing.T) {
	path := filepath.Join(t.TempDir(), "reference", "page.md")
	if compare(path, "old") == nil {
		t.Error("accepted a missing page")
	}
	if err := save(path, "old"); err != nil {
		t.Fatal(err)
	}
	if err := compare(path, "old"); err != nil {
		t.Error(err)
	}
	if compare(path, "new") == nil {
		t.Error("accepted an outdated page")
	}
}

func TestRemedyIsSplitFromMeaningAndLinked(t *testing.T) {
	for doc, want := range map[string][2]string{
		"In sync.": {"In sync.", ""},
		"Full. Remedy: see docs/storage.md#full-disk.": {"Full.", "See [storage](../storage.md#full-disk)."},
		"See docs/broker-configs.md. Remedy: fix it.":  {"See [broker-configs](../broker-configs.md).", "Fix it."},
	} {
		if meaning, remedy := splitRemedy(doc); [2]string{meaning, remedy} != want {
			t.Errorf("%q: got %q and %q, want %q", doc, meaning, remedy, want)
		}
	}
}
