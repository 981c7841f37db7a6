package admission

import (
	"cmp"
	"slices"
	"time"
)

// StallTimeout is how long a connection may make no progress while others need what it holds.
const StallTimeout = time.Second

// PollTimeout is how long a fetch may be delayed while others need what it holds. It is the Java consumer's default
// fetch.max.wait.ms, so shortening a longer wait causes no more load than default consumers do.
const PollTimeout = 500 * time.Millisecond

// usage is one connection's hold on a resource.
type usage struct {
	account *Account
	bytes   int64
	stalled bool // for StallTimeout
	polling bool // for PollTimeout
}

// allowance is how much of a resource each connection may hold without risking eviction. All allowances together are
// an eighth of the capacity.
func allowance(capacity int64, connections int) int64 {
	return capacity / 8 / int64(max(connections, 1))
}

// remedy is what a Gate does about a connection that holds part of a pool for which requests are waiting.
type remedy int

const (
	tolerate remedy = iota
	completeDelayed
	evict
)

func (u usage) remedy(allowance int64) remedy {
	switch {
	case u.stalled && u.bytes > allowance:
		return evict
	case u.polling && u.bytes > 0:
		return completeDelayed
	}
	return tolerate
}

// displaced chooses the connections whose unsent responses are dropped, largest first, so that another can hold own
// bytes. A connection that is making progress yields only to a smaller holder, so that two large responses cannot keep
// evicting each other. If that does not free enough, none is displaced and the new response is not admitted.
func displaced(others []usage, own, capacity int64) (victims []usage, admitted bool) {
	excess, allowed := own-capacity, allowance(capacity, len(others)+1)
	for _, u := range others {
		excess += u.bytes
		if u.bytes > allowed && (u.stalled || u.polling || u.bytes > own) {
			victims = append(victims, u)
		}
	}
	slices.SortFunc(victims, func(a, b usage) int { return cmp.Compare(b.bytes, a.bytes) })
	n := 0
	for ; n < len(victims) && excess > 0; n++ {
		excess -= victims[n].bytes
	}
	if excess > 0 {
		return nil, false
	}
	return victims[:n], true
}
