package manifests

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

const (
	namespace = "shop"
	// sourceSecret has the password of the User "own".
	sourceSecret = "own-password"
)

// subject is something that a manifest describes: the cluster, a topic, a principal or a Mirror.
type subject struct {
	kind, name string
	// required has the fields that every version of the spec has.
	required string
	// options has the alternatives for each optional part of the spec. Any combination of parts must be valid.
	options map[string][]string
}

const replicaSetRef = "replicaSetRef: {name: logs}, "

var topicOptions = map[string][]string{
	"retention.time": {"retention: {time: 5s}", "retention: {time: 30d}", "retention: {time: 7d}"},
	"retention.size": {"retention: {size: 1Gi}"},
	"cleanup": {
		"config: {cleanup.policy: compact}", "config: {cleanup.policy: 'compact,delete'}", "config: {cleanup.policy: delete}",
		"config: {cleanup.policy: compact, min.compaction.lag.ms: '864000000'}",
	},
	"tombstones": {"config: {delete.retention.ms: '1000'}", "config: {delete.retention.ms: '864000000'}"},
	"timestamps": {"config: {message.timestamp.type: LogAppendTime}"},
	"flush":      {"config: {flush.messages: '1'}"},
	"size":       {"config: {max.message.bytes: '2000000'}"},
	"minISR":     {"minInSyncReplicas: 1", "minInSyncReplicas: 2"},
	"unclean":    {"uncleanLeaderElection: true", "uncleanLeaderElection: false"},
	"deletion":   {"deletionPolicy: Delete", "deletionPolicy: Retain"},
}

const (
	allowAll = "{resource: {type: Topic, name: '*'}, operations: [Read, Write]}"
	denyPay  = "{resource: {type: Topic, name: pay, patternType: Prefixed}, operations: [Read], permission: Deny}"
)

var (
	replicaSet = &subject{hwv1alpha1.KindReplicaSet, "logs", "replicas: 3, quorum: {voters: 3, mode: Combined}, storage: {size: 1Gi}", map[string][]string{
		"access": {
			"clientAccess: Open",
			"clientAccess: Open, authorization: {mode: Audit}",
			"clientAccess: Open, listeners: [{name: plain, port: 9092, tls: false, authentication: [None]}]",
			"listeners: [{name: apps, port: 9100, tls: true, authentication: [ScramSHA512]}]",
			"authorization: {superUsers: ['User:root']}",
		},
		"network":      {"networkPolicy: {}", "networkPolicy: {enabled: false}"},
		"retention":    {"config: {log.retention.ms: '3600000'}", "config: {log.retention.ms: '2592000000'}"},
		"cleanup":      {"config: {log.cleanup.policy: compact}"},
		"offsets":      {"config: {offsets.retention.minutes: '60'}", "config: {offsets.retention.minutes: '43200'}"},
		"minISR":       {"defaults: {minInSyncReplicas: 1}", "defaults: {minInSyncReplicas: 2}"},
		"flush":        {"defaults: {flush: Always}", "defaults: {flush: PageCache}"},
		"creation":     {"defaults: {autoCreateTopics: true}"},
		"transactions": {"transactions: {idExpiration: 1h}", "transactions: {idExpiration: 20d}"},
	}}
	topic     = &subject{hwv1alpha1.KindTopic, "orders", replicaSetRef + "topic: orders, partitions: 2, replicationFactor: 3", topicOptions}
	partition = &subject{hwv1alpha1.KindPartition, "audit", replicaSetRef + "topic: audit, index: 0, replicationFactor: 3", topicOptions}
	user      = &subject{hwv1alpha1.KindUser, "app", replicaSetRef + "username: app, secret: {name: app}, authentication: {type: Password}", map[string][]string{
		"acls": {
			"acls: [" + allowAll + "]",
			"acls: [" + allowAll + ", " + denyPay + "]",
			"acls: [{resource: {type: Topic, name: '*'}, operations: [Read, Write], host: 10.0.0.1}]",
			"acls: []",
		},
		"quotas": {"quotas: {producerByteRate: 1Mi}"},
		"rotation": {
			"authentication: {rotation: {overlap: 7d, requestedAt: '2000-01-01T00:00:01Z'}}",
			"authentication: {rotation: {overlap: 7d, requestedAt: '2000-01-01T00:00:02Z'}}",
		},
	}}
	userWithOwnPassword = &subject{
		hwv1alpha1.KindUser, "own",
		replicaSetRef + "username: own, secret: {name: own}, authentication: {type: Password, passwordSecretRef: {name: " + sourceSecret + "}}",
		map[string][]string{
			"acls":     {"acls: [" + allowAll + "]", "acls: [" + denyPay + "]"},
			"rotation": {"authentication: {rotation: {overlap: 7d}}"},
		},
	}
	mirror = &subject{hwv1alpha1.KindMirror, "east", replicaSetRef + "source: {bootstrapServers: ['east.invalid:9092']}, topics: {include: ['east-.*']}", map[string][]string{
		"exclude": {"topics: {exclude: [east-private]}", "topics: {exclude: []}"},
		"groups":  {"groups: {include: [billing]}", "groups: {include: ['.*'], exclude: [billing]}", "groups: {include: ['.*']}"},
		"rate":    {"maxBytesPerSecond: 1Mi"},
	}}

	subjects = []*subject{replicaSet, topic, partition, user, userWithOwnPassword, mirror}
)

func (s *subject) String() string { return s.kind + " " + s.name }

// choices has the chosen alternative of each option that a spec sets.
type choices map[string]string

func (c choices) String() string {
	return "{" + strings.Join(slices.Sorted(maps.Values(c)), ", ") + "}"
}

// manifest is a subject's file in Git.
type manifest struct {
	*subject
	choices choices
	// previous is what a revert returns to.
	previous choices
	renames  int
	deleted  bool
}

func (m manifest) objectName() string {
	if m.renames == 0 {
		return m.name
	}
	return fmt.Sprint(m.name, "-", m.renames+1)
}

func (m manifest) spec() object {
	spec := parse(m.required)
	for _, fields := range m.choices {
		spec = merged(spec, parse(fields))
	}
	return spec
}

// with returns the manifest after a commit of other choices.
func (m manifest) with(next choices) manifest {
	m.choices, m.previous, m.deleted = next, m.choices, false
	return m
}

// repository has the manifest of each subject.
type repository map[*subject]manifest

func newRepository() repository {
	r := repository{}
	for _, s := range subjects {
		r[s] = manifest{subject: s, choices: choices{}, previous: choices{}}
	}
	return r
}
