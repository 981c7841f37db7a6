package forecast

import (
	"cmp"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/groupconfig"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// OfGroups is the plan for a User's spec.groups. others are the Users that may compete for them. Without an image, the
// groups are taken to have the configs of before, which is nil for a new User.
func OfGroups(image *metadata.Image, before, u *hwv1alpha1.User, others []hwv1alpha1.User) *Plan {
	key, known := u.ReplicaSetKey(), image != nil
	rec, l := newRecorder(key.Namespace, key.Name), losses{object: idOf(u, tenancy.Name(u))}
	block := func(reason string, err error) {
		rec.plan.Blockers = append(rec.plan.Blockers, Notice{Object: l.object, Reason: reason, Message: err.Error()})
	}
	if !known {
		image = imageWithGroups(cmp.Or(before, &hwv1alpha1.User{}).Spec.Groups)
	}
	for _, group := range u.ManagedGroups() {
		if rival := groupconfig.Rival(u, group.Name, others); rival != nil {
			if err := groupconfig.CheckRival(u, rival, group.Name); err != nil {
				block(hwv1alpha1.ReasonAlreadyClaimed, err)
			}
			continue
		}
		change := groupconfig.Plan(image, group)
		if change.Invalid != nil && known {
			block(hwv1alpha1.ReasonInvalidSpec, change.Invalid)
			continue
		}
		if !known {
			rec.assume("the groups of %s have the configs of its stored spec, and the new values are valid in this cluster", l.object)
		}
		if !change.Empty() {
			rec.step(AlterConfigs, "group "+group.Name, describeConfigs(image.Config(metadata.ResourceGroup, group.Name), change.Set, change.Remove))
		}
		l.add(len(change.Held) > 0, hwv1alpha1.ReasonOmissionHeld, "%s", omission.Message(change.Held))
		l.addAll(change.Losses)
	}
	plan := rec.finish(nil)
	plan.Losses = l.all
	return plan
}

func imageWithGroups(groups []hwv1alpha1.UserGroup) *metadata.Image {
	delta := metadata.NewDelta(metadata.Empty())
	for _, group := range groups {
		for name, value := range group.Configs() {
			// The config of a group depends on no other record.
			_ = delta.Replay(&metadata.ConfigRecord{ResourceType: metadata.ResourceGroup, ResourceName: group.Name, Name: name, Value: &value})
		}
	}
	return delta.Image(0, 0)
}
