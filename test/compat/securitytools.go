package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// runSecurityTools manages credentials, ACLs and quotas with Kafka's tools, as an administrator who is not a super user.
func runSecurityTools(t *trial) {
	t.version = t.kafkaVersion()
	var (
		acls    = "kafka-acls @ --command-config " + t.loginProperties() + " "
		configs = "kafka-configs @ --command-config " + t.loginProperties() + " "
		alice   = configs + "--entity-type users --entity-name alice "
	)
	step := func(name string, actions ...func() error) { t.step(name, func() error { return inOrder(actions...) }) }
	// aliceGets waits until producing has the given outcome.
	aliceGets := func(password string, want error) func() error {
		return func() error {
			return t.await(fmt.Sprint("alice's producer to get ", want), func(ctx context.Context) error {
				if err := t.produceAs(ctx, "alice", password, "orders"); !errors.Is(err, want) {
					return fmt.Errorf("it got %v", err) //nolint:errorlint // err may be nil
				}
				return nil
			})
		}
	}

	step("kafka-configs adds and describes SCRAM credentials",
		func() error {
			return errors.Join(t.addUser("admin"), t.allow("admin", kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationAll),
				t.createTopic("orders"), t.logIn(login{scram512, "admin", t.security.password}))
		},
		t.tool(alice+"--alter --add-config SCRAM-SHA-512=[password=first]", "Completed updating"),
		t.tool(alice+"--alter --add-config SCRAM-SHA-256=[iterations=8192,password=first]", "Completed updating"),
		t.query(configs+"--entity-type users --describe", `'alice' are [^\n]*SCRAM-SHA-256=iterations=8192`),
		aliceGets("first", kerr.TopicAuthorizationFailed))
	step("kafka-acls --add --producer, --consumer, --list",
		t.tool(acls+"--add --allow-principal User:alice --producer --topic ord --resource-pattern-type prefixed", "Adding ACLs"),
		t.tool(acls+"--add --allow-principal User:alice --consumer --topic orders --group billing", "Adding ACLs"),
		t.query(acls+"--list --topic orders --resource-pattern-type match", `name=ord, patternType=PREFIXED.*operation=WRITE`),
		t.query(acls+"--list --principal User:alice", `resourceType=GROUP, name=billing`),
		aliceGets("first", nil))
	step("kafka-acls --deny-principal, --remove",
		t.tool(acls+"--add --deny-principal User:alice --operation Write --topic orders", "permissionType=DENY"),
		aliceGets("first", kerr.TopicAuthorizationFailed),
		t.tool(acls+"--remove --force --topic orders", ""),
		aliceGets("first", nil),
		t.query(acls+"--list --topic orders", `^\s*$`))
	step("kafka-configs replaces and deletes SCRAM credentials",
		t.tool(alice+"--alter --add-config SCRAM-SHA-512=[password=second]", "Completed updating"),
		aliceGets("first", kerr.SaslAuthenticationFailed), aliceGets("second", nil),
		t.tool(alice+"--alter --delete-config SCRAM-SHA-512", "Completed updating"),
		aliceGets("second", kerr.SaslAuthenticationFailed))
	for _, c := range []struct{ name, entity, described string }{
		{"a user", "--entity-type users --entity-name CN=app", "user-principal 'CN=app'"},
		{"a client ID", "--entity-type clients --entity-name batch", "client-id 'batch'"},
		{"the default user", "--entity-type users --entity-default", "the default user-principal"},
		{"a user's default client ID", "--entity-type users --entity-name bob --entity-type clients --entity-default", "user-principal 'bob', the default client-id"},
	} {
		command := configs + c.entity
		step("kafka-configs for the quotas of "+c.name,
			t.tool(command+" --alter --add-config producer_byte_rate=1048576,consumer_byte_rate=2097152", "Completed updating"),
			t.query(command+" --describe", c.described+" are [^\n]*producer_byte_rate=1048576"),
			t.tool(command+" --alter --delete-config producer_byte_rate", "Completed updating"),
			t.query(command+" --describe", c.described+` are consumer_byte_rate=2097152(\.0)?\n`))
	}
	step("kafka-acls and kafka-configs report a missing permission",
		func() error {
			return errors.Join(t.addUser("bob"), t.settle(), t.logIn(login{scram512, "bob", t.security.password}))
		},
		t.rejected(acls+"--add --allow-principal User:bob --operation All --cluster", "ClusterAuthorizationException"),
		t.rejected(alice+"--alter --add-config SCRAM-SHA-512=[password=third]", "ClusterAuthorizationException"),
		t.rejected(alice+"--alter --add-config producer_byte_rate=1", "ClusterAuthorizationException"))
}

// rejected is tool for a command that must report an error.
func (t *trial) rejected(line, want string) func() error {
	return func() error { return t.awaitComplaint(t.toolCommand(line), want) }
}
