package omission

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// applied returns the ReplicaSet after the operator has reconciled all manifests but the last.
func applied(t *testing.T, manifests ...string) *hwv1alpha1.ReplicaSet {
	rs := &hwv1alpha1.ReplicaSet{Status: hwv1alpha1.ReplicaSetStatus{Guarded: &hwv1alpha1.GuardedStatus{}}}
	for i, fields := range manifests {
		if i > 0 {
			rs.Status.Guarded, rs.Status.ObservedGeneration = Hold(rs, rs.Status.Guarded.Settings, nil).Status, rs.Generation
		}
		rs.Spec, rs.Generation = *specOf(t, fields), rs.Generation+1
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
		{open + scram + "authorization: {}", open, "authorization listeners", open + scram + "authorization: {}"},
		{open + scram, open + bare, "listeners[a].authentication", open + scram},
		{open + scram + "authorization: {}", open + listener("authentication: [None]") + "authorization: {mode: Disabled}", "", ""},
		{open + "authorization: {mode: Audit}", open, "", ""},
		{scram + "authorization: {superUsers: ['User:a']}", "", "", ""},
		{listener("authentication: [Certificate], clientCA: {name: ca}"), bare, "listeners[a].authentication", listener("authentication: [Certificate], clientCA: {name: ca}")},
		{open + oidc(""), open + "listeners: [{name: a, port: 9096, tls: false}]", "listeners[a].authentication", open + oidc("")},
		{open + scram, open + "listeners: [{name: a, port: 9097, tls: true}]", "listeners[a].authentication", open + strings.Replace(scram, "9096", "9097", 1)},
		{oidc("audienceClaim: c, keysURL: k"), oidc(""), "listeners[a].oidc.audienceClaim listeners[a].oidc.keysURL", oidc("audienceClaim: c, keysURL: k")},

		{open, "", "clientAccess", open},
		{open, closed, "", ""},
		{open + scram + "authorization: {}", scram + "authorization: {}", "", ""},
		{open + scram + "authorization: {}", "", "", ""},
		{open, bare, "clientAccess listeners[a].authentication", open + scram},

		{"networkPolicy: {}, " + listener(peers), bare, "networkPolicy listeners[a].networkPolicyPeers", "networkPolicy: {}, " + listener(peers)},
		{"networkPolicy: {}, " + listener(peers), "networkPolicy: {}", "listeners", "networkPolicy: {}, " + listener(peers)},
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
		{bucket("deletionDelay: 1d, backup: {interval: 1m}"), bucket("backup: {}"), "tieredStorage.deletionDelay tieredStorage.backup.interval", bucket("deletionDelay: 1d, backup: {interval: 1m}")},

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
		{"config: {log.retention.ms: -1, log.cleanup.policy: compact}", "config: {log.retention.ms: -1}", "config[log.cleanup.policy]", "config: {log.retention.ms: -1, log.cleanup.policy: compact}"},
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
				if held := strings.ReplaceAll(strings.Join(Hold(rs, rs.Status.Guarded.Settings, nil).Status.Held, " "), "spec.", ""); held != c.held {
					t.Errorf("holds %q, want %q", held, c.held)
				}
				if diff := cmp.Diff(want, &got.Spec) + cmp.Diff(original, rs); diff != "" {
					t.Errorf("(-want +got):\n%s", diff)
				}
			}
		})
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
	rs.Spec = Hold(rs, "", nil).Spec
	if l := InForce(rs).EffectiveListeners()[0]; l.TLS || len(l.Authentication) > 0 || InForce(rs).EnforcesACLs() {
		t.Errorf("got %+v", rs.Spec)
	}
}

func TestAHigherCommittedMinISRIsHeldUnlessTheSpecHasAValue(t *testing.T) {
	for fields, want := range map[string]bool{"": true, "defaults: {minInSyncReplicas: 2}": false, "config: {min.insync.replicas: 1}": false} {
		rs := &hwv1alpha1.ReplicaSet{Spec: *specOf(t, fields)}
		_, lower := DefaultMinISR(InForce(rs), 1)
		if _, higher := DefaultMinISR(InForce(rs), 3); higher != want || lower {
			t.Errorf("%q: holds 3: %t, holds 1: %t", fields, higher, lower)
		}
	}
}

func TestTheRecordOfManyBrokersFitsAnAnnotation(t *testing.T) {
	rs := applied(t, "listeners: [{name: a, port: 9096, tls: true, authentication: [Certificate]}]")
	for id := range int32(256) {
		override := hwv1alpha1.ServiceOverride{Host: hwv1alpha1.HostText(strings.Repeat("h", 200))}
		rs.Spec.DeclaredListeners()[0].Brokers = append(rs.Spec.DeclaredListeners()[0].Brokers, hwv1alpha1.ListenerBroker{ID: id, ServiceOverride: override})
	}
	annotation := ForAnnotation(Hold(rs, "", nil).Status.Settings)
	if held := Hold(applied(t, ""), annotation, nil).Status.Held; len(annotation) > maxAnnotationBytes || len(held) != 1 {
		t.Errorf("%d bytes hold %v", len(annotation), held)
	}
}

func TestALargeRecordKeepsTheBrokersLoadBalancersInternal(t *testing.T) {
	const key, balanced = "networking.gke.io/load-balancer-type", "listeners: [{name: a, port: 9096, tls: true, type: LoadBalancer"
	rs := applied(t, balanced+", brokers: [{id: 2, annotations: {"+key+": Internal, note: "+strings.Repeat("n", maxAnnotationBytes)+"}}]}]")
	annotation := ForAnnotation(Hold(rs, "", nil).Status.Settings)
	adopted := (*Hold(applied(t, balanced+"}]"), annotation, nil).Spec.Listeners)[0]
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
	committed := topicconfig.From(configsOf("log.retention.ms=-1 message.max.bytes=5000000"))
	first := Hold(rs, "", nil) // The operator reads the metadata only later.
	got := Hold(rs, first.Status.Settings, committed).Status.Held
	if want := []string{"spec.listeners", "spec.config[log.retention.ms]"}; !slices.Equal(got, want) {
		t.Errorf("held %q, want %q", got, want)
	}
}
