package access

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestOnlyAnExactGrantAdmits(t *testing.T) {
	type record = metadata.AccessControlEntryRecord
	grant := LoginGrant{Principal: "User:CN=orders", Credential: "id-1"}
	for name, test := range map[string]struct {
		change          func(*record)
		this, principal bool
	}{
		"the grant":          {func(*record) {}, true, true},
		"another credential": {func(r *record) { r.ResourceName = "id-2" }, false, true},
		"all credentials":    {func(r *record) { r.ResourceName = "*" }, false, true},
		"another principal":  {func(r *record) { r.Principal = "User:CN=order" }, false, false},
		"all principals":     {func(r *record) { r.Principal = "User:*" }, false, false},
		"one host":           {func(r *record) { r.Host = "192.0.2.1" }, false, false},
		"denial":             {func(r *record) { r.PermissionType = int8(kmsg.ACLPermissionTypeDeny) }, false, false},
		"prefix":             {func(r *record) { r.PatternType = int8(kmsg.ACLResourcePatternTypePrefixed) }, false, false},
		"topic":              {func(r *record) { r.ResourceType = int8(kmsg.ACLResourceTypeTopic) }, false, false},
		"all operations":     {func(r *record) { r.Operation = int8(kmsg.ACLOperationAll) }, false, false},
	} {
		acl := grant.ACL()
		test.change(&acl)
		delta := metadata.NewDelta(metadata.Empty())
		if err := delta.Replay(&acl); err != nil {
			t.Fatal(err)
		}
		image := delta.Image(0, 0)
		if this, principal := grant.In(image), HasLoginGrant(image, grant.Principal); this != test.this || principal != test.principal {
			t.Errorf("%s: In is %t and HasAny is %t, want %t and %t", name, this, principal, test.this, test.principal)
		}
	}
}
