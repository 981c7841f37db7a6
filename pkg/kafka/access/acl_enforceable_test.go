package access

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyACLsThatCanMatchAreEnforceable(t *testing.T) {
	from := func(host string) ACLEntry {
		e := readTopic("User:a", literal, "t")
		e.Host = host
		return e
	}
	readCluster := func(permission int8) ACLEntry {
		e := readTopic("User:a", literal, ClusterName)
		e.ResourceType, e.PermissionType = int8(kmsg.ACLResourceTypeCluster), permission
		return e
	}
	for want, entries := range map[string][]ACLEntry{
		"": {
			from("*"), from("::1"), from("10.1.2.3/8"), from("0.0.0.0/0"), from("2001:db8::/32"), readCluster(allow),
			readTopic("User:*", literal, "*"), readTopic("User:a", prefixed, "."),
		},
		"an IP address or a CIDR range": {
			from(""), from("localhost"), from("10.0.0.*"), from("10.0.0.0/33"), from("10.0.0.1:9092"), from("fe80::%a/64"),
		},
		"use * for all hosts": {from("0.0.0.0"), from("::")},
		"IPv4-mapped":         {from("::ffff:10.0.0.0/104")},
		"User:NAME":           {readTopic("user:a", literal, "t"), readTopic("Group:*", literal, "t"), readTopic("User:", literal, "t")},
		"no topic name":       {readTopic("User:a", literal, "t-*"), readTopic("User:a", prefixed, "*"), readTopic("User:a", literal, "a,b")},
		"no request needs":    {readCluster(deny)},
	} {
		for _, e := range entries {
			if err := CheckEnforceable(&e, true); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%s from %q: got %v, want %q", ACLSummary(&e), e.Host, err, want)
			}
		}
	}
}

func TestUnenforcedNamesADenialFirst(t *testing.T) {
	ranged := readTopic("User:*", literal, "t")
	ranged.Host, ranged.PermissionType = "127.0.0.0/8", deny
	image := imageOf(readTopic("Role:a", literal, "t"), ranged, readTopic("User:a", literal, "t"))
	if got := Unenforced(image); !strings.HasPrefix(got, "1 Deny and 1 Allow") || !strings.Contains(got, "127.0.0.0/8") {
		t.Errorf("without ranges: %q", got)
	}
	if got := Unenforced(apply(image, enableRanges)); !strings.HasPrefix(got, "0 Deny and 1 Allow") {
		t.Errorf("with ranges: %q", got)
	}
}
