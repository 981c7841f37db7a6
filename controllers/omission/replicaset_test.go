package omission

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// upgraded starts a manifest to which an upgrade has added clientAccess: Open.
const upgraded = "upgraded, "

// applied returns the ReplicaSet after the operator has reconciled all manifests but the last.
func applied(t *testing.T, manifests ...string) *hwv1alpha1.ReplicaSet {
	rs := &hwv1alpha1.ReplicaSet{Status: hwv1alpha1.ReplicaSetStatus{Guarded: &hwv1alpha1.GuardedStatus{}}}
	for i, fields := range manifests {
		if i > 0 {
			rs.Status.Guarded, rs.Status.ObservedGeneration = Resolve(rs, rs.Status.Guarded.Settings, nil).Status, rs.Generation
		}
		fields, byUpgrade := strings.CutPrefix(fields, upgraded)
		rs.Spec, rs.Generation, rs.ManagedFields = *specOf(t, fields), rs.Generation+1, nil
		if byUpgrade {
			rs.Spec.ClientAccess = hwv1alpha1.ClientAccessOpen
			rs.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: UpgradeFieldOwner, FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:clientAccess":{}}}`)}}
		}
	}
	return rs
}

func TestAReplicaSetKeepsOnlyTheOmittedFieldsWhoseRemovalWouldHarmIt(t *testing.T) {
	const (
		open, closed = "clientAccess: Open, ", "clientAccess: Authenticated, "
		scram        = "listeners: [{name: a, port: 9096, tls: true, authentication: [ScramSHA512]}], "
		bare         = "listeners: [{name: a, port: 9096, tls: true}], "
		peers        = "networkPolicyPeers: [{podSelector: {}}]"
		internal     = "annotations: {networking.gke.io/load-balancer-type: Internal}"
		public       = "annotations: {networking.gke.io/load-balancer-type: External}"
		internalKey  = "annotations[networking.gke.io/load-balancer-type]"
	)
	listener := func(fields string) string { return "listeners: [{name: a, port: 9096, tls: true, " + fields + "}], " }
	balanced := func(service string) string { return listener("type: LoadBalancer, service: {" + service + "}") }
	single := func(override string) string {
		return listener("type: LoadBalancer, bootstrap: {" + override + "}, brokers: [{id: 1, " + override + "}]")
	}
	oidc := func(fields string) string {
		return listener("authentication: [OIDC], oidc: {issuer: i, audiences: [x], " + fields + "}")
	}
	bucket := func(fields string) string {
		return "tieredStorage: {provider: S3, bucket: b, prefix: p, " + fields + "}"
	}
	for _, c := range []struct{ before, after, held, inForce string }{
		{open + scram + "authorization: {}", open, "authorization listeners", open + listener("type: Internal, authentication: [ScramSHA512]") + "authorization: {}"},
		{open + scram, open + bare, "listeners[a].authentication", open + scram},
		{open + scram + "authorization: {}", open + listener("authentication: [None]") + "authorization: {mode: Disabled}", "", ""},
		{open + "authorization: {mode: Audit}", open, "", ""},
		{scram + "authorization: {superUsers: ['User:a']}", "", "", ""},
		{listener("authentication: [Certificate], clientCA: {name: ca}"), bare, "", ""},
		{open + listener("authentication: [Certificate], clientCA: {name: ca}"), open + bare, "listeners[a].authentication", open + listener("authentication: [Certificate], clientCA: {name: ca}")},
		{open + oidc(""), open + "listeners: [{name: a, port: 9096, tls: false}]", "listeners[a].authentication", open + oidc("")},
		{open + scram, open + "listeners: [{name: a, port: 9097, tls: true}]", "listeners[a].authentication", open + strings.Replace(scram, "9096", "9097", 1)},
		{oidc("audienceClaim: c, keysURL: k"), oidc(""), "", ""},

		// The default listener replaces an exposed one, and a held one is never exposed.
		{listener("type: LoadBalancer, authentication: [Certificate]"), "", "", ""},
		{open + "listeners: [{name: a, port: 9094, tls: false, type: LoadBalancer}]", open, "", ""},
		{open + listener("type: LoadBalancer, authentication: [ScramSHA512]"), open, "listeners", open + listener("type: Internal, authentication: [ScramSHA512]")},
		{bare, open, "listeners", open + listener("type: Internal, authentication: [ScramSHA512]")},
		{
			open + "networkPolicy: {}, listeners: [{name: a, port: 9094, tls: false, " + peers + "}, {name: b, port: 9096, tls: true, authentication: [Plain]}]",
			open + "networkPolicy: {}", "listeners", open + "networkPolicy: {}, listeners: [{name: internal, port: 9092, tls: false, type: Internal, " + peers + "}]",
		},

		{open, "", "", ""},
		{open + "listeners: [{name: a, port: 9094, tls: false, type: LoadBalancer}]", "", "", ""},
		{upgraded, "", "clientAccess", open},
		{upgraded, closed, "", ""},
		{upgraded + scram + "authorization: {}", scram + "authorization: {}", "", ""},
		{open + scram + "authorization: {}", scram + "authorization: {}", "", ""},
		{open + scram + "authorization: {}", "", "", ""},
		{upgraded, bare, "clientAccess listeners[a].authentication", open + scram},

		{"networkPolicy: {}, " + listener(peers), bare, "networkPolicy listeners[a].networkPolicyPeers", "networkPolicy: {}, " + listener(peers)},
		{"networkPolicy: {}, " + listener(peers), "networkPolicy: {}", "listeners",
			"networkPolicy: {}, listeners: [{name: tls, port: 9096, tls: true, type: Internal, authentication: [ScramSHA512], " + peers + "}]"},
		{"networkPolicy: {}, " + listener(peers), bare + "networkPolicy: {enabled: false}", "", bare},
		{"networkPolicy: {enabled: false}", "", "", ""},
		{"networkPolicy: {}, " + listener("networkPolicyPeers: [{namespaceSelector: {}}, {ipBlock: {cidr: 0.0.0.0/0}}]"), bare + "networkPolicy: {}", "", ""},
		{balanced("loadBalancerSourceRanges: [10.0.0.0/8]"), balanced(""), "listeners[a].service.loadBalancerSourceRanges", balanced("loadBalancerSourceRanges: [10.0.0.0/8]")},
		{balanced("loadBalancerClass: a/private"), balanced(""), "listeners[a].service.loadBalancerClass", balanced("loadBalancerClass: a/private")},
		{balanced("loadBalancerClass: a/private"), balanced("loadBalancerClass: a/public"), "", ""},
		{balanced("loadBalancerClass: a/private"), bare, "", ""},
		{balanced("loadBalancerSourceRanges: [0.0.0.0/0]"), balanced(""), "", ""},
		{balanced("loadBalancerSourceRanges: [10.0.0.0/8]"), bare, "", ""},
		{balanced(internal), listener("type: LoadBalancer"), "listeners[a].service.annotations[networking.gke.io/load-balancer-type]", balanced(internal)},
		{single(internal), single(""), "listeners[a].bootstrap." + internalKey + " listeners[a].brokers[*]." + internalKey, single(internal)},
		{single(internal), listener("type: LoadBalancer"), "listeners[a].bootstrap." + internalKey + " listeners[a].brokers[*]." + internalKey, single(internal)},
		{single(internal), balanced(internal), "", ""},
		{
			listener("type: LoadBalancer, service: {" + public + "}, bootstrap: {" + internal + "}"), balanced(public),
			"listeners[a].bootstrap." + internalKey, listener("type: LoadBalancer, service: {" + public + "}, bootstrap: {" + internal + "}"),
		},
		{single(internal), single(public), "", ""},
		{single(public), single(""), "", ""},
		{listener("type: LoadBalancer, brokers: [{id: 3, " + internal + "}]"), listener("type: LoadBalancer"), "", ""},

		{"removedBrokers: [1]", "", "removedBrokers", "removedBrokers: [1]"},
		{"removedBrokers: [1]", "removedBrokers: []", "removedBrokers", "removedBrokers: [1]"},
		{"removedBrokers: [1]", "replicas: 4", "", ""},
		{"removedBrokers: [1]", "replicas: 1", "", ""},
		{"removedBrokers: [1]", "removedBrokers: [3]", "", ""},
		{"removedBrokers: [3]", "", "", ""},
		{"removedBrokers: [1, 2]", "removedBrokers: [2]", "removedBrokers", "removedBrokers: [1, 2]"},
		{"removedBrokers: [1, 2]", "replicas: 4", "removedBrokers", "replicas: 4, removedBrokers: [2]"},
		{"replicas: 4, removedBrokers: [0]", "", "removedBrokers", "removedBrokers: [0]"},

		{"rack: {topologyKey: zone}", "", "rack", "rack: {topologyKey: zone}"},
		{"rack: {topologyKey: zone}", "rack: {enabled: false}", "", " "},
		{"rack: {topologyKey: zone, clientZones: [{cidr: 10.0.0.0/8, zone: a}]}", "rack: {topologyKey: zone}", "", "rack: {topologyKey: zone}"},
		{"rack: {topologyKey: zone, clientZones: [{cidr: 10.0.0.0/8, zone: a}]}", "", "rack", "rack: {topologyKey: zone}"},
		{bucket("backup: {keep: 30d}"), bucket(""), "tieredStorage.backup", bucket("backup: {keep: 30d}")},
		{bucket("backup: {keep: 30d}"), bucket("backup: {enabled: false}"), "", bucket("")},
		{bucket("backup: {keep: 30d, interval: 1h}"), bucket("backup: {}"), "tieredStorage.backup.keep", bucket("backup: {keep: 30d}")},
		{bucket("deletionDelay: 1d, backup: {interval: 1m}"), bucket("backup: {}"), "tieredStorage.backup.interval tieredStorage.deletionDelay", bucket("deletionDelay: 1d, backup: {interval: 1m}")},

		{"config: {min.insync.replicas: 3}", "", "defaults.minInSyncReplicas", "defaults: {minInSyncReplicas: 3}"},
		{"config: {min.insync.replicas: 3}", "defaults: {minInSyncReplicas: 1}", "", ""},
		{"defaults: {minInSyncReplicas: 2, replicationFactor: 3, partitions: 5}", "", "", ""},
		{"replicas: 5, defaults: {replicationFactor: 5}", "replicas: 4", "defaults.replicationFactor", "replicas: 4, defaults: {replicationFactor: 4}"},
		{"defaults: {flush: Always}", "", "defaults.flush", "defaults: {flush: Always}"},
		{"defaults: {flush: Always}", "config: {log.flush.interval.messages: 1}", "", ""},
		{"config: {log.flush.interval.messages: 1}", "defaults: {flush: PageCache}", "", ""},
		{"transactions: {idExpiration: 30d, maxTimeout: 1h}", "", "transactions.idExpiration", "transactions: {idExpiration: 30d}"},
		{"config: {log.retention.hours: 720, message.max.bytes: 5}", "", "config[log.retention.ms]", "config: {log.retention.ms: 2592000000}"},
		{"config: {log.retention.hours: 720}", "config: {log.retention.minutes: 1}", "", ""},
		{"config: {log.retention.ms: -1, log.cleanup.policy: compact}", "config: {log.cleanup.policy: compact}", "config[log.retention.ms]", "config: {log.retention.ms: -1, log.cleanup.policy: compact}"},
		{"config: {log.retention.ms: -1, log.cleanup.policy: compact}", "config: {log.retention.ms: -1}", "config[log.cleanup.policy]",
			"config: {log.retention.ms: -1, log.cleanup.policy: compact}"},
		{"config: {log.cleanup.policy: 'compact,delete', log.retention.ms: 5000}", "", "", ""},
		{"config: {highwater.topic.deletion.grace.ms: 259200000}", "", "config[highwater.topic.deletion.grace.ms]", "config: {highwater.topic.deletion.grace.ms: 259200000}"},
		{"config: {highwater.topic.deletion.grace.ms: 0}", "", "", ""},
		{"config: {offsets.retention.minutes: 43200}", "", "config[offsets.retention.minutes]", "config: {offsets.retention.minutes: 43200}"},
	} {
		t.Run(fmt.Sprintf("%s to %s", c.before, c.after), func(t *testing.T) {
			want := specOf(t, c.after)
			if c.inForce != "" {
				want = specOf(t, c.inForce)
			}
			if want.ClientAccess == "" {
				want.ClientAccess = hwv1alpha1.ClientAccessAuthenticated
			}
			// The second reconciliation of a manifest starts from the record that the first has left.
			for _, rs := range []*hwv1alpha1.ReplicaSet{applied(t, c.before, c.after), applied(t, c.before, c.after, c.after)} {
				original := rs.DeepCopy()
				got := InForce(rs)
				if held := strings.ReplaceAll(strings.Join(Resolve(rs, rs.Status.Guarded.Settings, nil).Status.Held, " "), "spec.", ""); held != c.held {
					t.Errorf("holds %q, want %q", held, c.held)
				}
				if diff := cmp.Diff(want, &got.Spec) + cmp.Diff(original, rs); diff != "" {
					t.Errorf("(-want +got):\n%s", diff)
				}
			}
		})
	}
}

// An export has the Open that an upgrade wrote, but not its field manager.
func TestAnExportedOpenEndsWithTheFirstManifestThatOmitsIt(t *testing.T) {
	variants := []string{
		"", "authorization: {}", "networkPolicy: {}",
		"listeners: [{name: a, port: 9097, tls: true}]",
		"listeners: [{name: a, port: 9097, tls: true, type: LoadBalancer, authentication: [Certificate]}]",
	}
	for _, exported := range variants {
		for _, manifest := range variants {
			got := InForce(applied(t, upgraded+exported, "clientAccess: Open, "+exported, manifest))
			exposed := slices.DeleteFunc(Losses(InForce(applied(t, manifest)), got), func(l loss.Loss) bool { return l.Reason != loss.AccessOpened })
			if got.IsOpen() || len(exposed) > 0 {
				t.Errorf("{%s} after an export of {%s}: open is %t, and it exposes %v", manifest, exported, got.IsOpen(), exposed)
			}
		}
	}
}

func TestAnInvalidConfigDoesNotEraseTheRecord(t *testing.T) {
	rs := InForce(applied(t, "config: {log.retention.ms: -1}", "config: {log.retention.hour: 1}", ""))
	if got := rs.Spec.DeclaredConfig()["log.retention.ms"]; got != "-1" {
		t.Errorf("log.retention.ms is %q, want -1", got)
	}
}

func TestAnEarlierReleasesClusterStaysOpenWithoutARecord(t *testing.T) {
	rs := &hwv1alpha1.ReplicaSet{Spec: *specOf(t, "listeners: [{name: a, port: 9097, tls: false}]")}
	rs.Status.ClusterID = "q1Sh-9_ISia_zwGINzRvyQ"
	got := Resolve(rs, "", nil).ReplicaSet
	if l := got.EffectiveListeners()[0]; l.TLS || len(l.Authentication) > 0 || got.EnforcesACLs() {
		t.Errorf("got %+v", got.Spec)
	}
}

func TestAHigherCommittedMinISRIsHeldUnlessTheSpecHasAValue(t *testing.T) {
	for fields, want := range map[string]bool{"": true, "defaults: {minInSyncReplicas: 2}": false, "config: {min.insync.replicas: 1}": false} {
		rs := &hwv1alpha1.ReplicaSet{Spec: *specOf(t, fields)}
		lower := len(DefaultMinISR(InForce(rs), 1)) > 0
		if higher := len(DefaultMinISR(InForce(rs), 3)) > 0; higher != want || lower {
			t.Errorf("%q: holds 3: %t, holds 1: %t", fields, higher, lower)
		}
	}
}

func TestTheRecordOfManyBrokersFitsAnAnnotation(t *testing.T) {
	rs := applied(t, "listeners: [{name: a, port: 9096, tls: true, authentication: [Certificate]}], clientAccess: Open")
	for id := range int32(256) {
		override := hwv1alpha1.ServiceOverride{Host: hwv1alpha1.HostText(strings.Repeat("h", 200))}
		rs.Spec.DeclaredListeners()[0].Brokers = append(rs.Spec.DeclaredListeners()[0].Brokers, hwv1alpha1.ListenerBroker{ID: id, ServiceOverride: override})
	}
	annotation := ForAnnotation(Resolve(rs, "", nil).Status.Settings)
	if held := Resolve(applied(t, "clientAccess: Open"), annotation, nil).Status.Held; len(annotation) > maxAnnotationBytes || len(held) != 1 {
		t.Errorf("%d bytes hold %v", len(annotation), held)
	}
}

func TestALargeRecordKeepsTheBrokersLoadBalancersInternal(t *testing.T) {
	const key, balanced = "networking.gke.io/load-balancer-type", "listeners: [{name: a, port: 9096, tls: true, type: LoadBalancer"
	rs := applied(t, balanced+", brokers: [{id: 2, annotations: {"+key+": Internal, note: "+strings.Repeat("n", maxAnnotationBytes)+"}}]}]")
	annotation := ForAnnotation(Resolve(rs, "", nil).Status.Settings)
	adopted := (*Resolve(applied(t, balanced+"}]"), annotation, nil).ReplicaSet.Spec.Listeners)[0]
	if len(annotation) > maxAnnotationBytes || len(adopted.Brokers) != 1 || adopted.Brokers[0].Annotations[key] != "Internal" {
		t.Errorf("%d bytes restore %+v", len(annotation), adopted.Brokers)
	}
}

func TestFieldsRemovedDuringTheOperatorsUpgradeAreHeld(t *testing.T) {
	rs := &hwv1alpha1.ReplicaSet{Spec: *specOf(t, "clientAccess: Open"), Status: hwv1alpha1.ReplicaSetStatus{
		ClusterID: "earlier",
		Config:    &hwv1alpha1.ConfigStatus{ManagedKeys: []string{"log.retention.ms", "message.max.bytes"}},
		Listeners: []hwv1alpha1.ListenerStatus{{Applied: `{"name":"a","port":9096,"tls":true,"authentication":["ScramSHA512"]}`}},
	}}
	committed := imageWith("log.retention.ms=-1 message.max.bytes=5000000")
	first := Resolve(rs, "", nil) // The operator reads the metadata only later.
	got := Resolve(rs, first.Status.Settings, committed).Status.Held
	if want := []string{"spec.config[log.retention.ms]", "spec.listeners"}; !slices.Equal(got, want) {
		t.Errorf("held %q, want %q", got, want)
	}
}

// imageWith returns metadata with cluster-wide configs.
func imageWith(configs string) *metadata.Image {
	delta := metadata.NewDelta(metadata.Empty())
	for name, value := range configsOf(configs) {
		if err := delta.Replay(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: metadata.ClusterDefault, Name: name, Value: &value}); err != nil {
			panic(err)
		}
	}
	return delta.Image(1, 1)
}

func TestOnlyAHeldCleanupPolicySuspendsCompaction(t *testing.T) {
	const compact = "config: {log.cleanup.policy: compact}"
	committed := imageWith("log.cleanup.policy=compact log.cleaner.min.compaction.lag.ms=" + unsetMin + " log.cleaner.max.compaction.lag.ms=" + unsetMax)
	for last, suspends := range map[string]bool{"": true, compact: false} {
		rs := applied(t, compact, "", last)
		got := Resolve(rs, rs.Status.Guarded.Settings, committed)
		if configs := got.ReplicaSet.Spec.DeclaredConfig(); got.SuspendsCompaction != suspends || len(configs) != 1 {
			t.Errorf("with %q: holds %v with the configs %v", last, got.Held, configs)
		}
	}
}

func TestAnAdoptionAndARestoreResolveConfigsLikeAnUpdate(t *testing.T) {
	const restore = "tieredStorage: {provider: S3, bucket: b, prefix: p, restore: {from: {prefix: old}}}"
	predecessor := applied(t, "config: {log.retention.ms: 5000, offsets.retention.minutes: 43200}", "")
	committed := imageWith("log.retention.ms=5000 offsets.retention.minutes=43200 message.max.bytes=5000000")
	for route, got := range map[string]Result{
		"update":   Resolve(predecessor, predecessor.Status.Guarded.Settings, committed),
		"adoption": Resolve(applied(t, ""), ForAnnotation(predecessor.Status.Guarded.Settings), committed),
		"restore":  Resolve(applied(t, restore), "", committed),
	} {
		if !slices.Equal(got.Released, []string{"log.retention.ms"}) || !slices.Equal(got.Status.Held, []string{"spec.config[offsets.retention.minutes]"}) {
			t.Errorf("%s: releases %q and holds %q", route, got.Released, got.Status.Held)
		}
	}
}

// Release 0.5.0 must also read the record after a rollback, so it is written with the same keys.
func TestTheRecordOfAnEarlierReleaseKeepsItsKeysAndItsOpen(t *testing.T) {
	const stored = `{"clientAccess":"Open","authorization":{"mode":"Enforce"},"networkPolicy":{},"rack":{"topologyKey":"zone"},"backup":{"keep":"30d"},` +
		`"deletionDelay":"1d","brokers":[0,2,3],"minInSyncReplicas":3,"flush":"Always","idExpiration":"30d","config":{"log.retention.ms":"-1"}}`
	got := Resolve(applied(t, "tieredStorage: {provider: S3, bucket: b, prefix: p}"), stored, nil)
	if diff := cmp.Diff(parseTree(stored), parseTree(got.Status.Settings)); diff != "" || len(got.Held) != 11 {
		t.Errorf("holds %q (-want +got):\n%s", got.Status.Held, diff)
	}
}

func TestTheManualListsEveryFieldThatCanBeHeld(t *testing.T) {
	page, err := os.ReadFile("../../docs/held-fields.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range slices.Concat(holdable(replicaSetFields), holdable(mirrorFields)) {
		if _, annotation, found := strings.Cut(path, "annotations["); found {
			path = strings.TrimSuffix(annotation, "]")
		}
		if !strings.Contains(string(page), "`"+strings.TrimSuffix(path, "[]")+"`") {
			t.Errorf("add %s to docs/held-fields.md", path)
		}
	}
}

func holdable[S any](fields table[S]) (paths []string) {
	for _, f := range fields {
		if f.confirm != "" || f.byDefault != nil {
			paths = append(paths, f.path())
		}
	}
	return paths
}
