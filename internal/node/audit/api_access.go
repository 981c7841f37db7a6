package audit

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// The APIs that change ACLs, credentials and quotas.
var (
	CreateACLs                = describedBy(createACLs)
	DeleteACLs                = describedBy(deleteACLs)
	AlterUserSCRAMCredentials = describedBy(alterCredentials)
	AlterClientQuotas         = describedBy(alterQuotas)
)

func addACL(c *changes, acl kmsg.CreateACLsRequestCreation, code int16) {
	c.add(resource{acl.ResourceType.String(), acl.ResourceName}, code).
		detail("%s %s %s from %s for %s", acl.PermissionType, acl.Operation, acl.ResourcePatternType, acl.Host, acl.Principal)
}

func createACLs(req *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse, c *changes) {
	for i, result := range resp.Results {
		addACL(c, req.Creations[i], result.ErrorCode)
	}
}

func deleteACLs(_ *kmsg.DeleteACLsRequest, resp *kmsg.DeleteACLsResponse, c *changes) {
	for _, result := range resp.Results {
		c.failed(cluster, result.ErrorCode)
		for _, acl := range result.MatchingACLs {
			addACL(c, kmsg.CreateACLsRequestCreation{
				ResourceType: acl.ResourceType, ResourceName: acl.ResourceName, ResourcePatternType: acl.ResourcePatternType,
				Principal: acl.Principal, Host: acl.Host, Operation: acl.Operation, PermissionType: acl.PermissionType,
			}, acl.ErrorCode)
		}
	}
}

var scramMechanisms = map[int8]string{access.SHA256: "SCRAM-SHA-256", access.SHA512: "SCRAM-SHA-512"}

func alterCredentials(req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse, c *changes) {
	for _, result := range resp.Results {
		c.add(resource{"USER", result.User}, result.ErrorCode)
	}
	for _, d := range req.Deletions {
		c.of(resource{"USER", d.Name}).detail("%s deleted", scramMechanisms[d.Mechanism])
	}
	for _, u := range req.Upsertions {
		c.of(resource{"USER", u.Name}).detail("%s %s", scramMechanisms[u.Mechanism], describeUpsertion(&u))
	}
}

func describeUpsertion(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) string {
	overlap, _ := access.OverlapOf(u) // The result has the error.
	if overlap == nil {
		return "set"
	}
	text := "previous password revoked"
	if len(overlap.StoredKey) > 0 {
		text = "previous password valid until " + time.UnixMilli(overlap.UntilMs).UTC().Format(time.RFC3339)
	}
	if len(u.SaltedPassword) > 0 {
		return "set, " + text
	}
	return text
}

// quotaEntity returns a resource such as "client-id=(default),user=billing".
func quotaEntity[E kmsg.AlterClientQuotasRequestEntryEntity | kmsg.AlterClientQuotasResponseEntryEntity](entity []E) resource {
	parts := make([]string, len(entity))
	for i, e := range entity {
		part := kmsg.AlterClientQuotasRequestEntryEntity(e)
		if parts[i] = part.Type + "=(default)"; part.Name != nil {
			parts[i] = part.Type + "=" + *part.Name
		}
	}
	slices.Sort(parts)
	return resource{"QUOTA", strings.Join(parts, ",")}
}

func alterQuotas(req *kmsg.AlterClientQuotasRequest, resp *kmsg.AlterClientQuotasResponse, c *changes) {
	if req.ValidateOnly {
		return
	}
	for _, entry := range resp.Entries {
		c.add(quotaEntity(entry.Entity), entry.ErrorCode)
	}
	for _, entry := range req.Entries {
		altered := c.of(quotaEntity(entry.Entity))
		for _, op := range entry.Ops {
			var value *string
			if !op.Remove {
				value = new(strconv.FormatFloat(op.Value, 'f', -1, 64))
			}
			altered.setting(op.Key, "=", value)
		}
	}
}
