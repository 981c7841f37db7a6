package quota

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Kind selects one of a client's quotas.
type Kind uint8

// The kinds of quota.
const (
	Produce Kind = iota
	Fetch
	Request
	Mutation
	kinds
)

var keys = [kinds]string{
	Produce: access.ProducerByteRate, Fetch: access.ConsumerByteRate,
	Request: access.RequestPercentage, Mutation: access.ControllerMutationRate,
}

// String returns the quota's key in Kafka's API.
func (k Kind) String() string { return keys[k] }

// match is how an entity refers to the user or to the client ID.
type match uint8

const (
	absent match = iota
	named
	byDefault
)

type level struct{ user, client match }

// precedence is Kafka's order: the first level that has a quota of the kind applies.
var precedence = [...]level{
	{named, named}, {named, byDefault}, {named, absent},
	{byDefault, named}, {byDefault, byDefault}, {byDefault, absent},
	{absent, named}, {absent, byDefault},
}

// entity has a name only for a part that its level names.
type entity struct {
	level
	userName, clientID string
}

// rules holds the value of each entity that has a quota of one kind.
type rules map[entity]float64

// newRules skips quotas that are not enforced. Metadata that Kafka wrote may have them. A kind without quotas gets nil.
// It reads the image once, because every new User's quota causes a call.
func newRules(image *metadata.Image) (all [kinds]rules) {
	for parts, quota := range image.Quotas() {
		kind := slices.Index(keys[:], quota.Key)
		if e, ok := entityOf(parts); ok && kind >= 0 && quota.Value > 0 {
			if all[kind] == nil {
				all[kind] = rules{}
			}
			all[kind][e] = quota.Value
		}
	}
	return all
}

func entityOf(parts []metadata.QuotaEntity) (e entity, ok bool) {
	for _, part := range parts {
		how, name := byDefault, ""
		if part.EntityName != nil {
			how, name = named, *part.EntityName
		}
		switch part.EntityType {
		case access.UserEntity:
			e.user, e.userName = how, name
		case access.ClientIDEntity:
			e.client, e.clientID = how, name
		default:
			return entity{}, false
		}
	}
	return e, true
}

// Limit is the quota that applies to one client.
type Limit struct {
	kind           Kind
	level          level
	user, clientID string
	value          float64 // in the unit of the kind
}

func (r rules) lookup(kind Kind, user, clientID string) (Limit, bool) {
	for _, l := range precedence {
		if clientID == "" && l.client != absent {
			continue // As in Kafka, not even the default client ID matches an empty one.
		}
		e := entity{level: l}
		if l.user == named {
			e.userName = user
		}
		if l.client == named {
			e.clientID = clientID
		}
		if value, ok := r[e]; ok {
			return Limit{kind: kind, level: l, user: user, clientID: clientID, value: value}, true
		}
	}
	return Limit{}, false
}

// CapBytes reduces the size of a fetch to what an unused quota admits, since a larger response would always be throttled.
func (l Limit) CapBytes(n int) int {
	return int(min(float64(n), l.value*minSpan.Seconds()))
}
