package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// requestsPerReconcile bounds the admin requests that change something, so that the reports stay recent. It does not apply to the
// topics that a promotion closes: a producer that resumed between 2 reconciliations would split them.
const requestsPerReconcile = 200

// refusalInterval is the time after which a rejected request is repeated for an unchanged spec.
const refusalInterval = 30 * time.Second

type refusal struct {
	problem    *nodeapi.MirrorProblem
	generation int64
	at         time.Time
}

// act sends the planned requests. A rejection becomes the topic's problem. image must be the one of the Mirror's plan.
func (r *Reconciler) act(ctx context.Context, admin cluster.Admin, set *resolved.ReplicaSet, image *metadata.Image, s *subject) error {
	maps.DeleteFunc(s.refusals, func(_ string, r refusal) bool {
		return r.generation != s.Generation || time.Since(r.at) > refusalInterval
	})
	due := dueTopics(s)
	if len(due) == 0 {
		return nil
	}
	// A promotion cannot be undone, and discarded records do not come back.
	live := &hwv1alpha1.Mirror{}
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(s), live); err != nil || live.UID != s.UID || live.Generation != s.Generation {
		return client.IgnoreNotFound(err)
	}
	var changed []mirrorplan.Topic
	for _, t := range due {
		d := desired(*t, ptr.Deref(s.Spec.ReplicationFactor, min(set.Spec.Replicas, 3)))
		err := topicadmin.Do(ctx, admin, t.Name, cmp.Or(topicplan.Plan(d, image, nil)...))
		if refused, is := errors.AsType[*cluster.RefusedError](err); err == nil {
			changed = append(changed, *t)
		} else if !is {
			log.FromContext(ctx).Info("failed to change a mirrored topic; retrying", "topic", t.Name, "error", err.Error())
			break
		} else if !lostRace(refused) {
			t.Problem = nodeapi.Problemf(hwv1alpha1.ReasonRefused, "%v", refused)
			s.refusals[t.Name] = refusal{t.Problem, s.Generation, time.Now()}
		}
	}
	return r.Events.Write(ctx, hwv1alpha1.KindMirror, s.Mirror, linkEvents(changed)...)
}

// dueTopics returns the topics whose requests are sent now. One that was recently rejected gets that problem instead.
func dueTopics(s *subject) (due []*mirrorplan.Topic) {
	for i := range s.topics {
		if t := &s.topics[i]; t.Changes() && s.refusals[t.Name].problem != nil {
			t.Problem = s.refusals[t.Name].problem
		} else if t.Changes() && (len(due) < requestsPerReconcile || t.Closes()) {
			due = append(due, t)
		}
	}
	return due
}

// lostRace reports whether a request repeated one whose result the metadata did not show yet.
func lostRace(refused *cluster.RefusedError) bool {
	return refused.Code == kerr.TopicAlreadyExists || refused.Code == kerr.InvalidPartitions || mirrorlink.IsStale(refused.Message)
}

// desired returns the next state of a copy. Its link is one of its configs.
func desired(t mirrorplan.Topic, replicationFactor int32) topicplan.Desired {
	configs := map[string]string{}
	maps.Copy(configs, t.Configs)
	if t.Next != nil {
		configs[mirrorlink.ConfigName] = t.Next.String()
	}
	return topicplan.Desired{Name: t.Name, Partitions: t.Partitions, Factor: replicationFactor, Configs: configs, Copy: true}
}

// linkEvents returns one event for each kind of change.
func linkEvents(changed []mirrorplan.Topic) (events []report.Event) {
	add := func(reason string, warning bool, matches func(mirrorplan.Topic) bool, describe func([]mirrorplan.Topic) string) {
		var names []string
		var after []mirrorplan.Topic
		var key string
		for _, t := range changed {
			if t.Next != nil && matches(t) {
				names = append(names, t.Name)
				after = append(after, mirrorplan.Topic{Name: t.Name, Link: *t.Next})
				key += t.Name + t.Next.String()
			}
		}
		if len(names) > 0 {
			events = append(events, report.Event{Reason: reason, Warning: warning, Key: key, Message: fmt.Sprintf("%s: %s", mirrorplan.List(names), describe(after))})
		}
	}
	text := func(message string) func([]mirrorplan.Topic) string {
		return func([]mirrorplan.Topic) string { return message }
	}
	promoted := func(byForce bool) func(mirrorplan.Topic) bool {
		return func(t mirrorplan.Topic) bool {
			return t.Next.State == mirrorlink.Promoted && (t.Next.Forced != nil) == byForce
		}
	}
	add(hwv1alpha1.EventTopicsMirrored, false, func(t mirrorplan.Topic) bool { return !t.Linked() }, text("read-only, and following the source"))
	add(hwv1alpha1.EventRecordsDiscarded, true, func(t mirrorplan.Topic) bool { return t.Next.State == mirrorlink.Discarding },
		text("discarding the records that keep the copy from following the source; reset the groups that have no offset in the source, or they may skip records"))
	add(hwv1alpha1.EventTopicsPromoted, false, promoted(false), func(topics []mirrorplan.Topic) string {
		return "promoted with all of the source's records and the selected groups' offsets; " +
			mirrorplan.DescribePromoted(topics)
	})
	add(hwv1alpha1.EventPromotionForced, true, promoted(true), mirrorplan.DescribePromoted)
	return events
}
