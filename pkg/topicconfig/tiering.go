package topicconfig

import (
	"fmt"
	"slices"
)

const (
	noLimit = -1
	// sameAsTotal is the value of a local retention that follows the total one.
	sameAsTotal = -2
)

// retentions pairs each local retention with its total.
var retentions = [...]struct{ local, total string }{{LocalRetentionBytes, RetentionBytes}, {LocalRetentionMs, RetentionMs}}

// Tiered reports whether remote.storage.enable is true.
func (d Defaults) Tiered(set Set) bool { return IsTrue(d.text(RemoteStorageEnable, set)) }

// text returns the valid value of a key of the table.
func (d Defaults) text(name string, set Set) string {
	key, _ := Lookup(name)
	value, _ := d.valid(key, set)
	return value
}

// localRetention resolves a local retention. A cluster default can put it above the total at any time.
func localRetention(local, total int64) int64 {
	if local == sameAsTotal || exceeds(local, total) {
		return total
	}
	return local
}

func exceeds(local, total int64) bool { return total != noLimit && (local == noLimit || local > total) }

// validateTiering checks those rules of KIP-405 and KIP-950 that involve a changed key. An untiered topic has none.
func (d Defaults) validateTiering(set Set, changed func(name string) bool) error {
	if !d.Tiered(set) {
		return nil
	}
	involves := func(names ...string) bool { return changed(RemoteStorageEnable) || slices.ContainsFunc(names, changed) }
	if involves(CleanupPolicy) && slices.Contains(SplitList(d.text(CleanupPolicy, set)), "compact") {
		return fmt.Errorf("a compacted topic cannot have %s=true; set %s=delete or leave the topic untiered", RemoteStorageEnable, CleanupPolicy)
	}
	for _, r := range retentions {
		local, total := asNumber(r.local, d.text(r.local, set)), asNumber(r.total, d.text(r.total, set))
		switch {
		case local == sameAsTotal || local == total || !involves(r.local, r.total, RemoteLogCopyDisable):
		case exceeds(local, total):
			return fmt.Errorf("%s (%d) must not exceed %s (%d) in a tiered topic; -1 means no limit", r.local, local, r.total, total)
		case IsTrue(d.text(RemoteLogCopyDisable, set)):
			return fmt.Errorf("%s (%d) must be -2 or equal %s (%d) while %s is true, because new records stay on the brokers", r.local, local, r.total, total, RemoteLogCopyDisable)
		}
	}
	return nil
}

// ValidateUntiering rejects a change that would discard the records in the bucket without remote.log.delete.on.disable (KIP-950).
func (d Defaults) ValidateUntiering(before, after Set) error {
	if d.Tiered(before) && !d.Tiered(after) && !IsTrue(d.text(RemoteLogDeleteOnDisable, after)) {
		return fmt.Errorf("turning off %s deletes the records that are only in the bucket; confirm with %s=true, or keep them and stop uploads with %s=true",
			RemoteStorageEnable, RemoteLogDeleteOnDisable, RemoteLogCopyDisable)
	}
	return nil
}
