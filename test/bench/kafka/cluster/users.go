package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/nodes"
)

// acls let the application use the topics, groups and transactional ids with namePrefix, and the admin manage them.
func (s *security) acls() []kmsg.CreateACLsRequestCreation {
	allow := func(u user, operation kmsg.ACLOperation, resource kmsg.ACLResourceType) kmsg.CreateACLsRequestCreation {
		acl := kmsg.CreateACLsRequestCreation{
			ResourceType: resource, ResourceName: namePrefix, ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
			Principal: "User:" + u.name, Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
		}
		if resource == kmsg.ACLResourceTypeCluster {
			acl.ResourceName, acl.ResourcePatternType = "kafka-cluster", kmsg.ACLResourcePatternTypeLiteral
		}
		return acl
	}
	return []kmsg.CreateACLsRequestCreation{
		allow(s.application, kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic),
		allow(s.application, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic),
		allow(s.application, kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup),
		allow(s.application, kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTransactionalId),
		allow(s.admin, kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic),
		allow(s.admin, kmsg.ACLOperationAll, kmsg.ACLResourceTypeGroup),
		allow(s.admin, kmsg.ACLOperationAll, kmsg.ACLResourceTypeCluster),
	}
}

// createUsers stores the ACLs and then the credentials, and waits until each node has them. Logging in earlier would add
// the delay of a rejected login to a cold start.
func (s *security) createUsers(ctx context.Context) error {
	client, err := kgo.NewClient(append(Impatient(),
		kgo.SeedBrokers(s.peers...), kgo.DisableClientMetrics(), kgo.DialTLSConfig(s.operator.ClientConfig(s.ca)))...)
	if err != nil {
		return err
	}
	defer client.Close()
	await := func(what string, node *kgo.Broker, step func(context.Context, kmsg.Requestor) error) error {
		return nodes.Eventually(ctx, what, timeout, func(ctx context.Context) error { return step(ctx, node) })
	}
	seeds := client.SeedBrokers()
	if err := await("create the ACLs", seeds[0], s.createACLs); err != nil {
		return err
	}
	if err := await("create the credentials", seeds[0], s.createCredentials); err != nil {
		return err
	}
	for _, seed := range seeds {
		if err := await("describe the credentials", seed, s.checkCredentials); err != nil {
			return err
		}
	}
	return nil
}

func (s *security) createACLs(ctx context.Context, node kmsg.Requestor) error {
	response, err := (&kmsg.CreateACLsRequest{Creations: s.acls()}).RequestWith(ctx, node)
	if err != nil {
		return err
	}
	for _, result := range response.Results {
		err = errors.Join(err, responseError(result.ErrorCode, result.ErrorMessage))
	}
	return err
}

func (s *security) createCredentials(ctx context.Context, node kmsg.Requestor) error {
	request := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	request.Upsertions = append(request.Upsertions, s.application.credential, s.admin.credential)
	response, err := request.RequestWith(ctx, node)
	if err != nil {
		return err
	}
	for _, result := range response.Results {
		err = errors.Join(err, responseError(result.ErrorCode, result.ErrorMessage))
	}
	return err
}

func (s *security) checkCredentials(ctx context.Context, node kmsg.Requestor) error {
	request := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	request.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: s.application.name}, {Name: s.admin.name}}
	response, err := request.RequestWith(ctx, node)
	if err != nil {
		return err
	}
	err = responseError(response.ErrorCode, response.ErrorMessage)
	for _, result := range response.Results {
		err = errors.Join(err, responseError(result.ErrorCode, result.ErrorMessage))
	}
	return err
}

// verifyEnforcement fails unless each node denies the application a topic for which it has no ACL.
func (c *Cluster) verifyEnforcement(ctx context.Context) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	for _, seed := range client.SeedBrokers() {
		request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("forbidden")}}}
		response, err := request.RequestWith(ctx, seed)
		if err != nil {
			return fmt.Errorf("log in to %s: %w", c.System, err)
		}
		if code := response.Topics[0].ErrorCode; code != kerr.TopicAuthorizationFailed.Code {
			return fmt.Errorf("%s does not enforce ACLs: a topic without one has the error code %d", c.System, code)
		}
	}
	return nil
}
