package user

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/groupconfig"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// whileMirrored is how often a User checks whether the Mirrors still copy the configs that it omits.
const whileMirrored = time.Minute

// applyGroups makes the configs of u's groups match its spec, adds the findings to result, and returns the first
// rejection. That does not stop the other groups. After an error, it is unknown which configs are committed.
func (r *Reconciler) applyGroups(ctx context.Context, o *observed, u *hwv1alpha1.User, grant tenancy.Grant, result *outcome) (first rejection, _ error) {
	managed, held := []string{}, []omission.Held(nil)
	for _, group := range u.ManagedGroups() {
		_, listed := groupconfig.EntryOf(u, group.Name)
		// A tenant can write its status, so the grant is also checked for the groups that only the status has.
		if err := grant.CheckGroup(o.state.Image, group); err != nil {
			if listed {
				first = cmp.Or(first, reject(hwv1alpha1.ReasonOutsideGrant, "%v", err))
				o.recheckAfter(afterRejection) // Another User can make room within the limit.
			}
			if grant.CoversGroup(group.Name) && slices.Contains(u.Status.Groups, group.Name) {
				managed = append(managed, group.Name)
			}
			continue
		}
		others, err := r.claimantsOf(ctx, o, group.Name)
		if err != nil {
			return first, err
		}
		if rival := groupconfig.Rival(u, group.Name, others); rival != nil {
			if err := groupconfig.CheckRival(u, rival, group.Name); err != nil {
				first = cmp.Or(first, reject(hwv1alpha1.ReasonAlreadyClaimed, "%v", err))
				continue
			}
			if !listed {
				continue
			}
		}
		change := groupconfig.Plan(o.state.Image, group)
		rejected, err := o.alterGroup(ctx, group, change, result)
		if err != nil {
			return first, err
		}
		if change.Deferred {
			o.recheckAfter(whileMirrored)
		}
		if rejected.reason != "" {
			o.recheckAfter(afterRejection)
		}
		if listed || rejected.reason != "" || change.Deferred || len(change.Held) > 0 {
			managed = append(managed, group.Name)
		}
		first, held = cmp.Or(first, rejected), append(held, change.Held...)
	}
	result.groups = managed[:min(len(managed), 2*hwv1alpha1.MaxUserGroups)]
	if len(held) > 0 {
		result.held = strings.TrimPrefix(result.held+". "+omission.Message(held), ". ")
	}
	return first, nil
}

// withoutGroupAccess removes the new permissions on groups from a plan. They wait for the groups' configs, because a queue's
// first fetch fixes where it starts. A group that both the present and the new Allows cover stays accessible.
func (p plan) withoutGroupAccess(present []rule) (rest plan) {
	var withheld []rule
	for _, s := range p { // A plan creates the Allows before it removes any.
		switch {
		case len(s.create) > 0:
			rest.create(slices.DeleteFunc(slices.Clone(s.create), func(r rule) bool {
				isNew := r.allowsGroups() && !r.withinAny(present)
				if isNew {
					withheld = append(withheld, r)
				}
				return isNew
			}))
		case len(s.remove) > 0:
			rest.remove(slices.DeleteFunc(slices.Clone(s.remove), func(r rule) bool { return r.allowsGroups() && r.withinAny(withheld) }))
		default:
			rest = append(rest, s)
		}
	}
	return rest
}

func (r rule) allowsGroups() bool {
	return r.resourceType == int8(kmsg.ACLResourceTypeGroup) && r.permission == int8(kmsg.ACLPermissionTypeAllow)
}

// withinAny reports whether one of others applies to all of r's resources, operations and hosts.
func (r rule) withinAny(others []rule) bool {
	return slices.ContainsFunc(others, func(other rule) bool { return access.Includes(new(other.entry("")), new(r.entry(""))) })
}

// claimantsOf returns the Users that have a group, and may configure it.
func (r *Reconciler) claimantsOf(ctx context.Context, o *observed, group string) ([]hwv1alpha1.User, error) {
	users, err := caches.UsersOfGroup(ctx, r.client, o.set.Key(), group)
	return slices.DeleteFunc(users, func(u hwv1alpha1.User) bool {
		grant, _ := tenancy.For(o.set, u.Namespace)
		return !grant.CoversGroup(group) || grant.CheckPrincipal(&u) != nil
	}), err
}

// alterGroup sends a change, and waits until the metadata shows it.
func (o *observed) alterGroup(ctx context.Context, group hwv1alpha1.UserGroup, change groupconfig.Change, result *outcome) (rejection, error) {
	if change.Invalid != nil {
		return reject(hwv1alpha1.ReasonInvalidSpec, "%v", change.Invalid), nil
	}
	if err := o.markGroup(ctx, group); err != nil || change.Empty() {
		return rejection{}, err
	}
	err := o.connection.Admin().AlterGroupConfig(ctx, group.Name, change.Set, change.Remove)
	if _, refused := errors.AsType[*cluster.RefusedError](err); refused {
		return reject(hwv1alpha1.ReasonRefused, "%v", err), nil
	} else if err != nil {
		return rejection{}, err
	}
	changed := slices.Sorted(slices.Values(slices.AppendSeq(slices.Clone(change.Remove), maps.Keys(change.Set))))
	result.events = append(result.events, report.Event{
		Reason: hwv1alpha1.EventAccessChanged, Key: o.stored.position + "/" + group.Name,
		Message: fmt.Sprintf("group %s: changed %s", group.Name, strings.Join(changed, ", ")),
	})
	applied := func(image *metadata.Image) bool { return groupconfig.Plan(image, group).Empty() }
	cluster.Await(ctx, o.connection, applied)
	if o.readMetadata(); !o.reachable() || !applied(o.state.Image) {
		return rejection{}, errNotObserved
	}
	return rejection{}, nil
}

// markGroup protects an entry's values from Mirrors. An Apache Kafka controller rejects that.
func (o *observed) markGroup(ctx context.Context, group hwv1alpha1.UserGroup) error {
	request := groupconfig.Mark(o.state.Image, group)
	if request == nil {
		return nil
	}
	err := o.connection.Admin().AlterMarks(ctx, request)
	if _, rejected := errors.AsType[*cluster.RefusedError](err); rejected {
		return nil
	}
	return err
}

// configuring returns the principals of the Users that manage the configs of some groups.
func (r *Reconciler) configuring(ctx context.Context, replicaSet types.NamespacedName, groups ...string) (requests []Request) {
	for _, group := range groups {
		users, err := caches.UsersOfGroup(ctx, r.client, replicaSet, group)
		requests = append(requests, requestsFor(ctx, users, err)...)
	}
	return requests
}

// withRivals returns the principal of a User, and those that compete for its groups.
func (r *Reconciler) withRivals(ctx context.Context, u *hwv1alpha1.User) []Request {
	requests := []Request{requestFor(u)}
	for _, group := range u.Spec.Groups {
		requests = append(requests, r.configuring(ctx, u.ReplicaSetKey(), group.Name)...)
	}
	return requests
}
