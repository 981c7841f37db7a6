package brokerconfig

import (
	"math"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// family is a set of Kafka's configs that Highwater does not honour, for one reason. A name that ends in a dot is a prefix.
// No prefix may cover a misspelling of a config that protects records, such as log.retention.hour.
type family struct {
	reason string
	names  []string
}

func reasonIn(families []family, name string) string {
	for _, f := range families {
		if slices.ContainsFunc(f.names, func(n string) bool { return n == name || strings.HasSuffix(n, ".") && strings.HasPrefix(name, n) }) {
			return f.reason
		}
	}
	return ""
}

// whyWithoutEffect returns "" for a config with a row in settings, even if the prefix of a family covers it.
func whyWithoutEffect(name string) string {
	if _, live := settings[name]; live {
		return ""
	}
	return reasonIn(withoutEffect, name)
}

// withoutEffect can be ignored without weakening durability or security, unless unsafeValue objects.
var withoutEffect = []family{
	{"a node sizes its goroutines, buffers and queues from its CPU and memory limits", strings.Fields(`
		background.threads num.io.threads num.network.threads num.recovery.threads.per.data.dir num.replica.fetchers queued.max.requests
		queued.max.request.bytes socket. log.cleaner.threads log.cleaner.dedupe.buffer.size log.cleaner.io.buffer.size
		log.cleaner.io.buffer.load.factor group.coordinator. offsets.load.buffer.size transaction.state.log.load.buffer.size
		fetch.purgatory.purge.interval.requests producer.purgatory.purge.interval.requests delete.records.purgatory.purge.interval.requests`)},
	{"Highwater has its own limits on connections, requests and groups", strings.Fields(`
		max.connections max.connections.per.ip max.connections.per.ip.overrides max.connection.creation.rate connections.max.idle.ms
		connection.failed.authentication.delay.ms fetch.max.bytes max.incremental.fetch.session.cache.slots max.request.partition.size.limit
		group.max.size group.consumer.max.size offset.metadata.max.bytes sasl.server.max.receive.size`)},
	{"Highwater's timing of replication, elections and background work is fixed", strings.Fields(`
		replica.fetch. replica.socket. replica.high.watermark.checkpoint.interval.ms request.timeout.ms controller.socket.timeout.ms
		broker.heartbeat.interval.ms broker.session.timeout.ms initial.broker.registration.timeout.ms controlled.shutdown.
		auto.leader.rebalance.enable leader.imbalance. controller.quorum.append.linger.ms controller.quorum.election. controller.quorum.fetch.
		controller.quorum.request.timeout.ms controller.quorum.retry.backoff.ms metadata.max.idle.interval.ms log.retention.check.interval.ms
		log.flush.offset.checkpoint.interval.ms log.flush.start.offset.checkpoint.interval.ms log.dir.failure.timeout.ms
		producer.id.expiration.check.interval.ms offsets.commit.timeout.ms add.partitions.to.txn. quota.window. replication.quota.window.
		controller.quota.window. transaction.abort.timed.out.transaction.cleanup.interval.ms transaction.remove.expired.transaction.cleanup.interval.ms`)},
	{"__consumer_offsets and __transaction_state have 50 partitions and up to 3 replicas", strings.Fields(`
		offsets.topic.replication.factor offsets.topic.num.partitions offsets.topic.segment.bytes offsets.topic.compression.codec
		transaction.state.log.replication.factor transaction.state.log.num.partitions transaction.state.log.segment.bytes transaction.state.log.min.isr`)},
	{"groups can always use both assignors and migrate in both directions, and are assigned immediately", strings.Fields(`
		group.consumer.assignors group.consumer.migration.policy group.consumer.assignment.interval.ms group.consumer.min.assignment.interval.ms
		group.consumer.max.assignment.interval.ms group.consumer.assignor.offload.enable`)},
	{"this is always enabled", strings.Fields(`delete.topic.enable log.cleaner.enable transaction.partition.verification.enable`)},
	{"consumers can read from followers whenever spec.rack is set", strings.Fields(`replica.selector.class`)},
	{"spec.quorum.snapshots configures the metadata log", strings.Fields(`
		metadata.log.max. metadata.log.segment. metadata.max.retention.`)},
	{"a broker has one log directory", strings.Fields(`num.replica.alter.log.dirs.threads alter.log.dirs. ` + LogDirRate)},
	{"nodes export Prometheus metrics and load no Java plugins", strings.Fields(`
		metric.reporters metrics. kafka.metrics. telemetry.max.bytes auto.include.jmx.reporter config.providers config.providers.`)},
	{"tiered storage is built in, and spec.tieredStorage configures it", strings.Fields(`
		remote. rsm.config. rlmm.config. follower.fetch.last.tiered.offset.enable`)},
	{"the group coordinator stores the state of share groups, and has one assignor", strings.Fields(`
		group.share. share.`)},
	{"dead-letter topics are never created automatically; create a Topic", strings.Fields(`errors.deadletterqueue.`)},
	{"there are no Streams groups, two-phase commits or unstable APIs", strings.Fields(`
		group.streams. transaction.two.phase.commit.enable unstable.`)},
	{"there is no Kerberos or delegation token, and nodes do not log in with SASL", strings.Fields(`
		sasl.kerberos. sasl.login.refresh. sasl.login.retry. delegation.token.expiry. delegation.token.max.lifetime.ms connections.max.reauth.ms`)},
	{"listeners accept TLS 1.2 and 1.3", strings.Fields(`ssl.protocol ssl.enabled.protocols`)},
	{"with spec.authorization, a request that no ACL allows is denied", strings.Fields(`allow.everyone.if.no.acl.found`)},
	{"Kafka 4 has removed it", strings.Fields(`
		zookeeper. inter.broker.protocol.version log.message.format.version log.message.downconversion.enable
		log.message.timestamp.difference.max.ms offsets.commit.required.acks broker.id.generation.enable reserved.broker.max.id`)},
}

// dynamicWithoutEffect are those of withoutEffect that Kafka lets clients alter.
var dynamicWithoutEffect = map[string]valueType{
	"background.threads": intFrom(1),
	"errors.deadletterqueue.auto.create.topics.enable": boolean,
	"follower.fetch.last.tiered.offset.enable":         boolean,
	"group.consumer.assignment.interval.ms":            intFrom(0),
	"group.coordinator.cached.buffer.max.bytes":        intFrom(512 << 10),
	"group.streams.assignment.interval.ms":             intFrom(0),
	"log.cleaner.dedupe.buffer.size":                   longFrom(0),
	"log.cleaner.io.buffer.load.factor":                double,
	"log.cleaner.io.buffer.size":                       intFrom(0),
	"log.cleaner.threads":                              intFrom(0),
	"max.connection.creation.rate":                     intFrom(0),
	"max.connections":                                  intFrom(0),
	"max.connections.per.ip":                           intFrom(0),
	"max.connections.per.ip.overrides":                 text,
	"metric.reporters":                                 list,
	"num.io.threads":                                   intFrom(1),
	"num.network.threads":                              intFrom(1),
	"num.recovery.threads.per.data.dir":                intFrom(1),
	"num.replica.fetchers":                             intFrom(1),
	"remote.fetch.max.wait.ms":                         intFrom(1),
	"remote.list.offsets.request.timeout.ms":           longFrom(1),
	"remote.log.index.file.cache.total.size.bytes":     longFrom(1),
	"remote.log.manager.copier.thread.pool.size":       intFrom(1),
	"remote.log.manager.copy.max.bytes.per.second":     longFrom(1),
	"remote.log.manager.expiration.thread.pool.size":   intFrom(1),
	"remote.log.manager.fetch.max.bytes.per.second":    longFrom(1),
	"remote.log.manager.follower.thread.pool.size":     intFrom(1),
	"remote.log.reader.threads":                        intFrom(1),
	"sasl.kerberos.kinit.cmd":                          text,
	"sasl.kerberos.min.time.before.relogin":            longFrom(math.MinInt64),
	"sasl.kerberos.principal.to.local.rules":           list,
	"sasl.kerberos.service.name":                       text,
	"sasl.kerberos.ticket.renew.jitter":                double,
	"sasl.kerberos.ticket.renew.window.factor":         double,
	"sasl.login.refresh.buffer.seconds":                intFrom(0),
	"sasl.login.refresh.min.period.seconds":            intFrom(0),
	"sasl.login.refresh.window.factor":                 double,
	"sasl.login.refresh.window.jitter":                 double,
	"share.coordinator.cached.buffer.max.bytes":        intFrom(512 << 10),
	"transaction.partition.verification.enable":        boolean,
	LogDirRate: longFrom(0),
}

// unsafeValue explains why ignoring this value of a config in withoutEffect would weaken durability or security, or
// returns "".
func unsafeValue(name, value string) string {
	n, isNumber := parseNumber(value)
	switch name {
	case "delete.topic.enable":
		if !topicconfig.IsTrue(value) {
			return "topics can always be deleted; withhold the Delete operation with ACLs instead"
		}
	case "log.cleaner.enable", "log.cleaner.threads":
		if n <= 0 && !topicconfig.IsTrue(value) {
			return "compaction cannot be turned off; remove compact from the topics' cleanup.policy, or raise log.cleaner.min.compaction.lag.ms"
		}
	case "offsets.topic.replication.factor", "transaction.state.log.replication.factor":
		if !isNumber || n > 3 {
			return "the internal topics get at most 3 replicas; set at most 3, and reassign the topic for more"
		}
	case "remote.log.storage.system.enable":
		if topicconfig.IsTrue(value) {
			return "tiered storage needs a bucket; remove it, and set spec.tieredStorage"
		}
	case "connections.max.reauth.ms":
		if !isNumber || n > 0 {
			return "clients do not reauthenticate periodically; remove it: a connection closes when its credential is deleted or its token expires"
		}
	case "max.connections", "max.connections.per.ip", "max.connection.creation.rate", "max.connections.per.ip.overrides":
		blocksHost := slices.ContainsFunc(topicconfig.SplitList(value), func(limit string) bool { return strings.HasSuffix(limit, ":0") })
		if isNumber && n == 0 || blocksHost {
			return "a limit of 0 would not keep clients out; use spec.networkPolicy"
		}
	case "ssl.enabled.protocols":
		if !slices.Contains(topicconfig.SplitList(value), "TLSv1.2") {
			return "client listeners always accept TLS 1.2; add TLSv1.2 to the list, or remove it"
		}
	}
	return ""
}

// rejected applies to the names that withoutEffect does not cover.
var rejected = []family{
	{"use spec.listeners and spec.tls", strings.Fields(`
		listeners advertised.listeners listener. early.start.listeners inter.broker.listener.name control.plane.listener.name
		controller.listener.names ssl. sasl. security. principal.builder.class delegation.token. password.encoder.`)},
	{"use spec.authorization", strings.Fields(`authorizer. super.users`)},
	{"Highwater loads no Java plugins, so the policy would not be enforced; use ACLs, quotas and admission policies for Topics", strings.Fields(`
		create.topic.policy.class.name alter.config.policy.class.name client.quota.callback.`)},
	{"the operator assigns it from spec.replicas, spec.quorum, spec.storage and spec.rack", strings.Fields(`
		node.id broker.id broker.rack process.roles log.dir log.dirs metadata.log.dir cordoned.log.dirs controller.quorum.`)},
}
