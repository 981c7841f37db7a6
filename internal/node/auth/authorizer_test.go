package auth

import (
	"log/slog"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/audit"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type authorizerFixture struct {
	*Authorizer
	log strings.Builder
}

// newAuthorizerFixture lets User:a read the topic "committed" by the node's metadata, and "decided" by the controller's.
func newAuthorizerFixture(t *testing.T, waive bool) *authorizerFixture {
	allowing := func(topic string) func() *metadata.Image {
		delta := metadata.NewDelta(metadata.Empty())
		if err := delta.Replay(&metadata.AccessControlEntryRecord{
			ResourceType: int8(wire.ResourceTopic), ResourceName: topic, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
			Principal: "User:a", Host: "*", Operation: int8(wire.OpRead), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
		}); err != nil {
			t.Fatal(err)
		}
		image := delta.Image(0, 0)
		return func() *metadata.Image { return image }
	}
	f := &authorizerFixture{}
	f.Authorizer = NewAuthorizer(AuthorizerOptions{
		Audit: waive, SuperUsers: []string{"User:CN=root:1"}, Committed: allowing("committed"), Decided: allowing("decided"),
		Trail: audit.New(slog.New(slog.NewTextHandler(&f.log, nil)), nil),
	})
	return f
}

func (f *authorizerFixture) lines() int { return strings.Count(f.log.String(), "\n") }

func reading(principal, topic string) wire.Access {
	kind, name, _ := strings.Cut(principal, ":")
	return wire.Access{
		Principal: wire.Principal{Type: kind, Name: name}, Listener: wire.External, Key: int16(kmsg.Fetch),
		Operation: wire.OpRead, Resource: wire.Resource{Type: wire.ResourceTopic, Name: topic},
	}
}

func TestPrincipalsOnEachListener(t *testing.T) {
	const forwarded = wire.Listener("forwarded")
	f := newAuthorizerFixture(t, false)
	for _, c := range []struct {
		principal string
		via       wire.Listener
		op        wire.Operation
		topic     string
		want      bool
	}{
		{"User:a", wire.External, wire.OpRead, "committed", true},
		{"User:a", wire.External, wire.OpRead, "decided", false},
		{"User:a", forwarded, wire.OpRead, "committed", false},
		{"User:a", forwarded, wire.OpRead, "decided", true},
		{"User:a", wire.Internal, wire.OpWrite, "committed", false},
		{"User:CN=root:1", wire.External, wire.OpDelete, "t", true},
		{"User:CN=root:1", forwarded, wire.OpDelete, "t", true},
		{"User:ANONYMOUS", wire.External, wire.OpRead, "t", false},
		{"User:ANONYMOUS", wire.Internal, wire.OpRead, "t", true},
		{"User:ANONYMOUS", forwarded, wire.OpRead, "t", false},
		{"Node:1", wire.Controller, wire.OpClusterAction, "t", true},
		{"Node:1", wire.External, wire.OpRead, "t", false},
		{"Operator:operator", forwarded, wire.OpDelete, "t", true},
		{"Viewer:viewer", wire.Internal, wire.OpClusterAction, "t", true},
		{"Viewer:viewer", wire.Internal, wire.OpRead, "t", false},
		{"Group:a", wire.Internal, wire.OpRead, "committed", false},
	} {
		attempt := reading(c.principal, c.topic)
		if attempt.Listener, attempt.Operation = c.via, c.op; c.via == forwarded {
			attempt.Listener, attempt.Forwarded = wire.Controller, true
		}
		if got := f.AuthorizeAccess(attempt); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestAuditDoesNotLetAViewerChangeAnything(t *testing.T) {
	f := newAuthorizerFixture(t, true)
	for op := wire.OpRead; op <= wire.OpIdempotentWrite; op++ {
		attempt := reading("Viewer:viewer", "t")
		attempt.Listener, attempt.Key, attempt.Operation = wire.Controller, int16(kmsg.DeleteTopics), op
		if got := f.AuthorizeAccess(attempt); got != (op == wire.OpDescribe || op == wire.OpDescribeConfigs) {
			t.Errorf("operation %d: got %t", op, got)
		}
	}
}

func TestOnlyRequiredChecksAreReportedAndShortcutsAreNeverWaived(t *testing.T) {
	for _, audit := range []bool{false, true} {
		for purpose, reports := range map[wire.Purpose]int{wire.Require: 1, wire.Filter: 0, wire.Shortcut: 0} {
			f, attempt := newAuthorizerFixture(t, audit), reading("User:a", "secret")
			attempt.Purpose = purpose
			allowed := f.AuthorizeAccess(attempt)
			var sample dto.Metric
			if err := f.denials.WithLabelValues(mode(audit), "TOPIC").Write(&sample); err != nil {
				t.Fatal(err)
			}
			counted := sample.GetCounter().GetValue()
			if allowed != (audit && purpose != wire.Shortcut) || f.lines() != reports || int(counted) != reports {
				t.Errorf("audit %t, purpose %d: allowed %t, counted %v, logged %q", audit, purpose, allowed, counted, &f.log)
			}
		}
	}
}

func TestAllowedCheckDoesNotAllocate(t *testing.T) {
	attempt := reading("User:a", "committed")
	req := wire.NewRequest(t.Context(), wire.Header{}, nil, attempt.Principal, newAuthorizerFixture(t, false), nil)
	if n := testing.AllocsPerRun(100, func() {
		if !req.Authorize(attempt.Operation, attempt.Resource) {
			t.Fatal("denied")
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
