package forecast

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/user"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// UnreadUsers is the plan for a change that can displace a tenant's User, if the caller may not read what shows that.
func UnreadUsers(key client.ObjectKey, what string) *Plan {
	rec := newRecorder(key.Namespace, key.Name)
	rec.assume("no tenant's User loses its principal: you may not read %s", what)
	return rec.finish(nil)
}

// WithoutReplicaSet is the plan for objects whose ReplicaSet does not exist or is being deleted.
func WithoutReplicaSet(key client.ObjectKey, objects []client.Object) *Plan {
	plan := newRecorder(key.Namespace, key.Name).finish(nil)
	for _, object := range objects {
		notice := Notice{Object: idOf(object, object.GetName()), Reason: hwv1alpha1.ReasonReplicaSetNotFound, Message: "it is being deleted; apply it again when it is gone"}
		if referrer, is := object.(tenancy.Object); is {
			notice.Object, notice.Message = idOf(object, tenancy.Name(referrer)), tenancy.NotFound(referrer)
		}
		plan.Blockers = append(plan.Blockers, notice)
	}
	return plan
}

// A UserChange is a User before and after a change. Before is nil for a new one.
type UserChange struct {
	Before, After *hwv1alpha1.User
	// Shared has the topics of other namespaces that After asks to read, and may. Unverified has those whose Topics the
	// caller may not read.
	Shared, Unverified []string
}

// OfTenantUsers is the plan for tenants' Users, which has only blockers. set is nil if the ReplicaSet does not exist, and
// image if its metadata is unknown. groups is a KnownGroups.Image, which a tenant also has.
func OfTenantUsers(key client.ObjectKey, set *resolved.ReplicaSet, image, groups *metadata.Image, users []UserChange) *Plan {
	plan := newRecorder(key.Namespace, key.Name).finish(nil)
	for _, change := range users {
		u := change.After
		notice := Notice{Object: idOf(u, tenancy.Name(u)), Reason: hwv1alpha1.ReasonReplicaSetNotFound, Message: tenancy.NotFound(u)}
		if grant, found := tenancy.For(set, u.Namespace); found {
			for _, topic := range change.Unverified {
				plan.Assumptions = appendNew(plan.Assumptions,
					fmt.Sprintf("the Topic of %s lists namespace %s in spec.readers: you may not read it", topic, u.Namespace))
			}
			grant = grant.WithShared(slices.Concat(change.Shared, change.Unverified))
			err := grant.CheckPrincipal(u)
			if err == nil {
				_, err = grant.Confine(u, user.PreviewACLs(image, change.Before, u).Before)
			}
			notice.OnlyGroups = err == nil
			for _, group := range u.Spec.Groups {
				err = cmp.Or(err, grant.CheckGroup(groups, group))
			}
			if err == nil {
				continue
			}
			notice.Reason, notice.Message = hwv1alpha1.ReasonOutsideGrant, err.Error()
		}
		plan.Blockers = append(plan.Blockers, notice)
	}
	return plan
}

// BeyondUserLimit returns a blocker for each of a tenant's new Users that exceeds maxUsers. stored has the tenant's
// Users before the change, and blocked the blockers of OfTenantUsers.
func BeyondUserLimit(set *resolved.ReplicaSet, stored []hwv1alpha1.User, users []UserChange, blocked []Notice) (blockers []Notice) {
	admitted := map[string]bool{}
	for i := range stored {
		if u := &stored[i]; u.Status.SecretName != "" || meta.IsStatusConditionTrue(u.Status.Conditions, hwv1alpha1.UserAccepted) {
			admitted[u.Principal()] = true
		}
	}
	for _, change := range users {
		u := change.After
		id := idOf(u, tenancy.Name(u))
		if admitted[u.Principal()] || slices.ContainsFunc(blocked, func(n Notice) bool { return n.Object == id }) {
			continue
		}
		grant, _ := tenancy.For(set, u.Namespace)
		if err := grant.CheckUserCount(len(admitted)); err != nil {
			blockers = append(blockers, Notice{Object: id, Reason: hwv1alpha1.ReasonOutsideGrant, Message: err.Error()})
		} else {
			admitted[u.Principal()] = true
		}
	}
	return blockers
}

// grantVersions returns each namespace's entry in spec.tenants before and after a change. One that is missing or unconfirmed is zero.
func grantVersions(before, after *resolved.ReplicaSet) map[string][2]hwv1alpha1.Tenant {
	versions := map[string][2]hwv1alpha1.Tenant{}
	for i, set := range []*resolved.ReplicaSet{before, after} {
		for _, tenant := range tenancy.Tenants(set) {
			pair := versions[tenant.Namespace]
			if _, granted := tenancy.For(set, tenant.Namespace); granted {
				pair[i] = tenant
			}
			versions[tenant.Namespace] = pair
		}
	}
	return versions
}

// changedGrants returns the namespaces whose entry in spec.tenants a change adds, edits or removes.
func changedGrants(before, after *resolved.ReplicaSet) map[string]bool {
	changed := map[string]bool{}
	for namespace, pair := range grantVersions(before, after) {
		changed[namespace] = namespace != before.Namespace && !reflect.DeepEqual(pair[0], pair[1])
	}
	return changed
}

// reportOutsideGrant warns of the topics that the change does not name, but leaves without a grant.
func (s *simulation) reportOutsideGrant(objects map[string][]client.Object) {
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		if object := objects[name][0]; !s.changed[name] && s.regranted[object.GetNamespace()] {
			if notice, stuck := topicBlocker(object); stuck {
				notice.Object = idOf(object, object.GetNamespace()+"/"+object.GetName())
				s.rec.plan.Warnings = append(s.rec.plan.Warnings, notice)
			}
		}
	}
}

// compareTenants reports the access that a change of spec.tenants opens or cuts. image may be nil.
func (l *losses) compareTenants(before, after *resolved.ReplicaSet, image *metadata.Image) {
	versions := grantVersions(before, after)
	for _, namespace := range slices.Sorted(maps.Keys(versions)) {
		was, is := versions[namespace][0], versions[namespace][1]
		moved := was.Prefix != is.Prefix
		if is.Topics != nil && (moved || was.Topics == nil) || is.Users != nil && (moved || was.Users == nil) {
			l.add(true, AccessOpened, "namespace %s controls the names that start with %q%s", namespace, is.Prefix, existingTopics(after, namespace, image))
		}
		l.add(was.Users != nil && is.Users == nil, AccessCut, "the Users in namespace %s lose their access", namespace)
		if was.Users == nil || is.Users == nil {
			continue
		}
		l.add(moved, AccessCut, "the Users in namespace %s lose their access outside the prefix %q", namespace, is.Prefix)
		from, to := was.Users.TopicAdmin, is.Users.TopicAdmin
		l.add(to && !from, AccessOpened, "the clients of namespace %s may create and alter its topics within its limits", namespace)
		l.add(from && !to, AccessCut, "the clients of namespace %s may no longer create or alter topics", namespace)
	}
}

func existingTopics(set *resolved.ReplicaSet, namespace string, image *metadata.Image) string {
	count := 0
	for topic := range cmp.Or(image, metadata.Empty()).Topics() {
		if slices.Contains(tenancy.NamespacesOf(set, topic.Name), namespace) {
			count++
		}
	}
	if count == 0 {
		return ""
	}
	return ", including " + Count(count, "existing topic")
}
