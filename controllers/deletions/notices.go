package deletions

import (
	"cmp"
	"fmt"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// eventLifetime is the API server's default --event-ttl. An operator that starts reads the nodes' events again, and must
// not recreate the Kubernetes events that have expired.
const eventLifetime = time.Hour

// notice is an event and its object.
type notice struct {
	kind   string
	object client.Object
	report.Event
}

// notices returns the events for a deletion. topics are the objects that name its topic. The ReplicaSet gets the event
// unless a Topic in its own namespace does.
func notices(rs *resolved.ReplicaSet, topics []*hwv1alpha1.Topic, d cluster.Deletion, now time.Time) (all []notice) {
	if now.Sub(d.Time) >= eventLifetime {
		return nil
	}
	actor := cmp.Or(d.Principal, "Several principals")
	if d.Host.IsValid() {
		actor += " at " + d.Host.String()
	}
	full := eventFor(d, actor)
	full.Message += "; see the audit trail in the log of pod " + specs.PodName(rs, int32(d.Node))
	onOwnTopic := false
	for _, t := range topics {
		switch {
		case !tenancy.Includes(rs, t), t.CreationTimestamp.After(d.Time):
		case !tenancy.IsTenant(t):
			all, onOwnTopic = append(all, notice{hwv1alpha1.KindTopic, t, full}), true
		case tenancy.Principals(rs, t.Namespace).Includes(d.Principal):
			all = append(all, notice{hwv1alpha1.KindTopic, t, eventFor(d, actor)})
		default:
			all = append(all, notice{hwv1alpha1.KindTopic, t, eventFor(d, "A principal outside this tenant")})
		}
	}
	if !onOwnTopic {
		all = append(all, notice{hwv1alpha1.KindReplicaSet, rs.Object(), full})
	}
	return all
}

func eventFor(d cluster.Deletion, actor string) report.Event {
	event := report.Event{Reason: hwv1alpha1.EventDeletedByClient, Warning: d.Of == nodeapi.DeletedTopic, Key: d.ID}
	var what string
	switch {
	case d.Omitted > 0:
		event.Message = fmt.Sprintf("%s requested %d more deletions of %s within 1 minute", actor, d.Omitted, plurals[d.Of])
		return event
	case d.Of == nodeapi.DeletedRecords:
		// Each leader reports its own partitions, and Kafka Streams deletes records regularly.
		what, event.Key = "records of topic "+d.Name, fmt.Sprint(d.Name, " ", d.Principal, " ", d.InDoubt, " ", d.Time.Truncate(eventLifetime).Unix())
	case d.Of == nodeapi.DeletedGroup:
		what = fmt.Sprintf("group %q", d.Name)
	default:
		what = "topic " + d.Name
	}
	at := d.Time.UTC().Format(time.RFC3339)
	if event.Message = fmt.Sprintf("%s deleted %s at %s", actor, what, at); d.InDoubt {
		event.Message = fmt.Sprintf("%s requested the deletion of %s at %s, with an unknown outcome", actor, what, at)
	}
	return event
}

var plurals = map[nodeapi.Deleted]string{
	nodeapi.DeletedTopic: "topics", nodeapi.DeletedRecords: "records", nodeapi.DeletedGroup: "groups", "": "topics, records or groups",
}
