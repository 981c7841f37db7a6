package forecast

import (
	"cmp"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/controllers/user"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// The reasons of what a change loses.
const (
	RecordsDeleted    = loss.RecordsDeleted
	RecordsLeftBehind = loss.RecordsLeftBehind
	DurabilityLowered = loss.DurabilityLowered
	AccessOpened      = loss.AccessOpened
	AccessCut         = loss.AccessCut
)

// lossReasons starts with the reason that is hardest to undo.
var lossReasons = []string{RecordsDeleted, RecordsLeftBehind, DurabilityLowered, AccessOpened, AccessCut}

// SortLosses orders losses by lossReasons, and then by falling size.
func SortLosses(all []Notice) {
	size := func(n Notice) int64 { return *cmp.Or(n.Bytes, new(int64)) }
	slices.SortStableFunc(all, func(a, b Notice) int {
		return cmp.Or(cmp.Compare(slices.Index(lossReasons, a.Reason), slices.Index(lossReasons, b.Reason)), cmp.Compare(size(b), size(a)))
	})
}

// losses collects the losses of one object.
type losses struct {
	object string
	all    []Notice
}

// add records a loss if it applies.
func (l *losses) add(applies bool, reason, format string, args ...any) {
	if applies {
		l.all = append(l.all, Notice{Object: l.object, Reason: reason, Message: fmt.Sprintf(format, args...)})
	}
}

func (l *losses) addAll(all loss.List) {
	for _, found := range all {
		l.add(true, found.Reason, "%s", found.Message)
	}
}

// ObjectLosses returns the losses that a Plan does not have, because only the object's spec shows them. before is nil for
// a new object. A User has UserLosses instead.
func ObjectLosses(before, after client.Object) []Notice {
	if after == nil {
		return nil
	}
	l := losses{object: idOf(after, after.GetName())}
	l.add(before != nil && !deletesRecords(before) && deletesRecords(after), DurabilityLowered, "deleting the object will delete the topic's records")
	l.addAll(loss.Readers(readersOf(before), readersOf(after)))
	return l.all
}

func readersOf(object client.Object) []hwv1alpha1.TopicReader {
	if t, isTopic := object.(*hwv1alpha1.Topic); isTopic {
		return t.Spec.Readers
	}
	return nil
}

// UserLosses returns the losses of a User's spec as it will be in force. before is nil for a new User. image has the
// committed ACLs; without it, they are taken to be those of before.
func UserLosses(image *metadata.Image, before, after *hwv1alpha1.User) []Notice {
	l := losses{object: idOf(after, tenancy.Name(after))}
	acls := user.PreviewACLs(image, before, after)
	l.add(acls.Held != "", hwv1alpha1.ReasonOmissionHeld, "%s", acls.Held)
	if before != nil {
		l.addAll(loss.User(before, after))
	}
	l.addAll(loss.ACLs(acls.Before, acls.After))
	return l.all
}

// UnreadACLs is the plan for a change of Users whose cluster's metadata cannot be read.
func UnreadACLs(key client.ObjectKey, cause error) *Plan {
	rec := newRecorder(key.Namespace, key.Name)
	rec.assume("the principals have the ACLs of their stored Users, and no omission is held yet: %v", cause)
	return rec.finish(nil)
}

// Predecessor returns the stored User that a new one replaces in a rename, or nil.
func Predecessor(created *hwv1alpha1.User, stored []hwv1alpha1.User) *hwv1alpha1.User {
	var oldest *hwv1alpha1.User
	for i := range stored {
		u := &stored[i]
		same := u.Name != created.Name && u.ReplicaSetKey() == created.ReplicaSetKey() && u.Principal() == created.Principal()
		if same && (oldest == nil || u.CreationTimestamp.Before(&oldest.CreationTimestamp)) {
			oldest = u
		}
	}
	return oldest
}

// RenameLosses returns what changes for the clients when a new User takes over its predecessor's principal.
func RenameLosses(image *metadata.Image, predecessor, created *hwv1alpha1.User) []Notice {
	l := losses{object: idOf(created, tenancy.Name(created)), all: UserLosses(image, predecessor, created)}
	l.add(predecessor.Spec.Authentication.Type == hwv1alpha1.UserCertificate, AccessCut, "clients must load a new certificate")
	for i := range l.all {
		l.all[i].Message = fmt.Sprintf("once it replaces User %s, %s", predecessor.Name, l.all[i].Message)
	}
	return l.all
}

// deletesRecords reports whether a deletion policy of Delete is in force. For an adopted topic, that takes a confirmation.
func deletesRecords(object client.Object) bool {
	mayDelete := func(origin hwv1alpha1.Origin, topicID string) bool {
		return origin != hwv1alpha1.OriginAdopted || topicplan.Confirms(object.GetAnnotations(), topicID)
	}
	switch object := object.(type) {
	case *hwv1alpha1.Topic:
		return isSet(object.Spec.DeletionPolicy, hwv1alpha1.DeletionDelete) && mayDelete(object.Status.Origin, object.Status.TopicID)
	case *hwv1alpha1.Partition:
		return isSet(object.Spec.DeletionPolicy, hwv1alpha1.DeletionDelete) && mayDelete(object.Status.Origin, object.Status.TopicID)
	}
	return false
}

// losses compares the state in which the simulation has ended with the one before the change.
func (s *simulation) losses(in Input) []Notice {
	rs := s.inForce()
	l := losses{object: idOf(rs.Object(), rs.Name)}
	l.addAll(omission.Losses(s.current, rs))
	l.compareErasures(s.current, rs)
	l.compareTenants(s.current, rs, in.Observed.Image)
	l.compareBrokerConfigs(s, in.Observed.Image)
	if in.Observed.Image == nil {
		return l.all
	}
	old, image, objects := in.Observed.Image, s.kafka.controller.Image(), s.topicObjects()
	l.compareDeletedTopics(old, image)
	for before := range old.Topics() {
		after, exists := image.Topic(before.Name)
		if !exists {
			continue
		}
		oldSet, newSet := topicconfig.In(old, before.Name), topicconfig.In(image, before.Name)
		was := loss.Effective(s.current, oldSet)
		// A lower default is reported once, so the topic's own loss starts from it.
		lowered := loss.Effective(rs, topicconfig.Set{Topic: oldSet.Topic, Cluster: newSet.Cluster})
		was.MinInsyncReplicas, was.FlushMessages = min(was.MinInsyncReplicas, lowered.MinInsyncReplicas), max(was.FlushMessages, lowered.FlushMessages)
		owner := append(objects[before.Name], rs.Object())[0]
		l.object = idOf(owner, owner.GetName())
		is := loss.Effective(rs, newSet)
		l.compareTopic(topicState{before, was}, topicState{after, is}, in.Observed)
		l.compareRacks(old, image, before, after)
		l.add(is.RemoteCopyDisabled && !was.RemoteCopyDisabled && rs.Spec.TieredStorage.BackupInterval() > 0, DurabilityLowered,
			"the backup omits the new records of topic %s", before.Name)
	}
	return l.all
}

func isSet[T comparable](field *T, value T) bool { return field != nil && *field == value }
