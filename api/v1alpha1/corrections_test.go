package v1alpha1_test

import (
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// These rows cover the fields that the status releases or locks.
func init() {
	add := func(kind string, all ...row) {
		for _, r := range all {
			r.kind = kind
			rows = append(rows, r)
		}
	}
	notAccepted := func(reason string) string {
		return fmt.Sprintf("observedGeneration: 1, conditions: [{type: Accepted, status: 'False', reason: %s, message: '', lastTransitionTime: '2026-01-01T00:00:00Z'}]", reason)
	}
	brokers := func(storage string) string { return "replicas: 3, quorum: {voters: 3}, storage: {" + storage + "}" }
	voters := func(storage string) string {
		return "replicas: 3, quorum: {voters: 3, storage: {" + storage + "}}, storage: {size: 1Gi}"
	}
	const bound, unbound = "volumes: {brokerSize: 1Gi, voterSize: 1Gi}", "volumes: {}"
	add(hwv1alpha1.KindReplicaSet,
		row{rule: "size returns to the volumes'", spec: brokers("size: 2Gi"), status: bound, updated: brokers("size: 1073741824")},
		row{rule: "size stays at least the volumes'", spec: brokers("size: 2Gi"), status: bound, updated: brokers("size: 1023Mi"), wantError: "at least status.volumes.brokerSize"},
		row{rule: "size may stay below the volumes'", spec: brokers("size: 500Mi"), status: bound, updated: brokers("size: 500Mi, retention: Delete")},
		row{rule: "storage changes without a volume", spec: brokers("size: 2Ti, storageClassName: a"), status: "volumes: {voterSize: 1Gi}", updated: brokers("size: 2Mi")},
		row{rule: "class stays with a volume", spec: brokers("size: 1Gi, storageClassName: a"), status: bound, updated: brokers("size: 1Gi"), wantError: "once a broker has a volume"},
		row{rule: "voter size returns to its default", spec: voters("size: 2Gi"), status: bound, updated: replicaSet},
		row{rule: "voter size stays at least the volumes'", spec: voters("size: 2Gi"), status: "volumes: {voterSize: 2Gi}", updated: replicaSet, wantError: "at least status.volumes.voterSize"},
		row{rule: "voter storage changes without a volume", spec: voters("size: 2Ti, storageClassName: a"), status: unbound, updated: voters("size: 2Mi, storageClassName: b")},
		row{rule: "voter class stays with a volume", spec: voters("size: 1Gi, storageClassName: a"), status: bound, updated: replicaSet, wantError: "once a voter has a volume"},
		row{rule: "Replace allows any storage", spec: voters("size: 2Gi, storageClassName: a"), status: bound,
			updated: "replicas: 3, quorum: {voters: 3, storage: {size: 500Mi}}, storage: {size: 500Mi, storageClassName: b, updatePolicy: Replace}"},
		row{rule: "Replace is reverted with its class", spec: brokers("size: 2Gi, storageClassName: b, updatePolicy: Replace"), status: bound, updated: brokers("size: 1Gi")},
		row{rule: "InPlace names the remedy", spec: brokers("size: 1Gi"), status: bound, updated: brokers("size: 500Mi, updatePolicy: InPlace"), wantError: "set storage.updatePolicy to Replace"},
		row{rule: "Combined voters have no own scheduling", spec: "replicas: 3, quorum: {voters: 3, mode: Combined, scheduling: {}}, storage: {size: 1Gi}", wantError: "requires mode Dedicated"},
	)

	const elsewhere = "replicaSetRef: {name: other}, "
	missing := notAccepted(hwv1alpha1.ReasonReplicaSetNotFound)
	claimed := missing + ", origin: Created, partitions: 2"
	add(hwv1alpha1.KindTopic,
		row{rule: "anything changes before the claim", spec: topic + "partitions: 3", status: missing, updated: elsewhere + "replicationFactor: 3, partitions: 1, topic: a"},
		row{rule: "replicaSetRef stays after the claim", spec: topic + "partitions: 3", status: claimed, updated: elsewhere + "replicationFactor: 3, partitions: 3", wantError: "replicaSetRef.name is immutable"},
		row{rule: "topic stays after the claim", spec: topic + "partitions: 3", status: claimed, updated: topic + "partitions: 3, topic: a", wantError: "topic is immutable"},
		row{rule: "growth that could not be sent is reverted", spec: topic + "partitions: 3", status: claimed, updated: topic + "partitions: 2"},
		row{rule: "existing partitions stay", spec: topic + "partitions: 3", status: claimed, updated: topic + "partitions: 1", wantError: "Kafka cannot remove a partition"},
	)

	const moved = elsewhere + "authentication: {type: Password}"
	add(hwv1alpha1.KindUser,
		row{rule: "a missing ReplicaSet is corrected", spec: passwordUser, status: missing, updated: moved},
		row{rule: "replicaSetRef stays", spec: passwordUser, updated: moved, wantError: "replicaSetRef.name is immutable"},
		row{rule: "credentials do not move", spec: passwordUser, status: missing + ", secretName: a", updated: moved, wantError: "replicaSetRef.name is immutable"},
	)
}
