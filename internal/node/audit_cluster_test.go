package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// auditLines returns the lines of all nodes' audit trails that contain a text.
func (c *testCluster) auditLines(text string) (lines []string) {
	for _, n := range c.nodes {
		n.output.mu.Lock()
		for line := range strings.Lines(string(n.output.b)) {
			if strings.Contains(line, " msg=audit ") && strings.Contains(line, text) {
				lines = append(lines, line)
			}
		}
		n.output.mu.Unlock()
	}
	return lines
}

// expectAudited checks that the trails of all nodes together have exactly one line with a text.
func (c *testCluster) expectAudited(text string) {
	c.t.Helper()
	if lines := c.auditLines(text); len(lines) != 1 {
		c.t.Errorf("%d lines with %q in\n%s", len(lines), text, strings.Join(c.auditLines(""), ""))
	}
}

func TestAuditTrailNamesWhoFailedToLogInAndWhoDeleted(t *testing.T) {
	t.Parallel()
	n, ctx := newAuthenticatingNode(t), t.Context()
	n.createTopic("invoices", 1, 1, nil)
	n.produce(n.client(), "invoices", 0, 3)
	n.setPassword(kadm.ScramSha512, "mallory", "right-password")
	as := func(user, password string) []kgo.Opt {
		return append(n.withSASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()), kgo.ClientID("cleanup"))
	}
	n.eventually("a login", func() error { return n.login(as("mallory", "right-password")) })
	for _, user := range []string{"mallory", "misplaced-password"} {
		if n.login(as(user, "wrong-password")) == nil {
			t.Fatalf("%s was served", user)
		}
	}
	admin := kadm.NewClient(n.client(as("mallory", "right-password")...))
	var offsets kadm.Offsets
	offsets.AddOffset("invoices", 0, 2, -1)
	n.eventually("an offset reset", func() error { return admin.CommitAllOffsets(ctx, "billing", offsets) })
	_, recordsErr := admin.DeleteRecords(ctx, offsets)
	_, groupErr := admin.DeleteGroup(ctx, "billing")
	_, topicErr := admin.DeleteTopic(ctx, "invoices")
	if err := errors.Join(recordsErr, groupErr, topicErr); err != nil {
		t.Fatal(err)
	}

	const change = "event=change outcome=applied principal=User:mallory host=127.0.0.1 api="
	n.expectAudited(change + `OffsetCommit resourceType=GROUP resource=billing details="invoices-0=2" clientId=cleanup`)
	n.expectAudited(change + `DeleteRecords resourceType=TOPIC resource=invoices details="partition 0 before offset 2"`)
	n.expectAudited(change + "DeleteGroups resourceType=GROUP resource=billing")
	n.expectAudited(change + "DeleteTopics resourceType=TOPIC resource=invoices")
	n.eventually("the failed login", func() error {
		if len(n.auditLines("event=login outcome=rejected principal=User:mallory host=127.0.0.1 listener=SASL mechanism=SCRAM-SHA-512")) != 1 {
			return fmt.Errorf("the logins are %q", n.auditLines("event=login"))
		}
		return nil
	})
	if leaked := slices.Concat(n.auditLines("-password"), n.auditLines("api=Produce")); len(leaked) > 0 {
		t.Errorf("logged %q", leaked)
	}
	var reported []string
	for _, f := range n.facts(0).Facts {
		if d := f.Deletion; f.Kind == nodeapi.ClientDeleted {
			reported = append(reported, fmt.Sprint(d.Principal, " ", d.Host, " ", d.Of, " ", d.Name))
		}
	}
	const by = "User:mallory 127.0.0.1 "
	if !slices.Equal(reported, []string{by + "records invoices", by + "group billing", by + "topic invoices"}) {
		t.Errorf("reported %q", reported)
	}
}

func TestControllerAuditsForwardedRequestsAndBrokerExplainsAccess(t *testing.T) {
	t.Parallel()
	c := newAuthorizedCluster(t, AuthorizationEnforce)
	c.addACL(kmsg.ACLPermissionTypeAllow, "app-")
	c.addACL(kmsg.ACLPermissionTypeDeny, "secret-")
	c.createTopic("app-1", 1, 1, map[string]*string{"retention.ms": new("1000")})
	if c.mayCreate("other") {
		t.Fatal("allowed without an ACL")
	}
	c.expectAudited(`node=1000 event=change outcome=applied principal=Operator:operator host=127.0.0.1 api=CreateACLs resourceType=TOPIC resource=app- ` +
		`details="ALLOW ALL PREFIXED from * for User:ANONYMOUS"`)
	c.expectAudited(`outcome=applied principal=User:ANONYMOUS host=127.0.0.1 api=CreateTopics resourceType=TOPIC resource=app-1 ` +
		`details="partitions=1, replicationFactor=1, retention.ms=1000"`)
	c.expectAudited("resource=other")

	client := c.client()
	explain := func(ctx context.Context, q access.Question) (access.Explanation, error) {
		request, _ := access.ExplainQuery.Request(q)
		response, err := request.RequestWith(ctx, client)
		if err != nil {
			return access.Explanation{}, err
		}
		return access.ExplainQuery.Result(response)
	}
	c.eventually("the caller sees its Allow rule and its Deny rule", func() error {
		own, err := explain(t.Context(), access.Question{})
		if err != nil || own.Mode != access.Enforce || !own.Restricted || len(own.Findings) != 2 ||
			!slices.ContainsFunc(own.Findings, func(f access.Finding) bool { return f.ACL.Resource == "secret-" }) {
			return errors.Join(fmt.Errorf("got %+v", own), err)
		}
		return nil
	})
	for _, q := range []access.Question{{Principal: "User:other"}, {ResourceType: "Topic", Resource: "secret-1"}} {
		if got, err := explain(t.Context(), q); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("%+v: got %+v, %v", q, got, err)
		}
	}
}
