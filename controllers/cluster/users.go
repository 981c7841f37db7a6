package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// Access has the admin calls for a User's ACLs, SCRAM credentials, quotas and groups. Like those of Admin, every request is
// bounded by AdminTimeout and safe to repeat, and a rejection by the controller is a RefusedError.
type Access interface {
	// CreateACLs adds ACLs in the given order, ignoring their IDs. One that exists already is not an error.
	CreateACLs(ctx context.Context, acls []metadata.AccessControlEntryRecord) error
	// DeleteACLs removes, in the given order, the ACLs that equal these in all but their IDs.
	DeleteACLs(ctx context.Context, acls []metadata.AccessControlEntryRecord) error
	// SetScramCredential adds or replaces a credential. Replacing one closes the connections that used it.
	SetScramCredential(ctx context.Context, credential kmsg.AlterUserSCRAMCredentialsRequestUpsertion) error
	// DeleteScramCredential removes a credential. One that does not exist is not an error.
	DeleteScramCredential(ctx context.Context, user string, mechanism int8) error
	// AlterUserQuotas sets and removes quotas of a user.
	AlterUserQuotas(ctx context.Context, user string, set map[string]float64, remove []string) error
	// AlterGroupConfig makes all of the changes to a group's configs, or none.
	AlterGroupConfig(ctx context.Context, group string, set map[string]string, remove []string) error
}

// maxACLsPerRequest keeps a request within one metadata batch, and bounds the time that the controller spends on it.
const maxACLsPerRequest = 200

func (a controllerAdmin) CreateACLs(ctx context.Context, acls []metadata.AccessControlEntryRecord) error {
	for chunk := range slices.Chunk(acls, maxACLsPerRequest) {
		request := kmsg.NewPtrCreateACLsRequest()
		for _, e := range chunk {
			request.Creations = append(request.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: kmsg.ACLResourceType(e.ResourceType), ResourceName: e.ResourceName,
				ResourcePatternType: kmsg.ACLResourcePatternType(e.PatternType), Principal: e.Principal, Host: e.Host,
				Operation: kmsg.ACLOperation(e.Operation), PermissionType: kmsg.ACLPermissionType(e.PermissionType),
			})
		}
		response, err := ask[*kmsg.CreateACLsResponse](ctx, a, request)
		if err != nil {
			return err
		}
		for _, result := range response.Results {
			if err := refusal(result.ErrorCode, result.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return nil
}

func (a controllerAdmin) DeleteACLs(ctx context.Context, acls []metadata.AccessControlEntryRecord) error {
	for chunk := range slices.Chunk(acls, maxACLsPerRequest) {
		request := kmsg.NewPtrDeleteACLsRequest()
		for _, e := range chunk {
			request.Filters = append(request.Filters, kmsg.DeleteACLsRequestFilter{
				ResourceType: kmsg.ACLResourceType(e.ResourceType), ResourceName: &e.ResourceName,
				ResourcePatternType: kmsg.ACLResourcePatternType(e.PatternType), Principal: &e.Principal, Host: &e.Host,
				Operation: kmsg.ACLOperation(e.Operation), PermissionType: kmsg.ACLPermissionType(e.PermissionType),
			})
		}
		response, err := ask[*kmsg.DeleteACLsResponse](ctx, a, request)
		if err != nil {
			return err
		}
		for _, result := range response.Results {
			if err := refusal(result.ErrorCode, result.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return nil
}

func (a controllerAdmin) SetScramCredential(ctx context.Context, credential kmsg.AlterUserSCRAMCredentialsRequestUpsertion) error {
	request := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	request.Upsertions = append(request.Upsertions, credential)
	return a.alterScram(ctx, request)
}

func (a controllerAdmin) DeleteScramCredential(ctx context.Context, user string, mechanism int8) error {
	request := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	request.Deletions = append(request.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: user, Mechanism: mechanism})
	if err := a.alterScram(ctx, request); !errors.Is(err, kerr.ResourceNotFound) {
		return err
	}
	return nil
}

func (a controllerAdmin) alterScram(ctx context.Context, request *kmsg.AlterUserSCRAMCredentialsRequest) error {
	response, err := ask[*kmsg.AlterUserSCRAMCredentialsResponse](ctx, a, request)
	if err != nil {
		return err
	}
	if len(response.Results) != 1 {
		return errors.New("AlterUserScramCredentials: the response has no result for the user")
	}
	return refusal(response.Results[0].ErrorCode, response.Results[0].ErrorMessage)
}

func (a controllerAdmin) AlterUserQuotas(ctx context.Context, user string, set map[string]float64, remove []string) error {
	entry := kmsg.AlterClientQuotasRequestEntry{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}}}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: set[key]})
	}
	for _, key := range remove {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: true})
	}
	request := kmsg.NewPtrAlterClientQuotasRequest()
	request.Entries = append(request.Entries, entry)
	response, err := ask[*kmsg.AlterClientQuotasResponse](ctx, a, request)
	if err != nil {
		return err
	}
	if len(response.Entries) != 1 {
		return errors.New("AlterClientQuotas: the response has no result for the user")
	}
	return refusal(response.Entries[0].ErrorCode, response.Entries[0].ErrorMessage)
}
