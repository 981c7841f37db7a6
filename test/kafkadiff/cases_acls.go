package main

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var aclScenarios = []scenario{
	{name: "ACLs without an authorizer", keys: aclKeys, play: aclsDisabled},
	{name: "ACL filters", keys: aclKeys, secured: true, play: aclFilters},
	{name: "ACL validation", keys: aclKeys, secured: true, play: invalidACLs},
}

var aclKeys = keys(kmsg.CreateACLs, kmsg.DescribeACLs, kmsg.DeleteACLs)

type (
	binding   = kmsg.CreateACLsRequestCreation
	aclFilter = kmsg.DeleteACLsRequestFilter
)

func allow(principal string, op kmsg.ACLOperation, resourceType kmsg.ACLResourceType, name string) binding {
	return binding{
		ResourceType: resourceType, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: principal, Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
}

func aclsOf(principal string) aclFilter {
	return aclFilter{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Principal: &principal, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
}

func createACLs(bindings ...binding) *kmsg.CreateACLsRequest {
	return &kmsg.CreateACLsRequest{Creations: bindings}
}

func deleteACLs(filters ...aclFilter) *kmsg.DeleteACLsRequest {
	return &kmsg.DeleteACLsRequest{Filters: filters}
}

func describeACLs(f aclFilter) *kmsg.DescribeACLsRequest {
	return &kmsg.DescribeACLsRequest{
		ResourceType: f.ResourceType, ResourceName: f.ResourceName, ResourcePatternType: f.ResourcePatternType,
		Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.PermissionType,
	}
}

func aclsDisabled(s *session) {
	read := allow("User:a", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, s.name("t"))
	s.check("create", createACLs(read, read))
	s.check("describe", describeACLs(aclsOf("User:a")))
	s.check("delete", deleteACLs(aclsOf("User:a"), aclsOf("User:b")))
}

func aclFilters(s *session) {
	principals := []string{"User:" + s.name("alice"), "User:" + s.name("bob")}
	randomFilter := func() aclFilter {
		f := aclsOf(pick(s, principals...))
		f.ResourceType = pick(s, kmsg.ACLResourceTypeAny, onTopic, onTopic, onGroup, onCluster)
		f.ResourcePatternType = pick(s, kmsg.ACLResourcePatternTypeAny, kmsg.ACLResourcePatternTypeMatch, kmsg.ACLResourcePatternTypeMatch,
			kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed)
		f.ResourceName = pick(s, nil, new("*"), new(""), new(s.name("a")), new(s.name("a-1")))
		f.Host = pick(s, nil, nil, nil, new("*"), new("127.0.0.1"))
		f.Operation = pick(s, kmsg.ACLOperationAny, kmsg.ACLOperationAny, kmsg.ACLOperationAny, kmsg.ACLOperationAll, kmsg.ACLOperationDescribe)
		f.PermissionType = pick(s, kmsg.ACLPermissionTypeAny, kmsg.ACLPermissionTypeAny, kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny)
		return f
	}
	for range randomCases {
		s.check("random ACLs", createACLs(slices.Concat(s.randomBindings(principals...), s.randomBindings(principals...))...))
		s.settle()
		for range 5 {
			s.check("random filter", describeACLs(randomFilter()))
		}
		s.check("random filters", deleteACLs(randomFilter(), randomFilter()))
	}
	s.check("overlapping filters", deleteACLs(aclsOf(principals[0]), aclsOf(principals[0]), aclsOf(principals[1])))
}

func invalidACLs(s *session) {
	principal := "User:" + s.name("user")
	valid := allow(principal, kmsg.ACLOperationRead, onTopic, s.name("t"))
	try := func(label string, edit func(*binding)) {
		b := valid
		edit(&b)
		s.check(label, createACLs(b))
	}
	s.check("no ACLs", createACLs())
	s.check("no filters", deleteACLs())
	s.check("duplicate ACL", createACLs(valid, valid))
	s.check("valid and invalid", createACLs(valid, allow("nobody", kmsg.ACLOperationRead, onTopic, s.name("t"))))
	try("empty name", func(b *binding) { b.ResourceName = "" })
	try("another cluster", func(b *binding) { b.ResourceType = onCluster })
	try("inapplicable operation", func(b *binding) { b.Operation = kmsg.ACLOperationClusterAction })
	try("IPv4 range", func(b *binding) { b.Host = "127.0.0.0/8" }) // Neither server has ranges enabled.
	try("IPv6 range", func(b *binding) { b.Host = "2001:db8::/32" })
	for _, kind := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeTransactionalId, kmsg.ACLResourceTypeDelegationToken, kmsg.ACLResourceTypeUser} {
		try("resource type "+kind.String(), func(b *binding) { b.ResourceType = kind })
	}
	try("any resource type", func(b *binding) { b.ResourceType = kmsg.ACLResourceTypeAny })
	try("any pattern type", func(b *binding) { b.ResourcePatternType = kmsg.ACLResourcePatternTypeMatch })
	try("any operation", func(b *binding) { b.Operation = kmsg.ACLOperationAny })
	try("any permission", func(b *binding) { b.PermissionType = kmsg.ACLPermissionTypeAny })
	s.settle()
	s.check("after invalid ACLs", describeACLs(aclsOf(principal)))
	s.check("after invalid ACLs", deleteACLs(aclsOf(principal)))
	try("ACL code 0", func(b *binding) { b.Operation = 0 })
	s.check("ACL code 0", describeACLs(aclFilter{}))
	s.check("ACL code 0", deleteACLs(aclFilter{}))
	try("empty host", func(b *binding) { b.Host = "" })
	try("unmatchable host", func(b *binding) { b.Host = "localhost" })
	try("unmatchable principal", func(b *binding) { b.Principal = "Group:*" })
	s.must(deleteACLs(aclsOf("Group:*")))
	try("unmatchable topic", func(b *binding) { b.ResourceName += "*" })
	try("unmatchable denial", func(b *binding) {
		b.Operation, b.PermissionType = kmsg.ACLOperationClusterAction, kmsg.ACLPermissionTypeDeny
	})
	try("long ACL name", func(b *binding) { b.ResourceName = strings.Repeat("x", 1025) })
	s.must(deleteACLs(aclsOf(principal)))
}
