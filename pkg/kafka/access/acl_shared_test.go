package access

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOwnerSeesTheReadersOfItsTopicAndReadersDoNotSeeEachOther(t *testing.T) {
	entries := []ACLEntry{readTopic("User:billing.app", literal, "billing.own"), readTopic("User:staff", literal, "shop.orders")}
	for _, tenant := range []string{"shop", "billing", "ads"} {
		principal := "User:" + tenant + ".app"
		entries = append(entries, readTopic(principal, literal, "shop.orders"), LoginGrant{principal, UserPrefix + "Password_app_uid_" + tenant}.ACL())
	}
	image, policy := imageOf(entries...), Policy{Mode: Enforce}
	policy.PrefixOf = func(principal string) string {
		if tenant, _, found := strings.Cut(strings.TrimPrefix(principal, "User:"), "."); found {
			return tenant + "."
		}
		return ""
	}
	for caller, want := range map[string][]string{
		"User:shop.app":    {"User:ads.app ads", "User:billing.app billing", "User:shop.app "},
		"User:billing.app": {"User:billing.app billing"},
	} {
		viewer := Viewer{Principal: caller, SeesPrincipal: func(p string) bool { return p == caller }, SeesResource: seesEveryResource}
		explanation, err := policy.Explain(image, Question{ResourceType: "Topic", Resource: "shop.orders"}, viewer)
		var got []string
		for _, f := range explanation.Findings {
			got = append(got, fmt.Sprint(f.Principal, " ", f.SharedWith))
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s sees %q, %v", caller, got, err)
		}
	}
}

func seesEveryResource(kmsg.ACLResourceType, string) bool { return true }
