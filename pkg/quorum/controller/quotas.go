package controller

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// alterQuotas handles AlterClientQuotas (49, KIP-546). An entity gets all of its changes or none. Errors per entity:
// INVALID_REQUEST, and POLICY_VIOLATION at the limit of entities.
func (c *Controller) alterQuotas(now ident.Instant, request *kmsg.AlterClientQuotasRequest) Decision {
	changes := quotaChanges(request)
	if !c.active {
		return notController(quotaResponse(request, changes, refuse(kerr.NotController, "")))
	}
	c.enter(now)
	defer c.plan()
	t, count := c.begin(), c.appended.image.NumQuotaEntities()
	for _, change := range changes {
		if change.why != nil {
			continue
		}
		records, growth, err := change.records(c.appended.image)
		switch {
		case err != nil:
			change.why = refuse(kerr.InvalidRequest, err.Error())
		case growth > 0 && count >= access.MaxQuotaEntities:
			change.why = refuse(kerr.PolicyViolation, fmt.Sprintf("the cluster has reached its limit of %d entities with quotas; delete unused quotas or use defaults", access.MaxQuotaEntities))
		default:
			count += growth
			t.add(records...)
		}
	}
	if code, why := t.refused(); code != nil {
		return c.answer(quotaResponse(request, changes, refuse(code, why)))
	}
	if request.ValidateOnly {
		return c.answer(quotaResponse(request, changes, nil))
	}
	return t.commit(quotaResponse(request, changes, nil))
}

// quotaChange is the alteration of one entity.
type quotaChange struct {
	entity []metadata.QuotaEntity
	ops    []kmsg.AlterClientQuotasRequestEntryOp
	why    *refusal
}

// quotaChanges returns one change for each distinct entity of a request.
func quotaChanges(request *kmsg.AlterClientQuotasRequest) (changes []*quotaChange) {
	seen := map[string]*quotaChange{}
	for _, entry := range request.Entries {
		change := &quotaChange{ops: entry.Ops}
		var parts []string
		for _, part := range entry.Entity {
			change.entity = append(change.entity, metadata.QuotaEntity{EntityType: part.Type, EntityName: part.Name})
			text := strconv.Quote(part.Type)
			if part.Name != nil {
				text += "=" + strconv.Quote(*part.Name)
			}
			parts = append(parts, text)
		}
		slices.Sort(parts)
		key := strings.Join(parts, ",")
		if earlier := seen[key]; earlier != nil {
			earlier.why = refuse(kerr.InvalidRequest, "the request names the entity more than once")
			continue
		}
		seen[key], changes = change, append(changes, change)
	}
	return changes
}

// records returns the records that apply the change, and by how much they change the number of entities with quotas. Any key
// may be removed, because tools remove the quotas that their configuration omits.
func (q *quotaChange) records(image *metadata.Image) (records []metadata.Record, growth int, err error) {
	if err := access.CheckQuotaEntity(q.entity); err != nil {
		return nil, 0, err
	}
	current := image.QuotasOf(q.entity)
	remaining, seen := len(current), map[string]bool{}
	for _, op := range q.ops {
		if seen[op.Key] {
			return nil, 0, fmt.Errorf("the request changes the quota %.64q of the entity more than once", op.Key)
		}
		seen[op.Key] = true
		at := slices.IndexFunc(current, func(v metadata.QuotaValue) bool { return v.Key == op.Key })
		if op.Remove {
			if at >= 0 {
				records = append(records, &metadata.ClientQuotaRecord{Entity: q.entity, Key: op.Key, Remove: true})
				remaining--
			}
			continue
		}
		if err := access.CheckQuota(q.entity, op.Key, op.Value); err != nil {
			return nil, 0, err
		}
		if at < 0 {
			remaining++
		} else if current[at].Value == op.Value {
			continue
		}
		records = append(records, &metadata.ClientQuotaRecord{Entity: q.entity, Key: op.Key, Value: op.Value})
	}
	return records, min(remaining, 1) - min(len(current), 1), nil
}

// quotaResponse reports each entity's outcome or, if it is set, the error of the whole request.
func quotaResponse(request kmsg.Request, changes []*quotaChange, whole *refusal) kmsg.Response {
	response := request.ResponseKind().(*kmsg.AlterClientQuotasResponse)
	for _, change := range changes {
		var entry kmsg.AlterClientQuotasResponseEntry
		for _, part := range change.entity {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.EntityType, Name: part.EntityName})
		}
		cmp.Or(whole, change.why).put(&entry.ErrorCode, &entry.ErrorMessage)
		response.Entries = append(response.Entries, entry)
	}
	return response
}

// describeQuotas handles DescribeClientQuotas (48) on a voter. The response reflects every acknowledged change.
func (c *Controller) describeQuotas(request *kmsg.DescribeClientQuotasRequest) Decision {
	if !c.active {
		return notController(&kmsg.DescribeClientQuotasResponse{Version: request.Version, ErrorCode: kerr.NotController.Code})
	}
	return c.answer(access.DescribeQuotas(c.appended.image, request))
}

// mutate counts the partitions that a valid change of one topic creates or deletes, unless the client has exhausted its
// controller_mutation_rate (KIP-599). The client is charged only if the decision is committed.
func (t *tx) mutate(partitions int) *refusal {
	if t.c.meter != nil && !t.c.meter.Admit(t.mutated) {
		return refuse(kerr.ThrottlingQuotaExceeded, "The client has exceeded its "+access.ControllerMutationRate+
			" quota; retry after the throttle time.")
	}
	t.mutated += partitions
	return nil
}
