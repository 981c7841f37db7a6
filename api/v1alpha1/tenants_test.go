package v1alpha1_test

import hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"

func init() {
	add := func(kind string, more ...row) {
		for _, r := range more {
			r.kind, r.rule = kind, "tenants: "+r.rule
			rows = append(rows, r)
		}
	}
	tenant := func(fields string) string { return replicaSet + ", tenants: [{namespace: shop, " + fields + "}]" }
	users := tenant("prefix: shop., users: {maxUsers: 1, producerByteRate: 10Mi, consumerByteRate: 1G, topicAdmin: true, " +
		"requestPercentage: 50, controllerMutationRate: 5}")
	add(hwv1alpha1.KindReplicaSet,
		row{rule: "topics need no authorization", spec: tenant("prefix: Shop_, topics: {maxPartitions: 0, maxReplicationFactor: 3, maxRetentionSize: 1Ti}")},
		row{rule: "users with authorization", spec: users + ", clientAccess: Open, authorization: {}"},
		row{rule: "users by default", spec: users},
		row{rule: "users without authorization", spec: users + ", clientAccess: Open", wantError: "mode Enforce"},
		row{rule: "users with an audit", spec: users + ", clientAccess: Open, authorization: {mode: Audit}", wantError: "mode Enforce"},
		row{rule: "a prefix is not empty", spec: tenant("prefix: ''"), wantError: "prefix"},
		row{rule: "a prefix ends with a separator", spec: tenant("prefix: shop"), wantError: "end with one of"},
		row{rule: "a prefix is not internal", spec: tenant("prefix: __"), wantError: "prefix"},
		row{rule: "a prefix is not a subject", spec: tenant("prefix: CN=a."), wantError: "prefix"},
		row{rule: "a namespace has 1 entry", spec: tenant("prefix: a.}, {namespace: shop, prefix: b."), wantError: "Duplicate"},
		row{rule: "topics have a limit", spec: tenant("prefix: a., topics: {}"), wantError: "maxPartitions: Required"},
		row{rule: "a size has a unit", spec: tenant("prefix: a., topics: {maxPartitions: 1, maxRetentionSize: 500m}"), wantError: "maxRetentionSize"},
	)

	const local, remote, other = partition, "replicaSetRef: {name: logs, namespace: kafka}, ", "replicaSetRef: {name: logs, namespace: other}, "
	const immutable, topicRest, userRest = "replicaSetRef.namespace is immutable", "replicationFactor: 3, partitions: 3", "authentication: {type: Password}"
	notAccepted := func(reason string) string {
		return "observedGeneration: 1, conditions: [{type: Accepted, status: 'False', reason: " + reason + ", message: '', lastTransitionTime: '2026-01-01T00:00:00Z'}]"
	}
	missing, outside := notAccepted(hwv1alpha1.ReasonReplicaSetNotFound), notAccepted(hwv1alpha1.ReasonOutsideGrant)
	const claim, secret = ", origin: Created, partitions: 2", ", secretName: a"
	add(hwv1alpha1.KindPartition, row{rule: "the namespace stays", spec: remote + "index: 1", updated: local + "index: 1", wantError: immutable})
	add(hwv1alpha1.KindTopic,
		row{rule: "the namespace changes before the claim", spec: remote + topicRest, status: missing, updated: other + topicRest},
		row{rule: "the namespace stays after the claim", spec: remote + topicRest, status: missing + claim, updated: other + topicRest, wantError: immutable},
		row{rule: "a lost namespace is restored", spec: local + topicRest, status: missing + claim, updated: remote + topicRest},
		row{rule: "no namespace is added otherwise", spec: local + topicRest, status: outside + claim, updated: remote + topicRest, wantError: immutable},
		row{rule: "growth beyond the limit is reverted", spec: remote + topicRest, status: outside + claim, updated: remote + "replicationFactor: 3, partitions: 2"},
	)
	add(hwv1alpha1.KindUser,
		row{rule: "the namespace stays", spec: remote + userRest, updated: other + userRest, wantError: immutable},
		row{rule: "a wrong namespace is corrected", spec: remote + userRest, status: missing, updated: other + userRest},
		row{rule: "credentials do not move", spec: remote + userRest, status: missing + secret, updated: other + userRest, wantError: immutable},
		row{rule: "a lost namespace is restored", spec: local + userRest, status: missing + secret, updated: remote + userRest},
	)
}
