package controller

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/access"
)

type (
	quotaOp    = kmsg.AlterClientQuotasRequestEntryOp
	quotaEntry = kmsg.AlterClientQuotasRequestEntry
)

// quotasOf returns an alteration for an entity such as "user=alice client-id", in which a type without a name is the default.
func quotasOf(entity string, ops ...quotaOp) quotaEntry {
	entry := quotaEntry{Ops: ops}
	for text := range strings.FieldsSeq(entity) {
		part := kmsg.AlterClientQuotasRequestEntryEntity{Type: text}
		if kind, name, named := strings.Cut(text, "="); named {
			part.Type, part.Name = kind, &name
		}
		entry.Entity = append(entry.Entity, part)
	}
	return entry
}

func produceRate(value float64) quotaOp {
	return quotaOp{Key: access.ProducerByteRate, Value: value}
}
func consumeRate(value float64) quotaOp {
	return quotaOp{Key: access.ConsumerByteRate, Value: value}
}

var noProduceRate = quotaOp{Key: access.ProducerByteRate, Remove: true}

func (h *harness) alterQuotas(entries ...quotaEntry) (codes []int16) {
	h.t.Helper()
	for _, entry := range h.decide(&kmsg.AlterClientQuotasRequest{Entries: entries}).(*kmsg.AlterClientQuotasResponse).Entries {
		codes = append(codes, entry.ErrorCode)
	}
	return codes
}

func TestInvalidQuotaChangeAffectsOnlyItsEntity(t *testing.T) {
	for name, entries := range map[string][]quotaEntry{
		"empty entity":          {quotasOf("", produceRate(1))},
		"empty name":            {quotasOf("user=", produceRate(1))},
		"long name":             {quotasOf("client-id="+strings.Repeat("n", 513), produceRate(1))},
		"unknown type":          {quotasOf("group=a", produceRate(1))},
		"duplicate type":        {quotasOf("user=a user=b", produceRate(1))},
		"duplicate entity":      {quotasOf("user=a client-id", produceRate(1)), quotasOf("client-id user=a", consumeRate(1))},
		"duplicate key":         {quotasOf("user", produceRate(1), noProduceRate)},
		"ip":                    {quotasOf("ip", quotaOp{Key: "connection_creation_rate", Value: 1})},
		"ip and user":           {quotasOf("ip user", noProduceRate)},
		"key is not enforced":   {quotasOf("user", produceRate(1), quotaOp{Key: "connection_creation_rate", Value: 1})},
		"no requests":           {quotasOf("user", quotaOp{Key: access.RequestPercentage})},
		"infinite mutations":    {quotasOf("user", quotaOp{Key: access.ControllerMutationRate, Value: math.Inf(1)})},
		"zero":                  {quotasOf("user", produceRate(0))},
		"negative":              {quotasOf("user", produceRate(-1))},
		"fraction":              {quotasOf("user", produceRate(1.5))},
		"above 64-bit integers": {quotasOf("user", produceRate(1e19))},
		"infinite":              {quotasOf("user", produceRate(math.Inf(1)))},
		"not a number":          {quotasOf("user", produceRate(math.NaN()))},
	} {
		h := newHarness(t, testConfig())
		codes := h.alterQuotas(append(entries, quotasOf("user=bob", produceRate(1)))...)
		if !slices.Equal(codes, []int16{kerr.InvalidRequest.Code, 0}) || len(h.log) != 1 {
			t.Errorf("%s: codes %v with %d records, want INVALID_REQUEST and only bob's record", name, codes, len(h.log))
		}
	}
}

func TestQuotaChangeWithoutEffectWritesNothing(t *testing.T) {
	h := newHarness(t, testConfig())
	h.alterQuotas(quotasOf("user=a client-id=b", consumeRate(7)))
	codes := h.alterQuotas(quotasOf("client-id=b user=a", consumeRate(7), noProduceRate, quotaOp{Key: "request_percentage", Remove: true}))
	if codes[0] != 0 || len(h.log) > 0 {
		t.Errorf("code %d with records %v", codes[0], h.log)
	}
	if h.decide(&kmsg.AlterClientQuotasRequest{Entries: []quotaEntry{quotasOf("user", produceRate(1))}, ValidateOnly: true}); len(h.log) > 0 {
		t.Errorf("validation wrote %v", h.log)
	}
}

func TestQuotaEntitiesAreLimited(t *testing.T) {
	h := newHarness(t, testConfig())
	var all []quotaEntry
	for i := range access.MaxQuotaEntities {
		all = append(all, quotasOf(fmt.Sprint("user=", i), produceRate(1)))
	}
	h.alterQuotas(all...)
	codes := h.alterQuotas(quotasOf("user=a", produceRate(1)), quotasOf("user=0", consumeRate(1)), quotasOf("user=1", noProduceRate),
		quotasOf("user=b", produceRate(1), consumeRate(1)), quotasOf("user=c", produceRate(1)))
	if want := []int16{kerr.PolicyViolation.Code, 0, 0, 0, kerr.PolicyViolation.Code}; !slices.Equal(codes, want) {
		t.Errorf("add, extend, remove, add and add at the limit got %v, want %v", codes, want)
	}
}

func TestDescribeQuotasFilters(t *testing.T) {
	h := newHarness(t, testConfig())
	h.alterQuotas(quotasOf("user=a", produceRate(1)), quotasOf("user", produceRate(2)), quotasOf("client-id=a", produceRate(3)),
		quotasOf("user=a client-id", produceRate(4), consumeRate(40)))
	type filter = []kmsg.DescribeClientQuotasRequestComponent
	const user, client, byDefault, byType = access.UserEntity, access.ClientIDEntity, kmsg.QuotasMatchTypeDefault, kmsg.QuotasMatchTypeAny
	for name, tc := range map[string]struct {
		filter filter
		strict bool
		// want has the sum of each entry's values.
		want []float64
		code int16
	}{
		"all":              {want: []float64{1, 2, 3, 44}},
		"nothing, strict":  {strict: true},
		"name":             {filter: filter{{EntityType: user, Match: new("a")}}, want: []float64{1, 44}},
		"name, strict":     {filter: filter{{EntityType: user, Match: new("a")}}, strict: true, want: []float64{1}},
		"default":          {filter: filter{{EntityType: user, MatchType: byDefault}}, want: []float64{2}},
		"any, strict":      {filter: filter{{EntityType: user, MatchType: byType}}, strict: true, want: []float64{1, 2}},
		"2 components":     {filter: filter{{EntityType: user, MatchType: byType}, {EntityType: client, MatchType: byDefault}}, want: []float64{44}},
		"missing name":     {filter: filter{{EntityType: user}}, code: kerr.InvalidRequest.Code},
		"superfluous name": {filter: filter{{EntityType: user, MatchType: byType, Match: new("a")}}, code: kerr.InvalidRequest.Code},
		"unknown type":     {filter: filter{{EntityType: "group", MatchType: byType}}, code: kerr.UnsupportedVersion.Code},
	} {
		response := h.decide(&kmsg.DescribeClientQuotasRequest{Components: tc.filter, Strict: tc.strict}).(*kmsg.DescribeClientQuotasResponse)
		got := make([]float64, len(response.Entries))
		for i, entry := range response.Entries {
			for _, v := range entry.Values {
				got[i] += v.Value
			}
		}
		if slices.Sort(got); response.ErrorCode != tc.code || !slices.Equal(got, tc.want) {
			t.Errorf("%s: code %d and %v, want %d and %v", name, response.ErrorCode, got, tc.code, tc.want)
		}
	}
}
