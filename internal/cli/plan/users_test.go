package plan

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestAUserIsComparedWithTheCommittedACLs(t *testing.T) {
	acl := func(permission kmsg.ACLPermissionType, topic, host string) access.ACLEntry {
		return access.ACLEntry{
			ResourceType: int8(kmsg.ACLResourceTypeTopic), ResourceName: topic, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
			Principal: tenantReaderOf("").Principal(), Host: host, Operation: int8(kmsg.ACLOperationRead), PermissionType: int8(permission),
		}
	}
	const allow, deny = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny
	limited, denied := []access.ACLEntry{acl(allow, "pay", "192.0.2.1")}, []access.ACLEntry{acl(deny, "pay", "*")}
	reader, omitted, empty, renamed := tenantReaderOf("pay"), tenantReaderOf(""), tenantReaderOf(""), tenantReaderOf("pay")
	omitted.Spec.ACLs, empty.Spec.ACLs, renamed.Name, renamed.Spec.Username = nil, []hwv1alpha1.ACLRule{}, "next", reader.Name
	for name, c := range map[string]struct {
		committed []access.ACLEntry
		change    outcome
		want      []string
	}{
		"an omitted host": {limited, outcome{before: reader, after: reader}, []string{"OmissionHeld: spec.acls[0].host was 192.0.2.1"}},
		"a withdrawn host": {access.HostNotes(nil, limited), outcome{after: reader}, []string{
			"OmissionHeld: spec.acls[0].host was 192.0.2.1", "AccessOpened: its ACLs allow Read on Topic pay from 192.0.2.1",
		}},
		"a rename":                   {limited, outcome{after: renamed}, []string{"OmissionHeld: once it replaces User shop.app, spec.acls[0].host", "AccessCut", "AccessCut"}},
		"a new User's held Deny":     {denied, outcome{after: omitted}, []string{"OmissionHeld: spec.acls was a list with a Deny"}},
		"an empty list after a hold": {denied, outcome{before: omitted, after: empty}, []string{"AccessOpened: its ACLs no longer deny Read on Topic pay"}},
		"a Deny from Kafka's tools": {
			[]access.ACLEntry{acl(allow, "pay", "*"), acl(deny, "copy", "*")}, outcome{before: reader, after: reader},
			[]string{"AccessOpened: its ACLs no longer deny Read on Topic copy"},
		},
	} {
		delta := metadata.NewDelta(metadata.Empty())
		for i, e := range c.committed {
			e.ID = ident.UUID{1, byte(i)}
			if err := delta.Replay(&e); err != nil {
				t.Fatal(err)
			}
		}
		image := delta.Image(1, 1)
		read := func(context.Context, *resolved.ReplicaSet) (*metadata.Image, error) { return image, nil }
		var report ChangeReport
		if _, err := checkUsers(t.Context(), storedAccess{set: &hwv1alpha1.ReplicaSet{}, users: []*hwv1alpha1.User{reader}}, read, []outcome{c.change}, &report); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, loss := range report.Losses {
			got = append(got, loss.Reason+": "+loss.Message)
		}
		if !slices.EqualFunc(got, c.want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWithoutMetadataAUserIsComparedWithItsStoredSpec(t *testing.T) {
	before := tenantReaderOf("pay")
	before.Spec.ACLs[0].Host = "192.0.2.1"
	read := func(context.Context, *resolved.ReplicaSet) (*metadata.Image, error) {
		return nil, session.ErrNoQuorumLeader
	}
	var report ChangeReport
	_, err := checkUsers(t.Context(), storedAccess{set: &hwv1alpha1.ReplicaSet{}}, read, []outcome{{before: before, after: tenantReaderOf("pay")}}, &report)
	if err != nil || len(report.Losses) != 1 || report.Losses[0].Reason != hwv1alpha1.ReasonOmissionHeld ||
		len(report.Plans) != 1 || len(report.Plans[0].Assumptions) != 1 {
		t.Errorf("got %+v and %v, want the held host and an assumption", report, err)
	}
}
