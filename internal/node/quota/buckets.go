package quota

import (
	"hash/maphash"
	"maps"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A default quota gives each client ID or user a bucket of its own only while the broker has fewer buckets than this. Clients
// choose their IDs freely, so the lower limit keeps them from taking the room of users.
const (
	maxBucketsForClientIDs = 20_000
	maxBucketsForUsers     = 40_000
)

// bucketKey identifies the clients that share a quota. It has hashes of the names, because a client ID can take 32 KiB.
type bucketKey struct {
	user, client uint64 // 0 if the bucket is shared by all
	kind         Kind
	overflow     bool
}

// bucket is the usage of the clients that share a quota. Mutation uses the tokens, and the other kinds the window.
type bucket struct {
	window
	tokens tokens
	// repaid is when the throttle time of the last Borrow ends, which can outlast the window.
	repaid ident.Instant
}

// buckets holds those that are in use. A bucket is removed only once its usage has expired, so no client can reset one.
type buckets struct {
	seed      maphash.Seed
	all       map[bucketKey]*bucket
	nextSweep ident.Instant
}

func newBuckets() buckets {
	return buckets{seed: maphash.MakeSeed(), all: map[bucketKey]*bucket{}}
}

// find returns the bucket of a limit. As in Kafka, clients share it if they agree in each part that the quota's entity has.
//
// Without room for a new bucket, overflow is set and the client shares one: first with the other client IDs of its user, and
// then with all users. Entities without a default always have room, since the controller limits their number.
func (b *buckets) find(now ident.Instant, l Limit) (found *bucket, overflow bool) {
	b.sweep(now)
	key := bucketKey{kind: l.kind}
	if l.level.user != absent {
		key.user = maphash.String(b.seed, l.user)
	}
	if l.level.client != absent {
		key.client = maphash.String(b.seed, l.clientID)
	}
	lacksRoom := func(limit int) bool { return len(b.all) >= limit && b.all[key] == nil }
	if l.level.client == byDefault && lacksRoom(maxBucketsForClientIDs) {
		key = bucketKey{kind: l.kind, user: maphash.String(b.seed, l.user), overflow: true}
	}
	if (l.level.user == byDefault || key.overflow) && lacksRoom(maxBucketsForUsers) {
		key = bucketKey{kind: l.kind, overflow: true}
	}
	if found = b.all[key]; found == nil {
		found = &bucket{}
		b.all[key] = found
	}
	return found, key.overflow
}

// sweep removes expired buckets, at most once in the span of a window.
func (b *buckets) sweep(now ident.Instant) {
	if now >= b.nextSweep {
		b.nextSweep = now.Add(minSpan)
		maps.DeleteFunc(b.all, func(_ bucketKey, u *bucket) bool {
			return u.used(now) == 0 && u.tokens.spentAt(now) == 0 && u.repaid <= now
		})
	}
}
