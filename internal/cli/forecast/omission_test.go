package forecast

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

var omissionSeeds = flag.Uint64("omission-seeds", 12, "how many sets of random omissions to try")

type manifests struct {
	ReplicaSet hwv1alpha1.ReplicaSetSpec        `json:"replicaSet"`
	Topics     map[string]*hwv1alpha1.TopicSpec `json:"topics"`
}

func fullManifests(t *testing.T) (m manifests) {
	text, err := os.ReadFile("testdata/omissions.yaml")
	if err == nil {
		err = yaml.UnmarshalStrict(text, &m)
	}
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// optional is a field, a map entry or a listener that a manifest may omit.
type optional struct {
	// path has no keys or indexes.
	path   string
	isSet  bool
	remove func()
}

// optionals lists those of a value, parents before their children. An atomic list counts as one value.
func optionals(v reflect.Value, path string) (all []optional) {
	switch v = reflect.Indirect(v); {
	case !v.IsValid() || reflect.PointerTo(v.Type()).Implements(reflect.TypeFor[json.Unmarshaler]()):
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			name, options, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
			field, child := v.Field(i), strings.Trim(path+"."+name, ".")
			if strings.HasPrefix(options, "omit") && !slices.Contains(requiredBySchema, child) {
				all = append(all, optional{child, !field.IsZero(), field.SetZero})
			}
			all = append(all, optionals(field, child)...)
		}
	case v.Kind() == reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
		for _, key := range keys {
			entries := reflect.ValueOf(v.Interface())
			all = append(all, optional{path + "[" + key.String() + "]", true, func() { entries.SetMapIndex(key, reflect.Value{}) }})
		}
	case v.Type() == reflect.TypeFor[[]hwv1alpha1.Listener]():
		for i := range v.Len() {
			all = append(all, optionals(v.Index(i), path)...)
		}
	}
	return all
}

func (m *manifests) optionals() []optional {
	all := optionals(reflect.ValueOf(&m.ReplicaSet), "")
	for _, name := range slices.Sorted(maps.Keys(m.Topics)) {
		all = append(all, optionals(reflect.ValueOf(m.Topics[name]), "topic")...)
	}
	return all
}

// requiredBySchema has the fields whose removal the API server rejects, although their Go type allows it.
var requiredBySchema = []string{"tieredStorage", "quorum.mode", "rack.topologyKey", "listeners.oidc.principal", "listeners.oidc.audiences", "topic.replicationFactor"}

// unrelated has the optional fields that the manifests need not set, because their removal costs no record or copy, and
// admits no client.
var unrelated = strings.Fields(`
	image formatVersion resources pods updateStrategy restartedAt rebalance paused hibernate adopt reassignment queues tenants tls removedBrokers rack.clientZones
	quorum.storage quorum.resources quorum.scheduling quorum.snapshots storage.storageClassName storage.updatePolicy storage.metadata
	defaults.replicaLagTimeMax defaults.slowLeaderDetection transactions.version authorization.hostRanges
	tieredStorage.account tieredStorage.endpoint tieredStorage.region tieredStorage.pathStyle tieredStorage.credentialsSecretRef
	tieredStorage.restore tieredStorage.backup.requestedAt tieredStorage.backup.erase
	listeners.issuer listeners.certificate listeners.bootstrapAlias listeners.parentRefs listeners.advertised listeners.bootstrap listeners.brokers
	listeners.oidc.ca listeners.oidc.allowAnyAudience listeners.service.labels listeners.service.externalTrafficPolicy listeners.service.firstNodePort
	listeners.service.allocateLoadBalancerNodePorts listeners.service.ipFamilyPolicy
	listeners.oidc.groups topic.readers topic.topic topic.restore topic.replicaSetRef.namespace`)

func TestThePropertyTestKnowsEveryOptionalField(t *testing.T) {
	m, set := fullManifests(t), map[string]bool{}
	for _, o := range m.optionals() {
		set[o.path] = set[o.path] || o.isSet
	}
	for path, isSet := range set {
		if !isSet && !slices.Contains(unrelated, path) {
			t.Errorf("set %s in testdata/omissions.yaml, or list it as unrelated", path)
		}
	}
}

// makeValid removes what the schema admits only together with a field that has been removed.
func (m *manifests) makeValid() {
	s := &m.ReplicaSet
	for i := range s.DeclaredListeners() {
		l := &s.DeclaredListeners()[i]
		if l.OIDC == nil && slices.Contains(l.Authentication, hwv1alpha1.AuthenticationOIDC) {
			l.Authentication = nil
		}
		if l.Authentication == nil {
			l.OIDC, l.ClientCA = nil, nil
		}
		if l.Type == "" {
			l.Service = nil
		}
		if s.NetworkPolicy == nil {
			l.NetworkPolicyPeers = nil
		}
	}
	if s.ClientAccess == "" && s.Listeners != nil {
		*s.Listeners = slices.DeleteFunc(*s.Listeners, func(l hwv1alpha1.Listener) bool { return !l.TLS })
	}
}

// objects returns the manifests as kubectl replace would store them.
func (m *manifests) objects(f *fixture) (all []client.Object) {
	for name, specified := range m.Topics {
		specified.ReplicaSetRef.Name = "logs"
		if f.last == nil || get[*hwv1alpha1.Topic](f.last.api.store, name) == nil {
			all = append(all, &hwv1alpha1.Topic{ObjectMeta: objectMeta(name), Spec: *specified})
		} else {
			all = append(all, edited(f, name, func(t *hwv1alpha1.Topic) { t.Spec = *specified }))
		}
	}
	return append(all, f.spec(func(s *spec) { *s = m.ReplicaSet }))
}

// The operator's reconcilers apply the reduced manifests. What they leave in the pods, Services and metadata is judged by
// protections, which knows nothing of package omission.
func TestNoOmissionDeletesRecordsOrGrantsAccess(t *testing.T) {
	full := fullManifests(t)
	f := newFixture(t, &hwv1alpha1.ReplicaSet{ObjectMeta: objectMeta("logs"), Spec: *full.ReplicaSet.DeepCopy()})
	f.last.replicaSet().Status.Bucket = new(full.ReplicaSet.TieredStorage.Bucket)
	f.apply(full.objects(f)...)
	start, before := f.last, protectionsOf(f)
	if len(before.Topics) != len(full.Topics) || len(before.Logins) == 0 || len(before.Sources) == 0 || before.BackupIntervalMs == 0 {
		t.Fatalf("the full manifests are not in force: %+v", before)
	}
	try := func(name string, omits func(index int) bool) {
		m := fullManifests(t)
		var removed []string
		for i, o := range m.optionals() {
			if o.isSet && omits(i) {
				o.remove()
				removed = append(removed, o.path)
			}
		}
		if len(removed) == 0 {
			return
		}
		m.makeValid()
		f.last = start
		f.apply(m.objects(f)...)
		for _, harm := range before.lostIn(protectionsOf(f)) {
			t.Errorf("%s, without %v: %s", name, removed, harm)
		}
	}
	for seed := range *omissionSeeds {
		random := rand.New(rand.NewPCG(seed, 0))
		share := 0.05 + random.Float64()/2
		try(fmt.Sprint("seed ", seed), func(int) bool { return random.Float64() < share })
	}
	if !testing.Short() {
		for only := range full.optionals() {
			try("alone", func(i int) bool { return i == only })
		}
	}
}
