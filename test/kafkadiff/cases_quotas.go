package main

import (
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// Quotas are cluster-wide, and defaults apply to the other runs' clients.
var quotaScenarios = []scenario{
	{name: "quotas", keys: keys(kmsg.AlterClientQuotas, kmsg.DescribeClientQuotas), exclusive: true, play: quotas},
	{name: "invalid quotas", keys: keys(kmsg.AlterClientQuotas), play: invalidQuotas},
	{name: "invalid quota filters", keys: keys(kmsg.DescribeClientQuotas), play: invalidQuotaFilters},
}

type (
	quotaOp     = kmsg.AlterClientQuotasRequestEntryOp
	quotaEntry  = kmsg.AlterClientQuotasRequestEntry
	quotaFilter = kmsg.DescribeClientQuotasRequestComponent
)

// quotasOf returns an alteration. The parts of the entity are separated by commas, and have the form "type=name", or "type" for
// the default.
func quotasOf(entity string, ops ...quotaOp) quotaEntry {
	entry := quotaEntry{Ops: ops}
	for part := range strings.FieldsFuncSeq(entity, func(r rune) bool { return r == ',' }) {
		kind, name := splitConfig(part)
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: name})
	}
	return entry
}

func alterQuotas(entries ...quotaEntry) *kmsg.AlterClientQuotasRequest {
	return &kmsg.AlterClientQuotasRequest{Entries: entries}
}

func producerRate(value float64) quotaOp {
	return quotaOp{Key: access.ProducerByteRate, Value: value}
}

func consumerRate(value float64) quotaOp {
	return quotaOp{Key: access.ConsumerByteRate, Value: value}
}

func withoutQuota(key string) quotaOp { return quotaOp{Key: key, Remove: true} }

func quotas(s *session) {
	alter := func(label string, req *kmsg.AlterClientQuotasRequest) {
		s.check(label, req)
		s.settle()
		s.check("after "+label, &kmsg.DescribeClientQuotasRequest{})
	}
	var create, remove []quotaEntry
	for i, entity := range []string{
		"user=alice,client-id=app", "user=alice,client-id", "user=alice", "user,client-id=app", "user,client-id", "user", "client-id=app", "client-id",
		"user=<default>", "client-id=a b/ü%", "client-id=other,user=CN=bob",
	} {
		create = append(create, quotasOf(entity, producerRate(1e9+float64(i)), consumerRate(2e9)))
		remove = append(remove, quotasOf(entity, withoutQuota(access.ProducerByteRate), withoutQuota(access.ConsumerByteRate)))
	}
	alter("validate only", &kmsg.AlterClientQuotasRequest{Entries: create, ValidateOnly: true})
	alter("create", alterQuotas(create...))

	choices := func(kind, name string) map[string][]quotaFilter {
		return map[string][]quotaFilter{
			"none": nil, "exact": {{EntityType: kind, Match: &name}}, "unknown": {{EntityType: kind, Match: new("unknown")}},
			"default": {{EntityType: kind, MatchType: kmsg.QuotasMatchTypeDefault}}, "any": {{EntityType: kind, MatchType: kmsg.QuotasMatchTypeAny}},
		}
	}
	users, clients := choices(access.UserEntity, "alice"), choices(access.ClientIDEntity, "app")
	matches := []string{"none", "exact", "unknown", "default", "any"}
	for _, user := range matches {
		for _, client := range matches {
			for _, strict := range []bool{false, true} {
				s.check(fmt.Sprintf("user %s, client-id %s, strict %t", user, client, strict),
					&kmsg.DescribeClientQuotasRequest{Components: append(users[user], clients[client]...), Strict: strict})
			}
		}
	}

	alter("change and remove", alterQuotas(quotasOf("client-id=app,user=alice", producerRate(3e9), withoutQuota(access.ConsumerByteRate))))
	alter("same value", alterQuotas(quotasOf("user=alice", consumerRate(2e9))))
	alter("valid and invalid key", alterQuotas(quotasOf("user=alice", producerRate(4e9), quotaOp{Key: "unknown", Value: 1})))
	alter("valid and invalid entity", alterQuotas(quotasOf("user=alice", producerRate(5e9)), quotasOf("group=a", producerRate(1))))
	alter("remove", alterQuotas(remove...))
}

func invalidQuotas(s *session) {
	try := func(label string, entries ...quotaEntry) {
		s.check(label, &kmsg.AlterClientQuotasRequest{Entries: entries, ValidateOnly: true})
	}
	const user = "user=alice"
	try("no entities")
	try("no changes", quotasOf(user))
	try("empty entity", quotasOf("", producerRate(1)))
	try("empty name", quotasOf("user=", producerRate(1)))
	try("long name", quotasOf("user="+strings.Repeat("n", access.MaxEntityNameBytes+1), producerRate(1)))
	try("unknown entity type", quotasOf("group=a", producerRate(1)))
	try("duplicate entity", quotasOf(user, producerRate(1)), quotasOf(user, consumerRate(1)))
	try("duplicate key", quotasOf(user, producerRate(1), producerRate(2)))
	try("unknown key", quotasOf(user, quotaOp{Key: "unknown", Value: 1}))
	try("remove a missing quota", quotasOf(user, withoutQuota(access.ProducerByteRate), withoutQuota("request_percentage"), withoutQuota("unknown")))
	for _, value := range []float64{1, 0, -1, 0.5, 1.5, 1 + 1e-7, math.MaxInt64, 1e19, math.Inf(1), math.NaN()} {
		try(fmt.Sprint("value ", value), quotasOf(user, consumerRate(value)))
	}
	try("ip and user", quotasOf("ip=127.0.0.1,user=alice", producerRate(1)))
	try("byte rate of an ip", quotasOf("ip=127.0.0.1", producerRate(1)))
	try("remove from an ip", quotasOf("ip", withoutQuota("connection_creation_rate")))
	try("set connection_creation_rate", quotasOf("ip", quotaOp{Key: "connection_creation_rate", Value: 10}))
	try("set request_percentage", quotasOf(user, quotaOp{Key: "request_percentage", Value: 10}))
	try("set controller_mutation_rate", quotasOf(user, quotaOp{Key: "controller_mutation_rate", Value: 10}))
}

func invalidQuotaFilters(s *session) {
	try := func(label string, components ...quotaFilter) {
		s.check(label, &kmsg.DescribeClientQuotasRequest{Components: components})
	}
	anyOf := func(kind string) quotaFilter {
		return quotaFilter{EntityType: kind, MatchType: kmsg.QuotasMatchTypeAny}
	}
	try("ip", anyOf(access.IPEntity))
	try("ip and user", anyOf(access.IPEntity), anyOf(access.UserEntity))
	try("empty entity type", anyOf(""))
	try("unknown entity type", anyOf("group"))
	try("duplicate entity type", anyOf(access.UserEntity), anyOf(access.UserEntity))
	try("exact match without a name", quotaFilter{EntityType: access.UserEntity})
	try("default with a name", quotaFilter{EntityType: access.UserEntity, MatchType: kmsg.QuotasMatchTypeDefault, Match: new("alice")})
	try("any with a name", quotaFilter{EntityType: access.UserEntity, MatchType: kmsg.QuotasMatchTypeAny, Match: new("alice")})
	try("unknown match type", quotaFilter{EntityType: access.UserEntity, MatchType: 3})
}
