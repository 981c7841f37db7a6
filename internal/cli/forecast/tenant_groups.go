package forecast

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/kafka/visible"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// KnownGroups is what the caller knows of a cluster's group configs. The zero value knows nothing.
type KnownGroups struct {
	// Image has the groups' configs, and their defaults and bounds.
	Image *metadata.Image
	// hidden counts a tenant's groups whose configs Image lacks, because principal may not see them.
	hidden    int
	principal string
}

// GroupsOfTenant completes what a tenant sees with the groups that the operator has configured for its stored Users, so
// that the usual User, which may only Read its group, can plan them.
func GroupsOfTenant(image *metadata.Image, seen visible.Metadata, prefix string, stored []hwv1alpha1.User) KnownGroups {
	delta := metadata.NewDelta(image)
	set := func(kind int8, resource, name, value string) {
		// These configs depend on no other record.
		_ = delta.Replay(&metadata.ConfigRecord{ResourceType: kind, ResourceName: resource, Name: name, Value: &value})
	}
	set(metadata.ResourceBroker, tenantlimit.ResourceName, prefix, "{}") // The prefix may precede that of a dead-letter topic.
	added := map[string]bool{}
	for i := range stored {
		for _, group := range groupsInForce(&stored[i]) {
			if image.Config(metadata.ResourceGroup, group.Name).Len() > 0 {
				continue
			}
			for name, value := range group.Configs() {
				set(metadata.ResourceGroup, group.Name, name, value)
				added[group.Name] = true
			}
		}
	}
	return KnownGroups{Image: delta.Image(image.Position()), hidden: seen.Tenant.HiddenGroups - len(added), principal: seen.Principal}
}

// groupsInForce returns a User's spec.groups if its status shows that they are the groups' whole committed configs.
func groupsInForce(u *hwv1alpha1.User) []hwv1alpha1.UserGroup {
	accepted := meta.FindStatusCondition(u.Status.Conditions, hwv1alpha1.UserAccepted)
	if accepted == nil || accepted.Reason != hwv1alpha1.ReasonAccepted || accepted.ObservedGeneration != u.Generation ||
		!meta.IsStatusConditionTrue(u.Status.Conditions, hwv1alpha1.UserReady) {
		return nil
	}
	return u.Spec.Groups
}

// Unchecked returns a blocker for each group of u that OfGroups cannot plan with k.Image. before is nil for a new User.
func (k KnownGroups) Unchecked(before, u *hwv1alpha1.User) (blockers []Notice) {
	for _, group := range u.ManagedGroups() {
		unchanged := func(g hwv1alpha1.UserGroup) bool { return g.Name == group.Name && maps.Equal(g.Config, group.Config) }
		notice := Notice{Object: idOf(u, tenancy.Name(u)), Reason: NotChecked}
		switch {
		case before != nil && slices.ContainsFunc(before.ManagedGroups(), unchanged):
			continue
		case k.Image == nil:
			notice.Message = fmt.Sprintf("the configs of group %s cannot be validated without the cluster's metadata; try again when you can reach it", group.Name)
		case k.hidden > 0 && k.Image.Config(metadata.ResourceGroup, group.Name).Len() == 0:
			notice.Message = fmt.Sprintf("group %s may have configs, which would be replaced, because %s lacks DescribeConfigs on some groups; "+
				"allow that, or pass another --user", group.Name, k.principal)
		default:
			continue
		}
		blockers = append(blockers, notice)
	}
	return blockers
}
