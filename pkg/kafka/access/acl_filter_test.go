package access

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDescribeFilters(t *testing.T) {
	image := imageOf(readTopic("User:a", literal, "orders"), readTopic("User:*", literal, "orders"), readTopic("User:a", prefixed, "ord"),
		readTopic("User:a", prefixed, "orders"), readTopic("User:a", literal, "*"), readTopic("User:a", literal, "ord"))
	for _, c := range []struct {
		pattern         kmsg.ACLResourcePatternType
		name, principal *string
		want            string
	}{
		{kmsg.ACLResourcePatternTypeAny, new("orders"), nil, "LITERAL orders 2, PREFIXED orders 1"},
		{kmsg.ACLResourcePatternTypeLiteral, new("orders"), new("User:a"), "LITERAL orders 1"},
		{kmsg.ACLResourcePatternTypePrefixed, nil, nil, "PREFIXED ord 1, PREFIXED orders 1"},
		{kmsg.ACLResourcePatternTypeMatch, new("orders"), nil, "LITERAL * 1, PREFIXED ord 1, LITERAL orders 2, PREFIXED orders 1"},
		{kmsg.ACLResourcePatternTypeMatch, nil, new("User:*"), "LITERAL orders 1"},
		{kmsg.ACLResourcePatternTypeAny, new(""), nil, ""},
	} {
		var got []string
		for _, r := range DescribeACLs(image, &kmsg.DescribeACLsRequest{
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: c.pattern, ResourceName: c.name, Principal: c.principal,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}).Resources {
			got = append(got, fmt.Sprintf("%s %s %d", r.ResourcePatternType, r.ResourceName, len(r.ACLs)))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
	if code := DescribeACLs(image, &kmsg.DescribeACLsRequest{}).ErrorCode; code != kerr.InvalidRequest.Code {
		t.Errorf("a filter of unknown codes got error %d", code)
	}
}

func TestValidateNamesTheFault(t *testing.T) {
	valid := readTopic("User:a", literal, "orders")
	if err := ValidateACL(&valid); err != nil {
		t.Fatal(err)
	}
	for want, edit := range map[string]func(*ACLEntry){
		"resource type 1":        func(e *ACLEntry) { e.ResourceType = 1 },
		"pattern type 2":         func(e *ACLEntry) { e.PatternType = 2 },
		"operation -1":           func(e *ACLEntry) { e.Operation = -1 },
		"permission type 1":      func(e *ACLEntry) { e.PermissionType = 1 },
		"must be kafka-cluster":  func(e *ACLEntry) { e.ResourceType = int8(kmsg.ACLResourceTypeCluster) },
		"name is empty":          func(e *ACLEntry) { e.ResourceName = "" },
		"name has 1025 bytes":    func(e *ACLEntry) { e.ResourceName = strings.Repeat("x", 1025) },
		"principal has 1025":     func(e *ACLEntry) { e.Principal = strings.Repeat(":", 1025) },
		"host has 256":           func(e *ACLEntry) { e.Host = strings.Repeat("x", 256) },
		"use the form User:NAME": func(e *ACLEntry) { e.Principal = "a" },
	} {
		e := valid
		edit(&e)
		if err := ValidateACL(&e); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
