package access

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

type component = kmsg.DescribeClientQuotasRequestComponent

// DescribeQuotas responds with the quotas of the entities that match all components of the request. With Strict, an entity must
// have no other parts.
func DescribeQuotas(image *metadata.Image, request *kmsg.DescribeClientQuotasRequest) *kmsg.DescribeClientQuotasResponse {
	response := request.ResponseKind().(*kmsg.DescribeClientQuotasResponse)
	if err := checkFilter(request.Components); err != nil {
		response.ErrorCode, response.ErrorMessage = kerr.InvalidRequest.Code, new(err.Error())
		if errors.Is(err, errUnknownType) {
			response.ErrorCode = kerr.UnsupportedVersion.Code // as in Kafka: a later version might know the type
		}
		return response
	}
	response.Entries = []kmsg.DescribeClientQuotasResponseEntry{} // null stands for an error
	var previous []metadata.QuotaEntity
	for entity, quota := range image.Quotas() {
		if !matches(request, entity) {
			continue
		}
		if previous == nil || !slices.EqualFunc(previous, entity, samePart) {
			var entry kmsg.DescribeClientQuotasResponseEntry
			for _, part := range entity {
				entry.Entity = append(entry.Entity, kmsg.DescribeClientQuotasResponseEntryEntity{Type: part.EntityType, Name: part.EntityName})
			}
			response.Entries, previous = append(response.Entries, entry), entity
		}
		entry := &response.Entries[len(response.Entries)-1]
		entry.Values = append(entry.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: quota.Key, Value: quota.Value})
	}
	return response
}

func checkFilter(components []component) error {
	var types typeSet
	for _, c := range components {
		if c.EntityType == "" {
			return errors.New("a filter component has no entity type")
		}
		if err := types.add(c.EntityType); err != nil {
			return err
		}
		switch exact := c.MatchType == kmsg.QuotasMatchTypeExact; {
		case !exact && c.MatchType != kmsg.QuotasMatchTypeDefault && c.MatchType != kmsg.QuotasMatchTypeAny:
			return fmt.Errorf("unknown match type %d; use 0 (exact), 1 (default) or 2 (any)", c.MatchType)
		case exact != (c.Match != nil):
			return fmt.Errorf("the filter for %s is invalid; an exact match needs a name, and other match types take none", c.EntityType)
		}
	}
	return types.checkCombination()
}

func matches(request *kmsg.DescribeClientQuotasRequest, entity []metadata.QuotaEntity) bool {
	for _, c := range request.Components {
		if !slices.ContainsFunc(entity, func(part metadata.QuotaEntity) bool {
			return part.EntityType == c.EntityType && (c.MatchType == kmsg.QuotasMatchTypeAny || sameName(part.EntityName, c.Match))
		}) {
			return false
		}
	}
	return !request.Strict || len(entity) == len(request.Components)
}

func samePart(a, b metadata.QuotaEntity) bool {
	return a.EntityType == b.EntityType && sameName(a.EntityName, b.EntityName)
}

func sameName(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }
