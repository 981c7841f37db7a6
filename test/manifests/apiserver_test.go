package manifests

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	jsonpatch "github.com/evanphx/json-patch/v5"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// kinds has the served kinds by API version and resource.
var kinds = map[string]map[string]string{
	"v1": {
		"pods": "Pod", "persistentvolumeclaims": "PersistentVolumeClaim", "services": "Service", "configmaps": "ConfigMap",
		"secrets": "Secret", "namespaces": "Namespace", "nodes": "Node",
	},
	"events.k8s.io/v1":     {"events": "Event"},
	"networking.k8s.io/v1": {"networkpolicies": "NetworkPolicy"},
	"policy/v1":            {"poddisruptionbudgets": "PodDisruptionBudget"},
	hwv1alpha1.GroupVersion.String(): {
		"hwreplicasets": "ReplicaSet", "topics": "Topic", "partitions": "Partition", "hwusers": "User", "mirrors": "Mirror",
	},
}

// stored is an immutable version of an object.
type stored struct {
	unstructured.Unstructured
	encoded []byte
}

// write is one change. before is nil for a new object, and after for a deleted one.
type write struct{ before, after *stored }

// apiServer serves Kubernetes' REST API for one namespace from memory. It implements resource versions, generations, finalizers,
// the status subresource, watches and garbage collection. It is safe for concurrent use.
type apiServer struct {
	mu      sync.Mutex
	written *sync.Cond
	objects map[objectKey]*stored
	// log has the write with resource version n at index n-1.
	log []write
}

type objectKey struct{ kind, name string }

func newAPIServer() *apiServer {
	s := &apiServer{objects: map[objectKey]*stored{}}
	s.written = sync.NewCond(&s.mu)
	return s
}

// version grows with every write.
func (s *apiServer) version() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.log)
}

// request is a request for an object, or for all objects of a kind.
type request struct {
	objectKey
	apiVersion, subresource string
	query                   url.Values
	metadataOnly            bool
	labels                  labels.Selector
	fields                  fields.Selector
}

// RoundTrip implements http.RoundTripper.
func (s *apiServer) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body = must(io.ReadAll(r.Body))
	}
	response := &http.Response{StatusCode: http.StatusOK, Request: r, Header: http.Header{"Content-Type": {"application/json"}}}
	result, err := s.serve(r, body)
	if err != nil {
		status := err.Status()
		status.APIVersion, status.Kind = "v1", "Status"
		response.StatusCode, result = int(status.Code), status
	}
	switch result := result.(type) {
	case *watch:
		response.Body = result
	case json.RawMessage:
		response.Body = io.NopCloser(bytes.NewReader(result))
	default:
		response.Body = io.NopCloser(bytes.NewReader(must(json.Marshal(result))))
	}
	return response, nil
}

func (s *apiServer) serve(r *http.Request, body []byte) (any, *apierrors.StatusError) {
	if document := discovery(r.URL.Path); document != nil {
		return document, nil
	}
	q, found := parseRequest(r)
	if !found {
		return nil, apierrors.NewNotFound(schema.GroupResource{}, r.URL.Path)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	current := s.objects[q.objectKey]
	var err *apierrors.StatusError
	switch {
	case q.kind == "Event":
		return json.RawMessage(body), nil
	case r.Method == http.MethodPost:
		current, err = s.create(q, body)
	case q.query.Get("watch") == "true":
		return s.watch(r.Context(), q), nil
	case q.name == "":
		return s.list(q), nil
	case current == nil:
		err = apierrors.NewNotFound(schema.GroupResource{Resource: q.kind}, q.name)
	case r.Method == http.MethodPut:
		current, err = s.update(q, current, body)
	case r.Method == http.MethodPatch:
		current, err = s.patch(q, current, types.PatchType(r.Header.Get("Content-Type")), body)
	case r.Method == http.MethodDelete:
		err = s.deleteIf(current, body)
	}
	if err != nil {
		return nil, err
	}
	return q.encode(current), nil
}

func apiPath(apiVersion string) string {
	if apiVersion == "v1" {
		return "/api/v1"
	}
	return "/apis/" + apiVersion
}

// discovery returns the discovery document at a path, or nil.
func discovery(path string) any {
	var groups metav1.APIGroupList
	for apiVersion, resources := range kinds {
		if path == apiPath(apiVersion) {
			list := metav1.APIResourceList{GroupVersion: apiVersion}
			for name, kind := range resources {
				list.APIResources = append(list.APIResources, metav1.APIResource{Name: name, Kind: kind, Namespaced: kind != "Namespace" && kind != "Node"})
			}
			return list
		}
		if group, version, named := strings.Cut(apiVersion, "/"); named {
			groups.Groups = append(groups.Groups, metav1.APIGroup{Name: group, Versions: []metav1.GroupVersionForDiscovery{{GroupVersion: apiVersion, Version: version}}})
		}
	}
	return map[string]any{"/api": metav1.APIVersions{Versions: []string{"v1"}}, "/apis": groups}[path]
}

func parseRequest(r *http.Request) (q request, found bool) {
	q.query, q.metadataOnly = r.URL.Query(), strings.Contains(r.Header.Get("Accept"), "as=PartialObjectMetadata")
	q.labels, q.fields = must(labels.Parse(q.query.Get("labelSelector"))), must(fields.ParseSelector(q.query.Get("fieldSelector")))
	for apiVersion, resources := range kinds {
		if rest, matches := strings.CutPrefix(r.URL.Path, apiPath(apiVersion)+"/"); matches {
			parts := append(strings.Split(strings.TrimPrefix(rest, "namespaces/"+namespace+"/"), "/"), "", "")
			q.apiVersion, q.kind, q.name, q.subresource = apiVersion, resources[parts[0]], parts[1], parts[2]
		}
	}
	return q, q.kind != ""
}

func (q request) selects(o *stored) bool {
	if o == nil || o.GetKind() != q.kind || !q.labels.Matches(labels.Set(o.GetLabels())) {
		return false
	}
	values := fields.Set{}
	for _, required := range q.fields.Requirements() {
		values[required.Field], _, _ = unstructured.NestedString(o.Object, strings.Split(required.Field, ".")...)
	}
	return q.fields.Matches(values)
}

func (q request) typeMeta(suffix string) object {
	if q.metadataOnly {
		return object{"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata" + suffix}
	}
	return object{"apiVersion": q.apiVersion, "kind": q.kind + suffix}
}

func (q request) encode(o *stored) json.RawMessage {
	if !q.metadataOnly {
		return o.encoded
	}
	return must(json.Marshal(merged(q.typeMeta(""), object{"metadata": o.Object["metadata"]})))
}

func (s *apiServer) selected(q request) []json.RawMessage {
	items := []json.RawMessage{}
	for _, o := range slices.SortedFunc(maps.Values(s.objects), func(a, b *stored) int { return cmp.Compare(a.GetName(), b.GetName()) }) {
		if q.selects(o) {
			items = append(items, q.encode(o))
		}
	}
	return items
}

func (s *apiServer) list(q request) object {
	return merged(q.typeMeta("List"), object{"metadata": object{"resourceVersion": strconv.Itoa(len(s.log))}, "items": s.selected(q)})
}

func decode(q request, body []byte) *stored {
	o := &stored{}
	check(json.Unmarshal(body, &o.Object))
	o.SetAPIVersion(q.apiVersion)
	o.SetKind(q.kind)
	return o
}

func (s *apiServer) create(q request, body []byte) (*stored, *apierrors.StatusError) {
	o := decode(q, body)
	if o.GetName() == "" {
		o.SetName(o.GetGenerateName() + strconv.Itoa(len(s.log)))
	}
	if s.objects[objectKey{q.kind, o.GetName()}] != nil {
		return nil, apierrors.NewAlreadyExists(schema.GroupResource{Resource: q.kind}, o.GetName())
	}
	delete(o.Object, "status")
	o.SetUID(types.UID(fmt.Sprintf("00000000-0000-4000-8000-%012d", len(s.log))))
	o.SetCreationTimestamp(metav1.Now())
	o.SetGeneration(1)
	return s.commit(nil, o, q.query.Has("dryRun")), nil
}

func (s *apiServer) patch(q request, current *stored, patchType types.PatchType, body []byte) (*stored, *apierrors.StatusError) {
	var err error
	switch {
	case patchType == types.JSONPatchType:
		body, err = must(jsonpatch.DecodePatch(body)).Apply(current.encoded)
	case patchType == types.MergePatchType:
		body, err = jsonpatch.MergePatch(current.encoded, body)
	case patchType == types.ApplyPatchType && q.subresource == "status": // A status has one manager, so this replaces it.
	default:
		panic(fmt.Sprintf("the API server does not implement %s for a %s", patchType, q.kind))
	}
	if err != nil {
		return nil, apierrors.NewInvalid(schema.GroupKind{Kind: q.kind}, q.name, nil)
	}
	return s.update(q, current, body)
}

func conflicts(current *stored, uid types.UID, version string) *apierrors.StatusError {
	if uid != "" && uid != current.GetUID() || version != "" && version != current.GetResourceVersion() {
		return apierrors.NewConflict(schema.GroupResource{Resource: current.GetKind()}, current.GetName(), io.EOF)
	}
	return nil
}

func (s *apiServer) update(q request, current *stored, body []byte) (*stored, *apierrors.StatusError) {
	next := decode(q, body)
	if err := conflicts(current, next.GetUID(), next.GetResourceVersion()); err != nil {
		return nil, err
	}
	status := current.Object["status"]
	if q.subresource == "status" {
		status, next = next.Object["status"], &stored{Unstructured: *current.DeepCopy()}
	}
	delete(next.Object, "status")
	if status != nil {
		next.Object["status"] = status
	}
	next.SetUID(current.GetUID())
	next.SetResourceVersion(current.GetResourceVersion())
	next.SetCreationTimestamp(current.GetCreationTimestamp())
	next.SetDeletionTimestamp(current.GetDeletionTimestamp())
	next.SetGeneration(current.GetGeneration())
	if reflect.DeepEqual(next.Object, current.Object) {
		return current, nil
	}
	if !reflect.DeepEqual(next.Object["spec"], current.Object["spec"]) {
		next.SetGeneration(current.GetGeneration() + 1)
	}
	return s.commit(current, next, q.query.Has("dryRun")), nil
}

func (s *apiServer) deleteIf(current *stored, body []byte) *apierrors.StatusError {
	var options struct {
		DryRun        []string
		Preconditions struct {
			UID             types.UID
			ResourceVersion string
		}
	}
	check(json.Unmarshal(body, &options))
	err := conflicts(current, options.Preconditions.UID, options.Preconditions.ResourceVersion)
	if err == nil && len(options.DryRun) == 0 {
		s.delete(current)
	}
	return err
}

func (s *apiServer) delete(current *stored) {
	if current.GetDeletionTimestamp() == nil {
		next := &stored{Unstructured: *current.DeepCopy()}
		next.SetDeletionTimestamp(new(metav1.Now()))
		next.SetGeneration(current.GetGeneration() + 1)
		s.commit(current, next, false)
	}
}

// commit stores an object, or removes it if it is deleted and has no finalizers.
func (s *apiServer) commit(before, next *stored, dryRun bool) *stored {
	next.SetResourceVersion(strconv.Itoa(len(s.log) + 1))
	next.encoded = must(json.Marshal(next.Object))
	key := objectKey{next.GetKind(), next.GetName()}
	switch {
	case dryRun:
	case next.GetDeletionTimestamp() != nil && len(next.GetFinalizers()) == 0:
		delete(s.objects, key)
		s.log = append(s.log, write{before: next})
	default:
		s.objects[key] = next
		s.log = append(s.log, write{before, next})
	}
	s.written.Broadcast()
	return next
}

// collectGarbage deletes the objects whose owners are all gone.
func (s *apiServer) collectGarbage() {
	s.mu.Lock()
	defer s.mu.Unlock()
	exists := func(owner metav1.OwnerReference) bool {
		o := s.objects[objectKey{owner.Kind, owner.Name}]
		return o != nil && o.GetUID() == owner.UID
	}
	for _, o := range s.objects {
		if owners := o.GetOwnerReferences(); len(owners) > 0 && !slices.ContainsFunc(owners, exists) {
			s.delete(o)
		}
	}
}

// watch is the body of a response to a watch request. The server's lock guards it.
type watch struct {
	server  *apiServer
	request request
	// next is an index of the server's log.
	next    int
	pending bytes.Buffer
	closed  bool
}

func (s *apiServer) watch(ctx context.Context, q request) *watch {
	w := &watch{server: s, request: q, next: len(s.log)}
	context.AfterFunc(ctx, func() { _ = w.Close() })
	if q.query.Get("sendInitialEvents") != "true" {
		w.next, _ = strconv.Atoi(q.query.Get("resourceVersion")) // Without one, the watch replays the whole log.
		return w
	}
	for _, item := range s.selected(q) {
		w.send("ADDED", item)
	}
	metadata := object{"resourceVersion": strconv.Itoa(w.next), "annotations": object{metav1.InitialEventsAnnotationKey: "true"}}
	w.send("BOOKMARK", must(json.Marshal(merged(q.typeMeta(""), object{"metadata": metadata}))))
	return w
}

func (w *watch) send(eventType string, encoded []byte) {
	fmt.Fprintf(&w.pending, `{"type":%q,"object":%s}`, eventType, encoded)
}

func (w *watch) Read(p []byte) (int, error) {
	s, q := w.server, w.request
	s.mu.Lock()
	defer s.mu.Unlock()
	for w.pending.Len() == 0 {
		if w.closed {
			return 0, io.EOF
		}
		if w.next == len(s.log) {
			s.written.Wait()
			continue
		}
		change := s.log[w.next]
		w.next++
		switch was, is := q.selects(change.before), q.selects(change.after); {
		case was && is:
			w.send("MODIFIED", q.encode(change.after))
		case is:
			w.send("ADDED", q.encode(change.after))
		case was:
			w.send("DELETED", q.encode(cmp.Or(change.after, change.before)))
		}
	}
	return w.pending.Read(p)
}

func (w *watch) Close() error {
	w.server.mu.Lock()
	defer w.server.mu.Unlock()
	w.closed = true
	w.server.written.Broadcast()
	return nil
}
