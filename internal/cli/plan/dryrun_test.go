package plan

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta/testrestmapper"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/salvage"
)

func TestARejectionDoesNotQuoteTheWholeObject(t *testing.T) {
	for message, want := range map[string]string{
		` "" is invalid: patch: Invalid value: "{\"spec\":{\"replica\":3}}": strict decoding error: unknown field "spec.replica"`: `unknown field "spec.replica"`,
		`spec.image: Invalid value: "a b"`: `spec.image: Invalid value: "a b"`,
	} {
		if got := rejectionText(errors.New(message)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestADryRunSeesWhatSalvagingRemoves(t *testing.T) {
	const topic = `{"apiVersion":"replication.highwater.dev/v1alpha1","kind":"Topic","metadata":{"namespace":"n","name":"t","annotations":{%s}},"spec":{"partitions":1%s}}`
	const odd, valid = `,"retention":{"size":"1e-999999999"}`, `,"retention":{"size":"1Mi"}`
	longLastApplied := fmt.Sprintf(`"kubectl.kubernetes.io/last-applied-configuration":%q`, fmt.Sprintf(topic, "", valid+strings.Repeat(" ", 70<<10)))
	scheme := runtime.NewScheme()
	if err := hwv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ annotations, stored, applied, want string }{
		"a removal from a large object": {longLastApplied, valid, "", "Configured [{spec.retention.size 1Mi <nil>}]"},
		"a corrected value":             {"", odd, valid, "Configured [{spec.retention.size 1e-999999999 1Mi}]"},
		"a value that stays":            {"", odd, "", `Rejected [] spec.retention.size is "1e-999999999"`},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				object := fmt.Appendf(nil, topic, c.annotations, c.stored)
				if patch, _ := io.ReadAll(r.Body); r.Method == http.MethodPatch {
					object, _ = strategicpatch.StrategicMergePatch(object, patch, &hwv1alpha1.Topic{})
				}
				w.Header().Set("Content-Type", "application/json")
				_, _ = w.Write(object)
			}))
			defer server.Close()
			kube, err := client.New(&rest.Config{Host: server.URL, WrapTransport: salvage.Transport(logr.Discard())},
				client.Options{Scheme: scheme, Mapper: testrestmapper.TestOnlyStaticRESTMapper(scheme)})
			manifest := &unstructured.Unstructured{}
			if err := errors.Join(err, manifest.UnmarshalJSON(fmt.Appendf(nil, topic, "", c.applied))); err != nil {
				t.Fatal(err)
			}
			result, err := applyOptions{}.dryRun(t.Context(), kube, manifest)
			if got := fmt.Sprintf("%s %v %s", result.Result, result.Changes, result.Message); err != nil || !strings.HasPrefix(got, c.want) {
				t.Errorf("got %s, %v, want %s", got, err, c.want)
			}
		})
	}
}
