package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// authorizedCluster is voter 1000 and broker 0, whose clients are User:ANONYMOUS.
type authorizedCluster struct {
	*testCluster
	operator *wire.Dialer
}

func newAuthorizedCluster(t *testing.T, mode Authorization) authorizedCluster {
	c := emptyCluster(t)
	c.prepare(1, 1)
	certificates := c.secure(PeerTLSRequire)
	for _, n := range c.nodes {
		n.config.Security.Authorization = mode
	}
	c.startAll()
	c.waitReady(1000, 0)
	return authorizedCluster{c, certificates.Dialer(mtlstest.Operator)}
}

// decision repeats a request until its error code is not one that a client would retry, and returns that.
func decision[R kmsg.Response](c authorizedCluster, dialer *wire.Dialer, address string, req kmsg.Request, code func(R) int16) (result int16) {
	c.t.Helper()
	c.eventually("a decision on "+kmsg.NameForKey(req.Key()), func() error {
		conn, err := dialer.Dial(c.t.Context(), address)
		if err != nil {
			return err
		}
		defer conn.Close()
		resp, err := conn.Request(c.t.Context(), req)
		if err != nil {
			return err
		}
		if result = code(resp.(R)); result == kerr.NotController.Code {
			return kerr.NotController
		}
		return nil
	})
	return result
}

// addACL makes the operator allow or deny everything on the topics with a prefix.
func (c authorizedCluster) addACL(permission kmsg.ACLPermissionType, prefix string) {
	c.t.Helper()
	if err := c.addACLFor("*", permission, prefix); err != nil {
		c.t.Fatal(err)
	}
}

func (c authorizedCluster) addACLFor(host string, permission kmsg.ACLPermissionType, prefix string) error {
	c.t.Helper()
	req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: prefix, ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
		Principal: "User:ANONYMOUS", Host: host, Operation: kmsg.ACLOperationAll, PermissionType: permission,
	}}}
	code := func(r *kmsg.CreateACLsResponse) int16 { return r.Results[0].ErrorCode }
	return kerr.ErrorForCode(decision(c, c.operator, c.nodes[1000].config.ControllerListener, req, code))
}

// mayCreate is decided by the controller.
func (c authorizedCluster) mayCreate(topic string) bool {
	c.t.Helper()
	req := &kmsg.CreateTopicsRequest{ValidateOnly: true, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}}
	code := func(r *kmsg.CreateTopicsResponse) int16 { return r.Topics[0].ErrorCode }
	return decision(c, &wire.Dialer{}, c.nodes[0].config.ExternalListener, req, code) != kerr.TopicAuthorizationFailed.Code
}

// mayDescribe is decided by the broker.
func (c authorizedCluster) mayDescribe(topic string) bool {
	c.t.Helper()
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	code := func(r *kmsg.MetadataResponse) int16 { return r.Topics[0].ErrorCode }
	return decision(c, &wire.Dialer{}, c.nodes[0].config.ExternalListener, req, code) != kerr.TopicAuthorizationFailed.Code
}

func TestRestartedNodesNeverDecideByOutdatedACLs(t *testing.T) {
	t.Parallel()
	c := newAuthorizedCluster(t, AuthorizationEnforce)
	if c.mayCreate("app-1") || c.mayDescribe("app-1") {
		t.Fatal("allowed without an ACL")
	}
	c.addACL(kmsg.ACLPermissionTypeAllow, "app-")
	if !c.mayCreate("app-1") || c.mayCreate("other") {
		t.Fatal("the controller does not apply an ACL that it has acknowledged")
	}
	c.eventually("the broker applies the ACL", func() error {
		if !c.mayDescribe("app-1") {
			return kerr.TopicAuthorizationFailed
		}
		return nil
	})

	if err := c.stop(0); err != nil {
		t.Fatal(err)
	}
	c.addACL(kmsg.ACLPermissionTypeDeny, "app-1")
	c.start(0)
	if c.mayDescribe("app-1") || !c.mayDescribe("app-2") {
		t.Error("the broker's first decisions miss a change from while it was down")
	}

	if err := c.stop(1000); err != nil {
		t.Fatal(err)
	}
	c.start(1000)
	if !c.mayCreate("app-2") || c.mayCreate("app-1") {
		t.Error("the voter's first decisions miss ACLs")
	}
}

func TestADenialForARangeIsRejectedOrEnforced(t *testing.T) {
	t.Parallel()
	c := newAuthorizedCluster(t, AuthorizationEnforce)
	if err := c.addACLFor("127.0.0.0/8", kmsg.ACLPermissionTypeDeny, "app-1"); !errors.Is(err, kerr.UnsupportedVersion) {
		t.Fatalf("before ranges are enabled: %v", err)
	}
	enable := &kmsg.UpdateFeaturesRequest{TimeoutMillis: 30_000, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: metadata.FeatureACL, MaxVersionLevel: 1, UpgradeType: 1},
	}}
	code := func(r *kmsg.UpdateFeaturesResponse) int16 { return r.ErrorCode }
	if code := decision(c, c.operator, c.nodes[1000].config.ControllerListener, enable, code); code != 0 {
		t.Fatal(kerr.ErrorForCode(code))
	}
	for host, topic := range map[string]string{"127.0.0.0/8": "app-1", "192.0.2.0/24": "app-2"} {
		if err := c.addACLFor(host, kmsg.ACLPermissionTypeDeny, topic); err != nil {
			t.Fatal(err)
		}
	}
	c.addACL(kmsg.ACLPermissionTypeAllow, "app-")
	c.eventually("the denial for another range does not apply", func() error {
		if !c.mayDescribe("app-2") || !c.mayCreate("app-2") {
			return kerr.TopicAuthorizationFailed
		}
		return nil
	})
	if c.mayDescribe("app-1") || c.mayCreate("app-1") {
		t.Error("a client in the denied range is served")
	}
}

func TestAuditServesAndCountsWhatEnforceWouldReject(t *testing.T) {
	t.Parallel()
	c := newAuthorizedCluster(t, AuthorizationAudit)
	if !c.mayCreate("orders") || !c.mayDescribe("orders") {
		t.Fatal("rejected")
	}
	const series = `highwater_authorization_denials_total{mode="audit",resource_type="%s"} 0` + "\n"
	for id := range c.nodes {
		_, metrics := c.probe(id, "/metrics")
		if strings.Contains(metrics, fmt.Sprintf(series, "TOPIC")) || !strings.Contains(metrics, fmt.Sprintf(series, "CLUSTER")) {
			t.Errorf("node %d must count a denial for the topic and none for the cluster", id)
		}
	}
}
