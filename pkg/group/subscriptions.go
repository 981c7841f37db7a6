package group

import (
	"crypto/sha256"

	"github.com/twmb/franz-go/pkg/kbin"
)

// subscriptions holds each distinct list of topic names once, because the members of a group usually have the same one.
type subscriptions struct {
	lists map[[sha256.Size]byte]*subscription
	// names and bytes are the sums over the distinct lists.
	names int
	bytes int64
	// encodedBytes is the sum over all members, whose records and descriptions each repeat the list.
	encodedBytes int64
}

type subscription struct {
	key     [sha256.Size]byte
	topics  []string
	members int
}

func newSubscriptions() subscriptions {
	return subscriptions{lists: map[[sha256.Size]byte]*subscription{}}
}

func subscriptionKey(topics []string) [sha256.Size]byte {
	encoded := make([]byte, 0, encodedNameBytes(topics))
	for _, name := range topics {
		encoded = kbin.AppendCompactString(encoded, name)
	}
	return sha256.Sum256(encoded)
}

func subscriptionBytes(topics []string) int64 { return subscriptionOverhead + nameBytes(topics) }

// add counts a member with a sorted list of topics, and returns the list that it shares.
func (t *subscriptions) add(topics []string) *subscription {
	key := subscriptionKey(topics)
	list := t.lists[key]
	if list == nil {
		list = &subscription{key: key, topics: topics}
		t.lists[key] = list
		t.names += len(topics)
		t.bytes += subscriptionBytes(topics)
	}
	list.members++
	t.encodedBytes += encodedNameBytes(topics)
	return list
}

// remove undoes add. list may be nil.
func (t *subscriptions) remove(list *subscription) {
	if list == nil {
		return
	}
	t.encodedBytes -= encodedNameBytes(list.topics)
	list.members--
	if list.members == 0 {
		delete(t.lists, list.key)
		t.names -= len(list.topics)
		t.bytes -= subscriptionBytes(list.topics)
	}
}

// growth returns the change of bytes if a member subscribes to topics instead of previous, which may be nil.
func (t *subscriptions) growth(previous *subscription, topics []string) (bytes int64) {
	list := t.lists[subscriptionKey(topics)]
	if list == nil {
		bytes = subscriptionBytes(topics)
	}
	if previous != nil && previous != list && previous.members == 1 {
		bytes -= subscriptionBytes(previous.topics)
	}
	return bytes
}
