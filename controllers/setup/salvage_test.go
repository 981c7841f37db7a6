package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/salvage"
)

// responder responds to every request with its content.
type responder struct{ io.Reader }

func (r responder) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(r)}, nil
}

// salvaged returns what a client reads when the API server responds to a GET of path with sent.
func salvaged(t *testing.T, path string, sent io.Reader) ([]byte, error) {
	t.Helper()
	request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/proxy/apis/"+hwv1alpha1.GroupVersion.String()+"/"+path, nil)
	response, err := salvage.Transport(logr.Discard())(responder{sent}).RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

func decodeSalvaged(t *testing.T, path, sent string, into any) {
	t.Helper()
	raw, err := salvaged(t, path, strings.NewReader(sent))
	if err == nil {
		err = json.Unmarshal(raw, into)
	}
	if err != nil {
		t.Fatalf("%s: %v in %.300s", path, err, raw)
	}
}

func TestAnUndecodableObjectArrivesWithItsProblem(t *testing.T) {
	for _, c := range []struct {
		resource, kind, fields, problem string
		object                          client.Object
	}{
		{"hwreplicasets", "ReplicaSet", `"spec":{"restartedAt":"2026-01-31t12:00:00z"}`, `spec.restartedAt is "2026-01-31t12:00:00z", which is not a time`, &hwv1alpha1.ReplicaSet{}},
		{"hwreplicasets", "ReplicaSet", `"spec":{"resources":{"limits":{"cpu":"1e1.5"}}}`, "spec.resources.limits.cpu", &hwv1alpha1.ReplicaSet{}},
		{"partitions", "Partition", `"spec":{"retention":{"size":"1e-999999999"}}`, "not a quantity", &hwv1alpha1.Partition{}},
		{"partitions", "Partition", `"spec":{"assignment":[0,2147483648]}`, "spec.assignment[1]", &hwv1alpha1.Partition{}},
		{"topics", "Topic", `"spec":{"config":{"k":"` + strings.Repeat("x", 1<<17) + `"}}`, "spec.config.k is too long", &hwv1alpha1.Topic{}},
		{"hwusers", "User", `"spec":{"quotas":{"producerByteRate":"1K"}}`, "spec.quotas.producerByteRate", &hwv1alpha1.User{}},
		// Neither another controller's condition nor a config that resembles a quantity keeps the spec from being applied.
		{"hwusers", "User", `"status":{"conditions":[{"type":"Other","lastTransitionTime":"2026-01-31t12:00:00z"}]}`, "", &hwv1alpha1.User{}},
		{"topics", "Topic", `"spec":{"config":{"k":"1e9999"}}`, "", &hwv1alpha1.Topic{}},
	} {
		sent := fmt.Sprintf(`{"kind":%q,"metadata":{"name":"odd","uid":"1","finalizers":["f"]},%s}`, c.kind, c.fields)
		decodeSalvaged(t, "namespaces/n/"+c.resource+"/odd", sent, c.object)
		if problem := salvage.Problem(c.object); (problem == nil) != (c.problem == "") || !strings.Contains(fmt.Sprint(problem), c.problem) {
			t.Errorf("%.80s: got the problem %v, want %q", c.fields, problem, c.problem)
		}
		if c.object.GetUID() != "1" || len(c.object.GetFinalizers()) != 1 {
			t.Errorf("%.80s: the metadata is lost", c.fields)
		}
	}
}

func TestANearIntegerIsReadAsTheAPIServerValidatedIt(t *testing.T) {
	var topic hwv1alpha1.Topic
	decodeSalvaged(t, "namespaces/n/topics/t", `{"kind":"Topic","metadata":{},"spec":{"partitions":1024.0000001,"replicationFactor":2.9999999999}}`, &topic)
	if factor := topic.Spec.ReplicationFactor; salvage.Problem(&topic) != nil || topic.Spec.Partitions != 1024 || factor == nil || *factor != 3 {
		t.Errorf("got %+v", topic)
	}
}

func TestListsAndWatchesKeepEveryObject(t *testing.T) {
	const good = `{"kind":"Partition","metadata":{"name":"good"},"spec":{"index":1}}`
	const odd = `{"kind":"Partition","metadata":{"name":"odd"},"spec":{"deletionPolicy":"Retain","retention":{"size":"1e1.5"}},"status":{"asOf":{"offset":9007199254740993}}}`
	var list hwv1alpha1.PartitionList
	decodeSalvaged(t, "partitions", `{"items":[`+odd+","+good+`],"metadata":{"resourceVersion":"7"}}`, &list)
	if len(list.Items) != 2 || list.ResourceVersion != "7" || salvage.Problem(&list.Items[1]) != nil {
		t.Fatalf("got %+v", list)
	}
	var event struct {
		Type   string
		Object hwv1alpha1.Partition
	}
	decodeSalvaged(t, "namespaces/n/partitions?watch=true", `{"type":"MODIFIED","object":`+odd+"}\n", &event)
	for _, p := range []hwv1alpha1.Partition{list.Items[0], event.Object} {
		if salvage.Problem(&p) == nil || p.Spec.DeletionPolicy == nil || p.Status.AsOf.Offset != 9007199254740993 || event.Type != "MODIFIED" {
			t.Errorf("got %s %+v", event.Type, p)
		}
	}
	for path, sent := range map[string]string{
		"partitions": `{"items":[` + good + `],"metadata":{}}`, "topics": `{"items":[]}`, "hwusers": `{"items":null}`,
		"partitions?watch=true": `{"type":"ERROR","object":{"kind":"Status","metadata":{},"status":"Failure","code":410}}` + "\n",
	} {
		if got, err := salvaged(t, path, strings.NewReader(sent)); err != nil || string(got) != sent {
			t.Errorf("%s: got %s, %v, want it unchanged", path, got, err)
		}
	}
}

// A list that ended early but looked complete would make the cache delete the remaining objects.
func TestAnInterruptedListFails(t *testing.T) {
	const sent = `{"items":[{"kind":"Topic"},{"kind":"Topic"}],"metadata":{}}`
	reset := errors.New("reset")
	for n := range len(sent) {
		if _, err := salvaged(t, "topics", strings.NewReader(sent[:n])); err == nil {
			t.Errorf("%s: got no error", sent[:n])
		}
		if _, err := salvaged(t, "topics", io.MultiReader(strings.NewReader(sent[:n]), iotest.ErrReader(reset))); !errors.Is(err, reset) {
			t.Errorf("%s: got %v, want the connection's error", sent[:n], err)
		}
	}
}

func TestALargeObjectKeepsOnlySmallAnnotations(t *testing.T) {
	var rs hwv1alpha1.ReplicaSet
	decodeSalvaged(t, "namespaces/n/hwreplicasets/logs", fmt.Sprintf(`{"kind":"ReplicaSet","metadata":{"annotations":{"big":%q,"small":"a",%q:"b"}}}`,
		strings.Repeat("x", 1<<17), hwv1alpha1.AnnotationRecoverQuorum), &rs)
	if len(rs.Annotations) != 2 || rs.Annotations["small"] != "a" || rs.Annotations[hwv1alpha1.AnnotationRecoverQuorum] != "b" {
		t.Errorf("got %.200v", rs.Annotations)
	}
}
