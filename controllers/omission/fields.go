package omission

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

type spec = hwv1alpha1.ReplicaSetSpec

// field is a setting of a ReplicaSet that the record has and the spec omits.
type field struct {
	Held
	// restore puts it back into a deep copy of the spec.
	restore func(*spec)
}

const (
	clientAccessField = "spec.clientAccess"
	disabled          = "{enabled: false}"
	flushMessages     = "log.flush.interval.messages"
)

// effect describes why the field is held, or returns "". Open is the one setting that protects clients by admitting them,
// and closing a cluster cuts them off in several ways.
func (f field) effect(losses loss.List) string {
	if f.Field != clientAccessField {
		return firstOf(losses, harms)
	}
	var cuts []string
	for _, l := range losses {
		if l.Reason == loss.AccessCut {
			cuts = append(cuts, l.Message)
		}
	}
	return strings.Join(cuts, ", and that ")
}

// fields collects the rows of the table whose setting is omitted.
type fields []field

func (fs *fields) add(omitted bool, path string, was any, confirm any, restore func(*spec)) {
	if omitted {
		*fs = append(*fs, field{Held{Field: path, Was: fmt.Sprint(was), Confirm: fmt.Sprint(confirm)}, restore})
	}
}

// omittedFields is the table of guarded fields. A row has the test for the omission, the path, the value in force, the value
// that confirms its removal, and the way to put it back. Rows only name candidates: package loss decides which are held.
func omittedFields(was record, is *spec) (fs fields) {
	fs.addAccess(was, is)
	fs.add(was.Rack != nil && is.Rack == nil, "spec.rack", "", disabled, func(s *spec) { s.Rack = was.Rack })
	if is.TieredStorage != nil { // The schema and the PVCs keep it from being removed once it is in use.
		fs.addBackup(was, is.TieredStorage)
	}
	if specified, valid := settingsOf(is); valid {
		fs.addSettings(was.settings, specified, is)
	}
	return fs
}

func (fs *fields) addBackup(was record, is *hwv1alpha1.TieredStorageSpec) {
	const path = "spec.tieredStorage."
	fs.add(was.DeletionDelay != nil && is.DeletionDelay == nil, path+"deletionDelay", ptr.Deref(was.DeletionDelay, ""), period(hwv1alpha1.DefaultDeletionDelay),
		func(s *spec) { s.TieredStorage.DeletionDelay = was.DeletionDelay })
	from, to := was.Backup, is.Backup
	fs.add(from != nil && to == nil, path+"backup", "", disabled, func(s *spec) { s.TieredStorage.Backup = from })
	if from == nil || to == nil || !ptr.Deref(to.Enabled, true) {
		return
	}
	fs.add(from.Interval != nil && to.Interval == nil, path+"backup.interval", ptr.Deref(from.Interval, ""), period(is.BackupInterval()),
		func(s *spec) { s.TieredStorage.Backup.Interval = from.Interval })
	fs.add(from.Keep != nil && to.Keep == nil, path+"backup.keep", ptr.Deref(from.Keep, ""), period(is.BackupKeep()),
		func(s *spec) { s.TieredStorage.Backup.Keep = from.Keep })
}

func (fs *fields) addSettings(was, is settings, specified *spec) {
	rs := &resolved.ReplicaSet{Spec: *specified}
	fs.add(was.MinInSyncReplicas != nil && is.MinInSyncReplicas == nil, minISRField, ptr.Deref(was.MinInSyncReplicas, 0), specs.MinInSyncReplicas(rs),
		func(s *spec) { allocate(&s.Defaults).MinInSyncReplicas = was.MinInSyncReplicas })
	factor := min(ptr.Deref(was.ReplicationFactor, 0), specified.Replicas)
	fs.add(was.ReplicationFactor != nil && is.ReplicationFactor == nil, "spec.defaults.replicationFactor", factor, specs.ReplicationFactor(rs),
		func(s *spec) { allocate(&s.Defaults).ReplicationFactor = &factor })
	fs.add(was.IDExpiration != nil && is.IDExpiration == nil, "spec.transactions.idExpiration", ptr.Deref(was.IDExpiration, ""),
		period(brokerconfig.DefaultTransactionalIDExpiration), func(s *spec) { allocate(&s.Transactions).IDExpiration = was.IDExpiration })

	// Either spelling of the flush policy confirms the removal of the other.
	_, flushInConfig := is.Config[flushMessages]
	fs.add(was.Flush != nil && is.Flush == nil && !flushInConfig, "spec.defaults.flush", ptr.Deref(was.Flush, ""), specs.Flush(rs),
		func(s *spec) { allocate(&s.Defaults).Flush = was.Flush })
	for _, name := range slices.Sorted(maps.Keys(was.Config)) {
		_, kept := is.Config[name]
		confirm := defaultOf(name)
		if name == flushMessages {
			kept, confirm = kept || is.Flush != nil, fmt.Sprintf("spec.defaults.flush: %s", specs.Flush(rs))
		}
		fs.add(!kept, "spec.config["+name+"]", was.Config[name], confirm, func(s *spec) {
			config := map[string]hwv1alpha1.ConfigValue{name: hwv1alpha1.ConfigValue(was.Config[name])}
			maps.Copy(config, s.DeclaredConfig())
			s.Config = &config
		})
	}
}

func defaultOf(name string) string {
	if key, isTopicDefault := brokerconfig.TopicKey(name); isTopicDefault {
		return key.Default
	}
	return fmt.Sprint(brokerconfig.ClusterNumber(topicconfig.From(nil), name))
}

const minISRField = "spec.defaults.minInSyncReplicas"

// DefaultMinISR holds a committed default that is higher than the one that rs gets by omission. The record does not have
// a value that a restore, a Kafka client or the volumes of an earlier release have brought. rs is the result of InForce.
func DefaultMinISR(rs *resolved.ReplicaSet, committed int32) (_ Held, held bool) {
	if specified, _ := settingsOf(&rs.Spec); specified.MinInSyncReplicas != nil {
		return Held{}, false
	}
	kept := restored(rs, []field{{restore: func(s *spec) { allocate(&s.Defaults).MinInSyncReplicas = &committed }}})
	effect := firstOf(loss.ReplicaSet(kept, restored(rs, nil)), harms)
	return Held{Field: minISRField, Was: fmt.Sprint(committed), Confirm: fmt.Sprint(specs.MinInSyncReplicas(rs)), Effect: effect}, effect != ""
}

func period(d time.Duration) string { return loss.Period(d.Milliseconds()) }

// allocate returns an optional section, and creates it if necessary.
func allocate[T any](section **T) *T {
	*section = cmp.Or(*section, new(T))
	return *section
}
