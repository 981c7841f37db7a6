package plan

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const header = "apiVersion: replication.highwater.dev/v1alpha1\n"

func read(input, namespace string) ([]*unstructured.Unstructured, error) {
	manifests, err := readManifests([]string{"-"}, false, strings.NewReader(input))
	if err != nil {
		return nil, err
	}
	return manifests, checkManifests(manifests, "default", namespace != "")
}

func TestManifestsComeFromDocumentsListsAndDirectories(t *testing.T) {
	dir := t.TempDir()
	file := strings.ReplaceAll("---\n# empty\n---\n"+header+"kind: Topic\nmetadata: {name: a, namespace: other}\n---\n"+
		"apiVersion: apps/v1\nkind: ReplicaSet\nmetadata: {name: b}\n", "\n", "\r\n")
	if err := os.WriteFile(filepath.Join(dir, "topics.yaml"), []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(dir, "nested"), fstest.MapFS{"a.yml": {Data: []byte("a: [")}, "README.md": {}}); err != nil {
		t.Fatal(err)
	}
	if _, err := readManifests([]string{dir}, true, nil); err == nil || !strings.Contains(err.Error(), "a.yml: invalid YAML") {
		t.Errorf("with -R: got %v, want the error of the nested file", err)
	}
	list := `{"apiVersion":"v1","kind":"List","items":[{"apiVersion":"replication.highwater.dev/v1alpha1","kind":"Partition","metadata":{"name":"c"}}]}`
	manifests, err := readManifests([]string{dir, "-"}, false, strings.NewReader(list))
	if err == nil {
		err = checkManifests(manifests, "default", false)
	}
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range manifests {
		if isOurs(m) {
			got = append(got, m.GetNamespace()+"/"+m.GetName())
		}
	}
	if diff := cmp.Diff([]string{"other/a", "default/c"}, got); diff != "" || len(manifests) != 3 {
		t.Errorf("%d manifests; ours (-want +got):\n%s", len(manifests), diff)
	}
}

func TestInputWithoutASinglePlanIsRejected(t *testing.T) {
	topic := header + "kind: Topic\nmetadata: {name: a}\n"
	for _, test := range []struct{ input, namespace, want string }{
		{"", "", "has no ReplicaSet, Topic or Partition"},
		{"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n", "", "has no ReplicaSet, Topic or Partition"},
		{"a: [", "", "stdin: invalid YAML: line 1"},
		{topic + "spec:\n\tpartitions: 1\n", "", "indent with spaces, not tabs"},
		{topic + topic, "", "separate the objects with ---"},
		{topic + "spec:\n  partitions: {{ .Values.n }}\n", "", "render it first"},
		{"```yaml\n" + topic + "```\n", "", "remove the Markdown fences"},
		{strings.ReplaceAll(topic+"---\n"+topic, "\n", "\r"), "", "kubectl would apply only the first object"},
		{"\xff\x00", "", "save the file as UTF-8"},
		{"replicas: 3\n", "", "'Kind' is missing"},
		{header + "kind: Topic\n", "", "a Topic has no metadata.name"},
		{topic + "---\n" + topic, "", "Topic default/a twice"},
		{header + "kind: Topic\nmetadata: {name: a, namespace: other}\n", "default", "is not in namespace default"},
		{strings.Repeat(`{"apiVersion":"v1","kind":"Pod"}`, maxManifests+1), "", "more than 10000 objects"},
	} {
		if _, err := read(test.input, test.namespace); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%.60q: got %v, want %q", test.input, err, test.want)
		}
	}
}

func TestAClientSideApplyRemovesOnlyFieldsOfTheLastApply(t *testing.T) {
	manifests, err := read(header+`kind: ReplicaSet
metadata:
  name: logs
  namespace: stored
  annotations:
    team: data
    kubectl.kubernetes.io/last-applied-configuration: '{"metadata":{"annotations":{}},"spec":{"replicas":3,"image":"old"}}'
spec: {replicas: 3, image: old, paused: true}
---
`+header+"kind: ReplicaSet\nmetadata: {name: logs}\nspec: {replicas: 4}\n", "")
	if err != nil {
		t.Fatal(err)
	}
	manifests[0].SetNamespace("default")
	patch, err := threeWayPatch(manifests[0], manifests[1])
	if want := `{"spec":{"image":null,"replicas":4}}`; err != nil || string(patch) != want {
		t.Errorf("got %s, %v; want %s", patch, err, want)
	}
}
