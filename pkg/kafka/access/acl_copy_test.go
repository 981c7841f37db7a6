package access

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestCopyUnderAnotherNameEscapesADenial(t *testing.T) {
	// A rule is a permission, a user, a host, and a name or a prefix that ends with a dash.
	for rules, want := range map[string]string{
		"allow app * *":                                            "",
		"deny app * secret":                                        "User:app",
		"allow app * *, deny app * secret":                         "User:app",
		"allow * * *, deny app * secret":                           "User:app",
		"allow app * *, deny * * secret":                           "User:*",
		"allow app * *, deny * 192.0.2.1 secret":                   "User:*",
		"allow app * *, deny app * sec-":                           "",
		"allow app * *, deny app * secret, deny * * secret2":       "",
		"allow app * *, deny app * secret, deny bob * secret2":     "User:app",
		"deny bob * secret, deny app * secret":                     "User:app User:bob",
		"deny app 10.0.0.0/8 secret, deny app 10.0.0.0/24 secret2": "User:app",
		"deny app 10.0.0.0/24 secret, deny app 10.0.0.0/8 secret2": "",
	} {
		image := imagetest.With(metadata.Empty(), &metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: 1})
		for i, rule := range strings.Split(rules, ", ") {
			words := strings.Fields(rule)
			e := &ACLEntry{
				ID: ident.UUID{byte(i + 1)}, ResourceType: int8(kmsg.ACLResourceTypeTopic), Operation: int8(kmsg.ACLOperationRead),
				Principal: "User:" + words[1], Host: words[2], ResourceName: strings.TrimSuffix(words[3], "-"),
				PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
			}
			if words[0] == "deny" {
				e.PermissionType = int8(kmsg.ACLPermissionTypeDeny)
			}
			if e.ResourceName != words[3] {
				e.PatternType = int8(kmsg.ACLResourcePatternTypePrefixed)
			}
			image = imagetest.With(image, e)
		}
		if got := strings.Join(EscapeDenial(GuardedTopic{image, "secret"}, GuardedTopic{image, "secret2"}), " "); got != want {
			t.Errorf("%s: got %q, want %q", rules, got, want)
		}
	}
}
