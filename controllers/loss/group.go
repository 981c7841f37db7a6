package loss

import (
	"math"

	"github.com/highwater-io/highwater/pkg/share"
)

// Queue compares the configs of a share group.
func Queue(subject string, before, after share.Config) (l List) {
	kept, keeps := before.DeadLetterTopic != "", after.DeadLetterTopic != ""
	l.add(kept && !keeps, DurabilityLowered, "%s drops the records that fail", subject)
	l.add(kept && keeps && before.CopyRecord && !after.CopyRecord, DurabilityLowered, "the dead letters of %s lack their records", subject)
	l.add(!keeps && after.DeliveryLimit < before.DeliveryLimit, DurabilityLowered,
		"%s drops a record after %d attempts instead of %d", subject, after.DeliveryLimit, before.DeliveryLimit)
	l.add(reach(after.Reset) < reach(before.Reset), DurabilityLowered, "%s skips more of the records in a topic that is new to it", subject)
	l.add(before.ReadCommitted && !after.ReadCommitted, AccessOpened, "%s receives the records of aborted transactions", subject)
	return l
}

// reach orders the starts of a share group from the latest to the earliest.
func reach(r share.Reset) share.Reset {
	if r == share.Earliest {
		return math.MaxInt64
	}
	return max(r, 0)
}
