package main

import "github.com/twmb/franz-go/pkg/kmsg"

var aclScenarios = []scenario{
	{name: "ACLs without an authorizer", keys: keys(kmsg.CreateACLs, kmsg.DescribeACLs, kmsg.DeleteACLs), play: aclsDisabled},
}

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
