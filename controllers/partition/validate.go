package partition

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	minRetentionBytes   = 1 << 10
	maxConfigValueBytes = 1024
)

// validateSpec checks what the CRD can't: config values, which CEL does not see, and values admitted by an older CRD.
func validateSpec(p *hwv1alpha1.Partition) error {
	if err := salvage.Problem(p); err != nil {
		return err
	}
	if r := p.Spec.Retention; r != nil {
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
	if len(p.Spec.Config) == 0 && p.Spec.Tiering == nil {
		return nil
	}
	configs := configsOf(p)
	for _, key := range slices.Sorted(maps.Keys(p.Spec.Config)) {
		value := string(p.Spec.Config[key])
		if len(value) > maxConfigValueBytes {
			return fmt.Errorf("spec.config[%s]: the value has %d bytes; the limit is %d", key, len(value), maxConfigValueBytes)
		}
		if err := topicconfig.Validate(key, value); err != nil {
			return fmt.Errorf("spec.config[%s]: %w", key, err)
		}
		if !sameValue(value, configs[key]) {
			return fmt.Errorf("spec.config[%s] is %s, but %s sets it to %s: remove one of them", key, value, fieldOf(key), configs[key])
		}
	}
	if err := topicconfig.Defaults(withoutInheritedLimits(configs)).ValidateTogether(topicconfig.Set{}); err != nil {
		if p.Spec.Tiering != nil {
			return fmt.Errorf("spec.tiering, spec.retention and spec.config: %w", err)
		}
		return fmt.Errorf("spec.config: %w", err)
	}
	return nil
}

func validRetentionSize(size resource.Quantity) bool {
	return size.CmpInt64(minRetentionBytes) >= 0 && size.CmpInt64(math.MaxInt64) <= 0
}

// sameValue compares two valid values of a config, ignoring surrounding space, case and the spelling of integers.
func sameValue(a, b string) bool {
	a, b = strings.TrimSpace(a), strings.TrimSpace(b)
	x, errA := strconv.ParseInt(a, 10, 64)
	y, errB := strconv.ParseInt(b, 10, 64)
	if errA == nil && errB == nil {
		return x == y
	}
	return strings.EqualFold(a, b)
}
