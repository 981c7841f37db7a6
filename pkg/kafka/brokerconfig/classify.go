package brokerconfig

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Class is what Highwater does with a broker config in a ReplicaSet's spec.
type Class int

// The classes of configs.
const (
	// Rejected is unknown or invalid, or ignoring it would weaken durability or security.
	Rejected Class = iota
	// Honoured has the effect that it has in Kafka.
	Honoured
	// WithoutEffect is accepted and ignored.
	WithoutEffect
)

// maxNameBytes bounds the names that a prefix admits.
const maxNameBytes = 128

// The configs that are another spelling of a field in the ReplicaSet's spec.
const (
	AutoCreateTopics          = "auto.create.topics.enable"
	DefaultReplicationFactor  = "default.replication.factor"
	NumPartitions             = "num.partitions"
	ReplicaLagTimeMax         = "replica.lag.time.max.ms"
	TransactionMaxTimeout     = "transaction.max.timeout.ms"
	TransactionalIDExpiration = "transactional.id.expiration.ms"
)

// Kafka's defaults of TransactionMaxTimeout and TransactionalIDExpiration. Unlike the rows of settings, both travel in
// node.yaml.
const (
	DefaultTransactionMaxTimeout     = 15 * time.Minute
	DefaultTransactionalIDExpiration = 7 * 24 * time.Hour
)

// fields has the ranges of the spec's fields.
var fields = map[string]valueType{
	AutoCreateTopics:              boolean,
	DefaultReplicationFactor:      {kmsg.ConfigTypeInt, 1, 32},
	topicconfig.MinInsyncReplicas: {kmsg.ConfigTypeInt, 1, 32},
	NumPartitions:                 {kmsg.ConfigTypeInt, 1, 1000},
	ReplicaLagTimeMax:             {kmsg.ConfigTypeLong, 500, 3_600_000},
	TransactionMaxTimeout:         intFrom(1000),
	TransactionalIDExpiration:     intFrom(1000),
}

const retentionMs, retentionBytes = "log.retention.ms", "log.retention.bytes"

// alias is a static config that Kafka uses if the dynamic config target is not set.
type alias struct {
	name, target string
	valueType
	unitMs int64
}

// aliases are in order of precedence.
var aliases = []alias{
	{"log.retention.minutes", retentionMs, intFrom(math.MinInt32), 60_000},
	{"log.retention.hours", retentionMs, intFrom(math.MinInt32), 3_600_000},
	{"log.roll.hours", "log.roll.ms", intFrom(1), 3_600_000},
	{"log.roll.jitter.hours", "log.roll.jitter.ms", intFrom(0), 3_600_000},
	{"log.flush.scheduler.interval.ms", "log.flush.interval.ms", longFrom(0), 1},
}

func lookupAlias(name string) (alias, bool) {
	if i := slices.IndexFunc(aliases, func(a alias) bool { return a.name == name }); i >= 0 {
		return aliases[i], true
	}
	return alias{}, false
}

// convert returns the target's value for a valid one of the alias. Every negative retention means no limit.
func (a alias) convert(value string) string {
	n, _ := parseNumber(value)
	return strconv.FormatInt(max(n*a.unitMs, -1), 10)
}

// Classify returns the class of one config in a ReplicaSet's spec. For WithoutEffect, reason is a clause such as "a broker
// has one log directory". For Rejected, it is a message that names the config and the remedy, and quotes no secret. Resolve
// also checks the configs against each other.
func Classify(name, value string) (class Class, reason string) {
	var err error
	a, isAlias := lookupAlias(name)
	t, isField := fields[name]
	switch why := whyWithoutEffect(name); {
	case len(name) > maxNameBytes:
		err = unsupported(name)
	case why != "":
		if err = checkWithoutEffect(name, value); err == nil {
			return WithoutEffect, why
		}
	case name == LeaderRate || name == FollowerRate:
		return WithoutEffect, "kafka-reassign-partitions sets it, and the spec has reassignment.maxBytesPerSecond"
	case name == ClientZones:
		err = fmt.Errorf("broker config %s comes from a field; set %s instead", name, ClientZonesField)
	case isField:
		err = t.check(name, value)
	case isAlias:
		err = a.check(name, value)
	default:
		err = Validate(name, value)
	}
	if n, _ := parseNumber(value); err == nil && n == 0 && (name == retentionMs || name == retentionBytes || a.target == retentionMs) {
		err = fmt.Errorf("%s is 0, which would delete all records; use -1 for no limit", name)
	}
	if err != nil {
		return Rejected, err.Error()
	}
	if key, _ := TopicKey(name); key.NoEffect != "" {
		return WithoutEffect, key.NoEffect
	}
	return Honoured, ""
}

func checkWithoutEffect(name, value string) error {
	if t, ok := dynamicWithoutEffect[name]; ok {
		if err := t.check(name, value); err != nil {
			return err
		}
	}
	if why := unsafeValue(name, value); why != "" {
		return fmt.Errorf("broker config %s cannot be %.64q: %s", name, value, why)
	}
	return nil
}

// Resolved is what the broker configs of a spec amount to.
type Resolved struct {
	// Cluster has the cluster defaults for the metadata log, with aliases replaced by their targets.
	Cluster map[string]string
	// Fields has the configs that are another spelling of a field.
	Fields map[string]string
	// WithoutEffect has the reason for each config that is ignored.
	WithoutEffect map[string]string
}

// Resolve interprets the broker configs of a spec. With an error, which names every rejected config, the result has the
// others.
func Resolve(config map[string]string) (Resolved, error) {
	r := Resolved{Cluster: map[string]string{}, Fields: map[string]string{}, WithoutEffect: map[string]string{}}
	var problems []string
	for _, name := range slices.Sorted(maps.Keys(config)) {
		_, isField := fields[name]
		switch class, reason := Classify(name, config[name]); {
		case class == Rejected:
			problems = append(problems, reason)
		case class == WithoutEffect:
			r.WithoutEffect[name] = reason
		case isField:
			r.Fields[name] = strings.TrimSpace(config[name])
		default:
			r.Cluster[name] = strings.TrimSpace(config[name])
		}
	}
	r.replaceAliases()
	if len(problems) > 0 {
		return r, errors.New(strings.Join(problems, "; "))
	}
	get := func(name string) (string, bool) { value, set := r.Cluster[name]; return value, set }
	if err := (topicconfig.Defaults{}).ValidateTogether(topicconfig.Set{Cluster: get}); err != nil {
		return r, err
	}
	return r, Groups{Cluster: get}.Validate()
}

func (r Resolved) replaceAliases() {
	for _, a := range aliases {
		value, set := r.Cluster[a.name]
		if !set {
			continue
		}
		delete(r.Cluster, a.name)
		switch winner, overridden := r.Cluster[a.target]; {
		case !overridden:
			r.Cluster[a.target] = a.convert(value)
		case winner != a.convert(value):
			r.WithoutEffect[a.name] = "a config with a smaller unit takes precedence"
		}
	}
}

// StoredWithoutEffect returns the reason if a config in the metadata log is ignored, or "".
func StoredWithoutEffect(name string) string {
	if _, ok := dynamicWithoutEffect[name]; ok {
		return whyWithoutEffect(name)
	}
	key, _ := TopicKey(name)
	return key.NoEffect
}
