package forecast

import (
	"fmt"
	"testing"

	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
)

// withFields sets fields, which are in YAML's flow style.
func withFields[T any](f *fixture, spec *T, fields string) {
	f.Helper()
	if err := yaml.UnmarshalStrict([]byte("{"+fields+"}"), spec); err != nil {
		f.Fatal(err)
	}
}

func lossTexts(all []Notice) (texts []string) {
	SortLosses(all)
	for _, n := range all {
		if n.Bytes != nil {
			n.Message += fmt.Sprintf(" [%d]", *n.Bytes)
		}
		texts = append(texts, n.Reason+": "+n.Message)
	}
	return texts
}

func TestATopicsLossesFollowItsEffectiveConfigs(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), partitions("orders", 2, 3)...)
	for fields, want := range map[string][]string{
		"retention: {time: 7d}, minInSyncReplicas: 3": nil,
		"retention: {time: 30d}":                      nil,
		"retention: {time: 1m, size: 2Mi}":            {"RecordsDeleted: topic orders loses the records that are older than 1m [2000]"},
		"config: {retention.bytes: '600'}":            {"RecordsDeleted: topic orders loses the oldest records of each partition that exceeds 600 bytes [800]"},
		"config: {cleanup.policy: compact}":           {"RecordsDeleted: topic orders loses all records but the latest of each key [2000]"},
		"minInSyncReplicas: 1":                        {"DurabilityLowered: the min ISR of topic orders falls from 2 to 1 in 2 partitions"},
		"uncleanLeaderElection: true":                 {"DurabilityLowered: topic orders allows unclean elections, which lose acknowledged records"},
	} {
		plan := f.plan(edited(f, "orders-0", func(p *hwv1alpha1.Partition) { withFields(f, &p.Spec, fields) }))
		f.equal([]Notice{}, plan.Blockers)
		f.equal(want, lossTexts(plan.Losses))
	}
}

func TestARemovedReplicaIsALossAndARemovedFieldABlocker(t *testing.T) {
	f, p := &fixture{TB: t}, pinned("orders", 0, 1, 2)
	withFields(f, &p.Spec, "config: {cleanup.policy: compact, flush.messages: '1'}")
	f.apply(p, newReplicaSet(3))
	in := f.input(nil)
	in.Applied = append(in.Applied, edited(f, "orders", func(p *hwv1alpha1.Partition) { p.Spec.Config, p.Spec.Assignment = nil, []int32{0} }))
	in.Observed.Sizes = nil
	plan, err := Change(t.Context(), in)
	if err != nil {
		t.Fatal(err)
	}
	f.equal([]string{
		"DurabilityLowered: the replication factor of topic orders falls from 3 to 1 in 1 partition",
		"DurabilityLowered: the min ISR of topic orders falls from 2 to 1 in 1 partition",
	}, lossTexts(plan.Losses))
	f.expectText(lossTexts(plan.Blockers), "OmissionHeld: spec.config[flush.messages] was 1 and stays in force")
	f.expectText(lossTexts(plan.Blockers), "write delete to confirm that the topic loses the records that are older than 7d")
	f.equal("Partition/orders", plan.Losses[0].Object)
}

func TestALowerDefaultIsOneLoss(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("a", 0, 1, 2), pinned("b", 0, 1, 2))
	f.equal([]string{"DurabilityLowered: the default min ISR falls from 2 to 1"},
		lossTexts(f.plan(f.spec(func(s *spec) { s.Defaults.MinInSyncReplicas = new(int32(1)) })).Losses))
}

func TestAnExceptionFromAHigherDefaultIsNoLoss(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("a", 0, 1, 2))
	plan := f.plan(
		edited(f, "a", func(p *hwv1alpha1.Partition) {
			withFields(f, &p.Spec, "minInSyncReplicas: 2, config: {flush.messages: '1000'}")
		}),
		f.spec(func(s *spec) { withFields(f, s, "defaults: {minInSyncReplicas: 3, flush: Always}") }))
	f.equal([]string{}, lossTexts(plan.Losses))
}

func TestLossesOfAReplicaSet(t *testing.T) {
	f := &fixture{TB: t}
	listener := func(fields string) string { return "listeners: [{name: a, port: 9096, " + fields + "}]" }
	const restricted = "type: LoadBalancer, service: {loadBalancerSourceRanges: [192.0.2.0/24]}"
	for _, c := range []struct {
		before, after string
		want          []string
	}{
		{"", "listeners: [{name: renamed, port: 9092}], authorization: {mode: Audit}, tls: {}", nil},
		{"defaults: {flush: Always}, quorum: {voters: 3}", "quorum: {voters: 1}, storage: {retention: Delete}", []string{
			"DurabilityLowered: by default, replicas acknowledge records before fsync",
			"DurabilityLowered: the metadata quorum shrinks from 3 to 1 voter",
			"DurabilityLowered: deleting the ReplicaSet will delete its volumes",
		}},
		{"authorization: {}, tls: {}, networkPolicy: {}", "authorization: {mode: Audit}", []string{
			"AccessOpened: ACLs are no longer enforced, so every client may read, write and delete everything",
			"AccessOpened: the NetworkPolicy is deleted, so every source may connect to every port",
		}},
		{"networkPolicy: {}", "networkPolicy: {meshPeers: [{podSelector: {}}]}", []string{`AccessOpened: the mesh tunnel to all ports admits {"podSelector":{}}`}},
		{"clientAccess: Authenticated", "", []string{
			"AccessOpened: ACLs are no longer enforced, so every client may read, write and delete everything",
			"AccessOpened: new Internal listener internal on port 9092 admits anonymous clients",
			"AccessCut: listener tls on port 9096 is removed",
		}},
		{"", "authorization: {}", []string{"AccessCut: ACLs are enforced, so requests that no ACL allows are rejected"}},
		{"authorization: {superUsers: ['User:a']}", "authorization: {superUsers: ['User:b']}", []string{
			"AccessOpened: ACLs no longer restrict User:b", "AccessCut: ACLs now restrict User:a",
		}},
		{listener("tls: true, bootstrapAlias: old, issuer: {secret: {name: ca}}"), listener("tls: true"), []string{
			"AccessCut: listener a loses the address old:9096",
			"AccessCut: the certificates of listener a come from the cluster CA instead of the CA in Secret ca; clients must trust their CA",
		}},
		{listener("oidc: {issuer: a, audiences: [x]}"), listener("bootstrapAlias: new, oidc: {issuer: a, audiences: [x], principal: {claim: sub}}"), nil},
		{listener("oidc: {issuer: a, audiences: [x]}"), listener("oidc: {issuer: a, allowAnyAudience: true}"), []string{
			"AccessOpened: listener a admits tokens for any audience",
		}},
		{listener("oidc: {issuer: a, audiences: [x, z]}"), listener("oidc: {issuer: b, audiences: [x], principal: {claim: azp}}"), []string{
			"AccessOpened: listener a admits tokens from b", "AccessOpened: the tokens on listener a map to other principals, and gain their ACLs",
			"AccessCut: listener a no longer admits tokens from a", "AccessCut: listener a no longer admits tokens for z",
			"AccessCut: the tokens on listener a lose the ACLs of their current principals",
		}},
		{listener("type: TLSRoute, advertised: {host: 'a-{nodeId}'}"), listener("type: TLSRoute, advertised: {host: 'b-{nodeId}'}, parentRefs: [{name: g}]"), []string{
			`AccessOpened: listener a is reachable through {"name":"g"}`,
			"AccessCut: listener a moves to addresses such as b-bootstrap:443, and its previous ones stop working",
		}},
		{"", listener("type: NodePort"), []string{
			"AccessOpened: new NodePort listener a on port 9096 admits anonymous clients", "AccessCut: listener internal on port 9092 is removed",
		}},
		{listener("tls: true, authentication: [Plain]"), listener("type: LoadBalancer"), []string{
			"AccessOpened: listener a is no longer encrypted",
			"AccessOpened: listener a is reachable from outside Kubernetes",
			"AccessOpened: listener a admits anonymous clients",
			"AccessCut: the clients of listener a must change their security protocol",
			"AccessCut: the addresses of listener a change from type Internal to LoadBalancer",
			"AccessCut: listener a no longer admits Plain logins",
		}},
		{listener(restricted), listener("type: Internal"), []string{"AccessCut: the addresses of listener a change from type LoadBalancer to Internal"}},
		{listener(restricted), listener("type: LoadBalancer, networkPolicyPeers: [{podSelector: {}}]"), []string{
			"AccessOpened: listener a admits every source from outside",
			`AccessCut: listener a no longer admits sources other than {"podSelector":{}}`,
		}},
	} {
		var before, after hwv1alpha1.ReplicaSet
		before.Spec.ClientAccess, after.Spec.ClientAccess = hwv1alpha1.ClientAccessOpen, hwv1alpha1.ClientAccessOpen
		withFields(f, &before.Spec, c.before)
		withFields(f, &after.Spec, c.after)
		var l losses
		l.addAll(omission.Losses(omission.InForce(&before), omission.InForce(&after)))
		f.equal(c.want, lossTexts(l.all))
	}
}

func TestLossesOfAUser(t *testing.T) {
	f, before, after := &fixture{TB: t}, &hwv1alpha1.User{ObjectMeta: objectMeta("app")}, &hwv1alpha1.User{ObjectMeta: objectMeta("app")}
	withFields(f, &before.Spec, `acls: [{resource: {type: Topic, name: a}, operations: [Read, Write]},
		{resource: {type: Cluster}, operations: [Alter], permission: Deny}]`)
	withFields(f, &after.Spec, `secret: {name: other}, acls: [{resource: {type: Topic, name: a, patternType: Literal}, operations: [Read], host: '*'},
		{resource: {type: Group, name: g, patternType: Prefixed}, operations: [Read]}]`)
	f.equal([]string{
		"AccessOpened: its ACLs allow Read on Group g*",
		"AccessOpened: its ACLs no longer deny Alter on Cluster",
		"AccessCut: Secret app is deleted; its clients must mount other",
		"AccessCut: its ACLs no longer list Write on Topic a",
	}, lossTexts(UserLosses(nil, before, after)))
	f.equal([]Notice{}, UserLosses(nil, after, after))

	withFields(f, &before.Spec, "authentication: {passwordSecretRef: {name: a}}")
	after = before.DeepCopy()
	after.Spec.Authentication.PasswordSecretRef.Key = "password"
	f.equal([]Notice{}, UserLosses(nil, before, after))
	after.Spec.Authentication.PasswordSecretRef.Key = "other"
	f.equal(1, len(UserLosses(nil, before, after)))
}

func TestARenamedUserIsComparedWithItsPredecessor(t *testing.T) {
	f, created := &fixture{TB: t}, &hwv1alpha1.User{ObjectMeta: objectMeta("shop")}
	stored := []hwv1alpha1.User{{ObjectMeta: objectMeta("other")}, {ObjectMeta: objectMeta("app")}}
	withFields(f, &stored[1].Spec, "acls: [{resource: {type: Topic, name: a}, operations: [Read, Write]}]")
	withFields(f, &created.Spec, "username: app, acls: [{resource: {type: Topic, name: a}, operations: [Read]}]")
	f.equal([]string{
		"AccessCut: once it replaces User app, Secret app is deleted; its clients must mount shop",
		"AccessCut: once it replaces User app, its ACLs no longer list Write on Topic a",
	}, lossTexts(RenameLosses(nil, Predecessor(created, stored), created)))

	created.Spec.ReplicaSetRef.Name = "another"
	f.equal(true, Predecessor(created, stored) == nil)
}

func TestTheDeletionPolicyDeleteIsALossOnlyForAnExistingObject(t *testing.T) {
	f, after := &fixture{TB: t}, pinned("orders")
	withFields(f, &after.Spec, "deletionPolicy: Delete")
	f.equal([]string{"DurabilityLowered: deleting the object will delete the topic's records"}, lossTexts(ObjectLosses(pinned("orders"), after)))
	f.equal([]Notice{}, ObjectLosses(nil, after))
	after.Status.Origin = hwv1alpha1.OriginAdopted
	f.equal([]Notice{}, ObjectLosses(pinned("orders"), after))
}
