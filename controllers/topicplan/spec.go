package topicplan

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Configs converts a spec to Kafka topic configs. It omits retention fields that Validate rejects.
func Configs(spec *hwv1alpha1.PartitionSpec) map[string]string {
	configs := map[string]string{}
	for key, value := range spec.Config {
		configs[key] = string(value)
	}
	if n := spec.MinInSyncReplicas; n != nil {
		configs[topicconfig.MinInsyncReplicas] = strconv.Itoa(int(*n))
	}
	if unclean := spec.UncleanLeaderElection; unclean != nil {
		configs[topicconfig.UncleanLeaderElectionEnable] = strconv.FormatBool(*unclean)
	}
	if r := spec.Retention; r != nil {
		if r.Time != nil {
			if d, err := r.Time.Parse(); err == nil {
				configs[topicconfig.RetentionMs] = strconv.FormatInt(d.Milliseconds(), 10)
			}
		}
		if r.Size != nil && validRetentionSize(*r.Size) {
			configs[topicconfig.RetentionBytes] = strconv.FormatInt(r.Size.Value(), 10)
		}
	}
	maps.Copy(configs, tieringConfigs(spec.Tiering))
	return configs
}

// tieringConfigs converts spec.tiering. It always sets remote.log.delete.on.disable, so that a value which an adopted topic
// already has cannot turn the removal of the field into a deletion.
func tieringConfigs(t *hwv1alpha1.Tiering) map[string]string {
	if t == nil {
		return nil
	}
	deletes := t.Mode == hwv1alpha1.TieringDeleteRemoteData
	configs := map[string]string{
		topicconfig.RemoteStorageEnable:      strconv.FormatBool(!deletes),
		topicconfig.RemoteLogDeleteOnDisable: strconv.FormatBool(deletes),
		topicconfig.RemoteLogCopyDisable:     strconv.FormatBool(t.Mode == hwv1alpha1.TieringReadOnly),
	}
	if local := t.LocalRetention; local != nil && local.Time != nil {
		if d, err := local.Time.Parse(); err == nil {
			configs[topicconfig.LocalRetentionMs] = strconv.FormatInt(d.Milliseconds(), 10)
		}
	}
	if local := t.LocalRetention; local != nil && local.Size != nil {
		configs[topicconfig.LocalRetentionBytes] = strconv.FormatInt(local.Size.Value(), 10)
	}
	return configs
}

const (
	minRetentionBytes   = 1 << 10
	maxConfigValueBytes = 1024
)

// Validate checks what the CRD can't: config values, which CEL does not see, and values admitted by an older CRD.
func Validate(spec *hwv1alpha1.PartitionSpec) error {
	if r := spec.Retention; r != nil {
		if r.Time != nil {
			if _, err := r.Time.Parse(); err != nil {
				return fmt.Errorf("spec.retention.time: %w", err)
			}
		}
		if r.Size != nil && !validRetentionSize(*r.Size) {
			size := r.Size.DeepCopy() // String writes to its receiver, which may belong to the cache.
			return fmt.Errorf("spec.retention.size %s is not between 1Ki and 8Ei and is not applied: write a size like 500Mi or 10G (m means thousandths of a byte)", size.String())
		}
	}
	if len(spec.Config) == 0 && spec.Tiering == nil {
		return nil
	}
	configs := Configs(spec)
	for _, key := range slices.Sorted(maps.Keys(spec.Config)) {
		value := string(spec.Config[key])
		if len(value) > maxConfigValueBytes {
			return fmt.Errorf("spec.config[%s]: the value has %d bytes; the limit is %d", key, len(value), maxConfigValueBytes)
		}
		if err := topicconfig.Validate(key, value); err != nil {
			return fmt.Errorf("spec.config[%s]: %w", key, err)
		}
		if !SameValue(value, configs[key]) {
			return fmt.Errorf("spec.config[%s] is %s, but %s sets it to %s: remove one of them", key, value, FieldOf(key), configs[key])
		}
	}
	if err := topicconfig.Defaults(withoutInheritedLimits(configs)).ValidateTogether(topicconfig.Set{}); err != nil {
		if spec.Tiering != nil {
			return fmt.Errorf("spec.tiering, spec.retention and spec.config: %w", err)
		}
		return fmt.Errorf("spec.config: %w", err)
	}
	return nil
}

func validRetentionSize(size resource.Quantity) bool {
	return size.CmpInt64(minRetentionBytes) >= 0 && size.CmpInt64(math.MaxInt64) <= 0
}

// SameValue compares two valid values of a config, ignoring surrounding space, case and the spelling of integers.
func SameValue(a, b string) bool {
	a, b = strings.TrimSpace(a), strings.TrimSpace(b)
	x, errA := strconv.ParseInt(a, 10, 64)
	y, errB := strconv.ParseInt(b, 10, 64)
	if errA == nil && errB == nil {
		return x == y
	}
	return strings.EqualFold(a, b)
}

// withoutInheritedLimits drops each local retention whose total comes from the cluster's defaults, which only the controller
// can compare it with.
func withoutInheritedLimits(configs map[string]string) map[string]string {
	own := maps.Clone(configs)
	for local, total := range map[string]string{topicconfig.LocalRetentionMs: topicconfig.RetentionMs, topicconfig.LocalRetentionBytes: topicconfig.RetentionBytes} {
		if _, set := own[total]; !set {
			delete(own, local)
		}
	}
	return own
}

// FieldOf names the field of a spec that a topic config comes from.
func FieldOf(key string) string {
	switch key {
	case topicconfig.MinInsyncReplicas:
		return "spec.minInSyncReplicas"
	case topicconfig.UncleanLeaderElectionEnable:
		return "spec.uncleanLeaderElection"
	case topicconfig.RetentionMs, topicconfig.RetentionBytes:
		return "spec.retention"
	case topicconfig.RemoteStorageEnable, topicconfig.RemoteLogCopyDisable, topicconfig.RemoteLogDeleteOnDisable, topicconfig.LocalRetentionMs, topicconfig.LocalRetentionBytes:
		return "spec.tiering"
	default:
		return "spec.config[" + key + "]"
	}
}

// RetentionRepair removes a retention.bytes that an older operator derived from an invalid size, such as 1 from 500m.
// Rejecting the spec alone would leave that limit deleting records.
func RetentionRepair(r *hwv1alpha1.Retention, committed map[string]string) Request {
	if r == nil || r.Size == nil || validRetentionSize(*r.Size) || committed[topicconfig.RetentionBytes] != strconv.FormatInt(r.Size.Value(), 10) {
		return Request{}
	}
	return Request{Alter: &ConfigChange{Remove: []string{topicconfig.RetentionBytes}}}
}
