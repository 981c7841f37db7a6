package access

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	everyone = identity.UserType + ":" + metadata.ACLWildcard
	// viaCluster has the operations on a topic that a permission on the cluster also allows, whatever the topic's ACLs are.
	viaCluster = 1<<kmsg.ACLOperationCreate | 1<<kmsg.ACLOperationDelete
)

// Policy is what decides a broker's authorization, apart from the ACLs.
type Policy struct {
	Mode       Mode
	SuperUsers []string
	// PrefixOf returns the prefix of the tenant that has a principal, or "". It may be nil.
	PrefixOf func(principal string) string
}

// Viewer is the sender of a Question.
type Viewer struct {
	Principal string
	// Groups are the names of the groups in its token.
	Groups []string
	// SeesAll lifts the restrictions of the functions below.
	SeesAll       bool
	SeesPrincipal func(principal string) bool
	SeesResource  func(kind kmsg.ACLResourceType, name string) bool
}

// inquiry is a parsed Question. The zero value of a field selects everything.
type inquiry struct {
	Question
	image     *metadata.Image
	kind      kmsg.ACLResourceType
	operation kmsg.ACLOperation
	prefixOf  func(principal string) string
	// groups are those of the Question's principal. They are known only if that is the viewer.
	groups []string
}

// Explain returns the rules that concern a Question, each with its effect.
//
// The effect of an ACL is the verdict of [Rules.Check]'s own code for the principal, host and resource of the Question.
// Where the Question leaves one open, the ACL's own takes its place. For a Question with all 3, an operation is therefore
// allowed exactly if a finding has it as EffectAllowed.
func (p Policy) Explain(image *metadata.Image, q Question, viewer Viewer) (Explanation, error) {
	if q.ResourceType == "" {
		q.Principal = cmp.Or(q.Principal, viewer.Principal)
	}
	in, err := newInquiry(image, q)
	if err == nil {
		err = viewer.mayAsk(in)
	}
	if err != nil {
		return Explanation{}, err
	}
	if in.prefixOf = p.PrefixOf; in.Principal == viewer.Principal {
		in.groups = viewer.Groups
	}
	result := Explanation{Question: in.Question, Mode: p.Mode, Findings: []Finding{}, Restricted: !viewer.SeesAll}
	if p.Mode == Disabled {
		return result, nil
	}
	add := func(findings ...Finding) {
		room := min(len(findings), MaxFindings-len(result.Findings))
		result.Findings, result.Omitted = append(result.Findings, findings[:room]...), result.Omitted+len(findings)-room
	}
	for _, principal := range p.SuperUsers {
		if (in.Principal == "" || in.Principal == principal) && viewer.sees(principal) {
			add(Finding{Principal: principal, Effect: EffectAllowed, Operations: namesOf(bit(cmp.Or(in.operation, kmsg.ACLOperationAll)))})
		}
	}
	var acls []*ACLEntry
	for e := range image.ACLs() {
		if in.concerns(e) && !slices.Contains(p.SuperUsers, cmp.Or(in.Principal, e.Principal)) && viewer.seesACL(e, in) {
			acls = append(acls, e)
		}
	}
	slices.SortFunc(acls, func(a, b *ACLEntry) int {
		return cmp.Or(strings.Compare(a.Principal, b.Principal), comparePatterns(a, b), cmp.Compare(a.PermissionType, b.PermissionType),
			cmp.Compare(a.Operation, b.Operation), strings.Compare(a.Host, b.Host))
	})
	for _, e := range acls {
		add(in.findings(e)...)
	}
	return result, nil
}

func newInquiry(image *metadata.Image, q Question) (in inquiry, err error) {
	in.Question, in.image, in.Host = q, image, q.Host.Unmap().WithZone("")
	if in.kind, err = parseName(resourceTypeNames, "resource type", q.ResourceType); err != nil {
		return in, err
	}
	if in.operation, err = parseName(operationNames, "operation", q.Operation); err != nil {
		return in, err
	}
	if in.operation == kmsg.ACLOperationAll {
		in.operation = 0
	}
	in.ResourceType, in.Operation = resourceTypeNames[in.kind], operationNames[in.operation]
	if in.kind == kmsg.ACLResourceTypeCluster {
		in.Resource = ClusterName
	}
	if q.Principal != "" && !matchable(q.Principal) {
		return in, fmt.Errorf("no client has the principal %.100q; use User:NAME or Group:NAME", q.Principal)
	}
	return in, nil
}

func matchable(principal string) bool {
	return strings.HasPrefix(principal, identity.UserType+":") || IsGroup(principal)
}

// among reports whether a principal is one of some groups.
func among(groups []string, principal string) bool {
	name, isGroup := strings.CutPrefix(principal, GroupPrefix)
	return isGroup && slices.Contains(groups, name)
}

func (v Viewer) sees(principal string) bool {
	return v.SeesAll || principal == everyone || among(v.Groups, principal) || v.SeesPrincipal(principal)
}

func (v Viewer) seesResource(kind kmsg.ACLResourceType, name string) bool {
	return v.SeesAll || kind == kmsg.ACLResourceTypeCluster || v.SeesResource(kind, name)
}

func (v Viewer) mayAsk(in inquiry) error {
	switch {
	case in.Principal != "" && !v.sees(in.Principal):
		return fmt.Errorf("%s may only see its own access and that of its tenant; others require Describe on the cluster: %w",
			v.Principal, kerr.ClusterAuthorizationFailed)
	case in.kind != 0 && !v.seesResource(in.kind, in.Resource):
		return fmt.Errorf("%s is not allowed to Describe the %s %.256q, or the cluster: %w",
			v.Principal, in.ResourceType, in.Resource, kerr.ClusterAuthorizationFailed)
	}
	return nil
}

// seesACL accepts every pattern that matches the resource of a Question, because it reveals no other name. It also
// accepts the viewer's own ACLs, because a Deny rule can take away the Describe that would show it. A tenant also
// sees those with which other tenants read its topics.
func (v Viewer) seesACL(e *ACLEntry, in inquiry) bool {
	if in.sharedWith(e) != "" && in.owns(v.Principal, e.ResourceName) && v.seesResource(kmsg.ACLResourceTypeTopic, e.ResourceName) {
		return true
	}
	return e.Principal == v.Principal || v.sees(e.Principal) &&
		(in.kind != 0 || e.ResourceName == metadata.ACLWildcard || v.seesResource(kmsg.ACLResourceType(e.ResourceType), e.ResourceName))
}

// concerns reports whether an ACL can match a request that the Question describes.
func (in inquiry) concerns(e *ACLEntry) bool {
	applies := in.Principal == "" || e.Principal == in.Principal || e.Principal == everyone || among(in.groups, e.Principal)
	if !applies || !matchable(e.Principal) || in.operations(e) == 0 {
		return false
	}
	if CheckHost(e.Host, in.image.ACLHostRanges()) != nil {
		return false
	}
	if hosts := hostsOf(e); in.Host.IsValid() && hosts.IsValid() && !hosts.Contains(in.Host) {
		return false
	}
	name, named := in.nameFor(e)
	return !named || covers(e, name)
}

// nameFor returns the resource on which to evaluate an ACL, or false for all that its pattern matches.
func (in inquiry) nameFor(e *ACLEntry) (name string, named bool) {
	if e.ResourceType == int8(kmsg.ACLResourceTypeCluster) {
		return ClusterName, true
	}
	return in.Resource, in.kind != 0
}

// operations returns those that the Question selects, and an ACL allows or denies.
func (in inquiry) operations(e *ACLEntry) (operations uint32) {
	kind, allows := kmsg.ACLResourceType(e.ResourceType), e.PermissionType == int8(kmsg.ACLPermissionTypeAllow)
	selected, known := applicable[kind] // Login grants have another type.
	selected |= bit(kmsg.ACLOperationDescribe)
	switch {
	case in.kind == kmsg.ACLResourceTypeTopic && kind == kmsg.ACLResourceTypeCluster && allows:
		selected = viaCluster
	case !known, in.kind != 0 && in.kind != kind:
		return 0
	}
	for op := kmsg.ACLOperationRead; op <= opTwoPhaseCommit; op++ {
		sources := bit(op) | bit(kmsg.ACLOperationAll)
		if allows {
			sources = allowing(op)
		}
		if sources&bit(kmsg.ACLOperation(e.Operation)) != 0 && (in.operation == 0 || in.operation == op) {
			operations |= bit(op)
		}
	}
	return operations & selected
}

func (in inquiry) findings(e *ACLEntry) (findings []Finding) {
	rule := &Rule{
		Permission: "Allow", Operation: operationNames[kmsg.ACLOperation(e.Operation)], Host: e.Host,
		ResourceType: resourceTypeNames[kmsg.ACLResourceType(e.ResourceType)], Resource: e.ResourceName, Prefixed: isPrefixed(e),
	}
	add := func(effect Effect, operations uint32) {
		if operations != 0 {
			findings = append(findings, Finding{Principal: e.Principal, Effect: effect, Operations: namesOf(operations), ACL: rule, SharedWith: in.sharedWith(e)})
		}
	}
	operations := in.operations(e)
	if e.PermissionType != int8(kmsg.ACLPermissionTypeAllow) {
		rule.Permission = "Deny"
		add(EffectDenied, operations)
		return findings
	}
	name, rightsOn := patternOf(e)
	if resource, named := in.nameFor(e); named {
		name, rightsOn = resource, metadata.ACLSet.On
	}
	var allowed uint32
	rules := in.rulesFor(e)
	for op := kmsg.ACLOperationRead; op <= opTwoPhaseCommit; op++ {
		if operations&bit(op) != 0 && rules.check(op, name, rightsOn) == Allowed {
			allowed |= bit(op)
		}
	}
	add(EffectAllowed, allowed)
	add(EffectOverridden, operations&^allowed)
	return findings
}

// rulesFor returns the rules that apply to every caller that both the Question and an ACL describe.
func (in inquiry) rulesFor(e *ACLEntry) Rules {
	hosts := hostsOf(e)
	if in.Host.IsValid() {
		hosts = netip.PrefixFrom(in.Host, in.Host.BitLen())
	}
	caller := Caller{Host: hosts.Addr()}
	caller.PrincipalType, caller.PrincipalName, _ = strings.Cut(cmp.Or(in.Principal, e.Principal), ":")
	kind := kmsg.ACLResourceType(e.ResourceType)
	rules := RulesFor(in.image, caller, kind).WithGroups(in.image, in.groups, caller.Host, kind)
	// The first address of a range can have narrower rules too. All ACLs of a set have the same hosts.
	return slices.DeleteFunc(rules, func(set metadata.ACLSet) bool {
		for other := range set.All() {
			return hostsOf(other).Bits() > hosts.Bits()
		}
		return true
	})
}

// hostsOf returns the range of an ACL whose host is usable, or the zero value for all hosts.
func hostsOf(e *ACLEntry) netip.Prefix {
	if hosts, err := netip.ParsePrefix(e.Host); err == nil {
		return hosts.Masked()
	}
	host, _ := netip.ParseAddr(e.Host)
	return netip.PrefixFrom(host.Unmap(), host.Unmap().BitLen())
}
