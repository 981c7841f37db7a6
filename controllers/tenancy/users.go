package tenancy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// adminOperations let a client create, grow or configure topics without a Topic.
var adminOperations = []hwv1alpha1.ACLOperation{
	hwv1alpha1.OperationAll, hwv1alpha1.OperationCreate, hwv1alpha1.OperationAlter, hwv1alpha1.OperationAlterConfigs,
}

// CheckPrincipal returns an error unless the namespace may have u's principal. Such a User gets no access at all.
func (g Grant) CheckPrincipal(u *hwv1alpha1.User) error {
	switch {
	case g.own:
		return nil
	case g.tenant.Users == nil:
		return errors.New("the ReplicaSet grants no Users to this namespace; its administrator can add users to the entry in spec.tenants")
	}
	authorization, name := g.set.EffectiveAuthorization(), u.EffectiveUsername()
	if group, isGroup := u.TokenGroup(); isGroup {
		if name = groupName(g.set, group); !g.covers(name) {
			return fmt.Errorf("group %s is not this namespace's: name one in which %q follows the prefix of a listener's oidc.groups", group, g.tenant.Prefix)
		}
		if limits := g.tenant.Users; limits.ProducerByteRate != "" || limits.ConsumerByteRate != "" || limits.RequestPercentage != nil || limits.ControllerMutationRate != nil {
			return fmt.Errorf("this namespace's quotas cannot apply to the members of group %s: create a User for each, "+
				"or ask the administrator for the group's User", group)
		}
	} else if u.Spec.Authentication.Type == hwv1alpha1.UserExternal {
		name = externalName(g.set, name)
	}
	switch account := u.Spec.Authentication.ServiceAccountRef; {
	case authorization.Mode != hwv1alpha1.AuthorizationEnforce:
		return errors.New("the ReplicaSet does not enforce ACLs; its administrator must set spec.authorization.mode to Enforce")
	case u.Spec.Authentication.Type == hwv1alpha1.UserServiceAccount && account != nil:
		if cmp.Or(account.Namespace, u.Namespace) != u.Namespace {
			return errors.New("spec.authentication.serviceAccountRef is in another namespace: create the User in the ServiceAccount's namespace")
		}
	case !g.covers(name):
		return fmt.Errorf("user name %s lacks this namespace's prefix %q: create a User whose spec.username starts with it; "+
			"for the type External, it may follow CN= or the principal prefix of an OIDC listener", name, g.tenant.Prefix)
	}
	if slices.Contains(authorization.SuperUsers, u.Principal()) {
		return fmt.Errorf("the principal %s is reserved: create a User with another name", u.Principal())
	}
	return nil
}

// Confine returns the part of a User that is within the grant, with the grant's default quotas. The error describes the
// first thing that it removed or lowered, or an invalid grant. CheckPrincipal must have accepted u.
//
// existing has the principal's ACLs. The User may keep any Deny among them, but add none outside the grant: that would
// block another namespace's restore, which waits until the copy has the denials of its source.
func (g Grant) Confine(u *hwv1alpha1.User, existing []hwv1alpha1.ACLRule) (_ *hwv1alpha1.User, violation error) {
	if g.own {
		return u, nil
	}
	confined, count := u.DeepCopy(), 0
	violation, confined.Spec.ACLs = g.checkOverlap(), confined.Spec.ACLs[:0] // An omitted list stays nil.
	for i, rule := range u.Spec.ACLs {
		kept := rule
		kept.Operations = nil
		for _, operation := range rule.Operations {
			if err := g.checkACL(rule, operation); err != nil && !hasDenial(existing, rule, operation) {
				violation = cmp.Or(violation, fmt.Errorf("spec.acls[%d] %w", i, err))
			} else {
				kept.Operations = append(kept.Operations, operation)
			}
		}
		confined.Spec.ACLs, count = append(confined.Spec.ACLs, kept), count+len(rule.Operations)
	}
	if count > hwv1alpha1.MaxTenantACLs {
		violation = cmp.Or(violation, fmt.Errorf("spec.acls has %d operations in total, but the limit is %d: use Prefixed patterns", count, hwv1alpha1.MaxTenantACLs))
	}
	confined.Spec.Quotas = cmp.Or(confined.Spec.Quotas, &hwv1alpha1.UserQuotas{})
	quotas, limits := confined.Spec.Quotas, g.tenant.Users
	compare := func(a, b resource.Quantity) int { return a.Cmp(b) }
	var mutationRate *resource.Quantity
	if limits.ControllerMutationRate != nil {
		mutationRate = resource.NewQuantity(int64(*limits.ControllerMutationRate), resource.DecimalSI)
	}
	return confined, cmp.Or(violation,
		confineQuota("producerByteRate", &quotas.ProducerByteRate, byteRate(limits.ProducerByteRate), compare),
		confineQuota("consumerByteRate", &quotas.ConsumerByteRate, byteRate(limits.ConsumerByteRate), compare),
		confineQuota("requestPercentage", &quotas.RequestPercentage, limits.RequestPercentage, cmp.Compare),
		confineQuota("controllerMutationRate", &quotas.ControllerMutationRate, mutationRate, compare))
}

// hasDenial reports whether a rule is a Deny that the existing rules have for an operation.
func hasDenial(existing []hwv1alpha1.ACLRule, rule hwv1alpha1.ACLRule, operation hwv1alpha1.ACLOperation) bool {
	resourceOf := func(r hwv1alpha1.ACLRule) hwv1alpha1.ACLResource {
		r.Resource.PatternType = cmp.Or(r.Resource.PatternType, hwv1alpha1.PatternLiteral)
		return r.Resource
	}
	return rule.Permission == hwv1alpha1.PermissionDeny && slices.ContainsFunc(existing, func(e hwv1alpha1.ACLRule) bool {
		return e.Permission == rule.Permission && resourceOf(e) == resourceOf(rule) &&
			cmp.Or(e.Host, "*") == cmp.Or(rule.Host, "*") && slices.Contains(e.Operations, operation)
	})
}

// Allows reports whether the namespace's Users may have an ACL that allows an operation.
func (g Grant) Allows(resource hwv1alpha1.ACLResource, operation hwv1alpha1.ACLOperation) bool {
	return g.own || g.tenant.Users != nil && g.checkACL(hwv1alpha1.ACLRule{Resource: resource}, operation) == nil
}

// checkACL applies to both pattern types: every name that either one matches starts with the rule's name, except for *,
// which no prefix covers. The only exception to the prefix is reading a shared topic.
func (g Grant) checkACL(rule hwv1alpha1.ACLRule, operation hwv1alpha1.ACLOperation) error {
	switch resource := rule.Resource; {
	case resource.Type == hwv1alpha1.ResourceCluster:
		return errors.New("is for the Cluster, which is not granted to this namespace: remove it")
	case !g.covers(resource.Name) && asksToRead(rule, operation):
		if !slices.Contains(g.shared, resource.Name) {
			return fmt.Errorf("names Topic %q: use a name that starts with this namespace's prefix %q, "+
				"or have the topic's owner add %s to spec.readers of its Topic", resource.Name, g.tenant.Prefix, g.readerEntry())
		}
	case resource.Type == hwv1alpha1.ResourceTopic && slices.Contains(g.shared, resource.Name):
		return fmt.Errorf("names Topic %q, which is shared only for reading: allow just Read, Describe or DescribeConfigs, on the Literal name", resource.Name)
	case !g.covers(resource.Name):
		return fmt.Errorf("names %s %q: use a name that starts with this namespace's prefix %q", resource.Type, resource.Name, g.tenant.Prefix)
	case resource.Type == hwv1alpha1.ResourceTopic && rule.Permission != hwv1alpha1.PermissionDeny && !g.tenant.Users.TopicAdmin && slices.Contains(adminOperations, operation):
		return fmt.Errorf("allows %s on topics, which requires users.topicAdmin in the ReplicaSet's spec.tenants: remove the operation, and use Topic objects", operation)
	}
	return nil
}

// confineQuota lowers a quota to its limit, which is also its default. It allows no quota without a limit, because a
// User's quota replaces the cluster's default.
func confineQuota[T any](field string, quota **T, limit *T, compare func(a, b T) int) error {
	wanted := *quota
	switch {
	case limit == nil && wanted != nil:
		*quota = nil
		return fmt.Errorf("spec.quotas.%s is not granted to this namespace: remove it", field)
	case limit == nil:
	case wanted == nil:
		*quota = new(*limit)
	case compare(*wanted, *limit) > 0:
		*quota = new(*limit)
		text, _ := json.Marshal(*quota) // a number or a quantity
		return fmt.Errorf("spec.quotas.%s exceeds this namespace's limit: set it to at most %s",
			field, bytes.Trim(text, `"`))
	}
	return nil
}

func byteRate(limit hwv1alpha1.ByteSize) *resource.Quantity {
	if limit == "" {
		return nil
	}
	rate, _ := resource.ParseQuantity(string(limit)) // 0 if it is malformed, like ByteSize.Bytes
	return &rate
}

// CheckUserCount returns an error unless the namespace may have one more User, when others have access.
func (g Grant) CheckUserCount(others int) error {
	if g.own || g.tenant.Users != nil && others < int(g.tenant.Users.MaxUsers) {
		return nil
	}
	return errors.New("this namespace has reached its limit of Users: delete one, or have users.maxUsers raised in the ReplicaSet's spec.tenants")
}

// RoomForDenials returns how many more denials the namespace's rejected Users may add. Those do not count towards
// maxUsers, so the prefix is limited to the denials that its accepted Users could have.
func (g Grant) RoomForDenials(image *metadata.Image) int {
	if g.own {
		return math.MaxInt
	}
	room := hwv1alpha1.MaxTenantACLs * max(1, int(g.tenant.Users.MaxUsers))
	for e := range image.ACLs() {
		if e.PermissionType == int8(kmsg.ACLPermissionTypeDeny) && g.covers(e.ResourceName) {
			room--
		}
	}
	return room
}
