package forecast

import (
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// Access is a ReplicaSet with its Users and those of its tenants, before or after a change.
type Access struct {
	ReplicaSet *resolved.ReplicaSet
	Users      []*hwv1alpha1.User
}

// Displaced returns the losses of the tenants' Users that may have their principal before a change, but not after it. It
// omits the namespaces whose Users lose their grant or prefix, which compareTenants reports as a whole.
func Displaced(before, after Access) (all []Notice) {
	was, is := before.ReplicaSet, after.ReplicaSet.DeepCopy()
	is.Status.Listeners = nil // The brokers serve a removed listener only until they restart.
	grants, managedBefore, managedAfter := grantVersions(was, is), before.managers(), after.managers()
	for _, u := range before.Users {
		old, _ := tenancy.For(was, u.Namespace)
		grant, _ := tenancy.For(is, u.Namespace)
		versions := grants[u.Namespace]
		hadAccess := tenancy.IsTenant(u) && u.DeletionTimestamp.IsZero() && old.CheckPrincipal(u) == nil && managedBefore[u.Principal()] == nil
		if !hadAccess || versions[1].Users == nil || versions[0].Prefix != versions[1].Prefix {
			continue
		}
		l := losses{object: idOf(u, tenancy.Name(u))}
		if err := grant.CheckPrincipal(u); err != nil {
			l.add(true, AccessCut, "it loses its credentials and ACLs: %v", err)
		} else if manager := managedAfter[u.Principal()]; manager != nil {
			l.add(true, AccessCut, "it loses its credentials and ACLs, because User %s in the ReplicaSet's namespace takes over the principal %s; "+
				"give that User another principal to keep both", manager.Name, u.Principal())
		}
		all = append(all, l.all...)
	}
	return all
}

// managers returns a User in the ReplicaSet's namespace for each principal that has one. It prevails over a tenant's.
func (a Access) managers() map[string]*hwv1alpha1.User {
	managers := map[string]*hwv1alpha1.User{}
	for _, u := range a.Users {
		if !tenancy.IsTenant(u) && u.DeletionTimestamp.IsZero() {
			managers[u.Principal()] = u
		}
	}
	return managers
}

// reportDisplacedTopics warns of the tenants' Topics whose Kafka topic a new Topic in the ReplicaSet's namespace takes over.
func (s *simulation) reportDisplacedTopics(existing []client.Object) {
	managed := map[string]bool{}
	for _, object := range existing {
		if set, name, _ := topicOf(object); set == s.current.Key() && isOwnTopic(object) {
			managed[name] = true
		}
	}
	objects := s.topicObjects()
	for _, t := range all[*hwv1alpha1.Topic](s.api.store) {
		name := t.EffectiveTopic()
		i := slices.IndexFunc(objects[name], isOwnTopic)
		if i >= 0 && !managed[name] && tenancy.IsTenant(t) && tenancy.Includes(s.current, t) {
			s.rec.plan.Warnings = append(s.rec.plan.Warnings, Notice{
				Object: idOf(t, tenancy.Name(t)), Reason: hwv1alpha1.ReasonAlreadyClaimed,
				Message: fmt.Sprintf("it no longer manages topic %s, because Topic %s in the ReplicaSet's namespace takes over", name, objects[name][i].GetName()),
			})
		}
	}
}

func isOwnTopic(object client.Object) bool {
	t, isTopic := object.(*hwv1alpha1.Topic)
	return isTopic && !tenancy.IsTenant(t)
}
