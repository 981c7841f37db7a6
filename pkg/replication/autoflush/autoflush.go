// Package autoflush decides which replicas fsync a record before they acknowledge it under flush: Auto. It is pure.
//
// The invariant is that one host's crash loses no record that was acknowledged with acks=all: such a record is flushed,
// or it is on 2 hosts. At least min ISR replicas have acknowledged it, so a host on which that many run could have every
// copy. For example, with min ISR 2 and the brokers 0 and 1 on one host, these two flush and broker 2 does not.
//
// They flush even while broker 2 is in sync. If they started only when it left the ISR, the leader could acknowledge
// records before the follower had learned of that, and the follower could be elected without them after the crash.
//
// Brokers on one host have the same boot id. Each puts a hash of it into its incarnation id, so the host is committed with
// its registration, before it can join an ISR. Earlier releases and Kafka store that id without interpreting it.
package autoflush

import (
	"crypto/sha256"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// An incarnation id consists of marker, a Host and 8 random bytes.
const marker = "hw1"

// Host identifies one boot of a kernel. The zero value is an unknown host, which may be any other.
type Host [5]byte

// Incarnation returns a random incarnation id with the host in it. bootID is empty if it is unknown.
func Incarnation(random ident.UUID, bootID string) ident.UUID {
	var host Host
	if bootID != "" {
		sum := sha256.Sum256([]byte(bootID))
		host = Host(sum[:])
	}
	copy(random[:], marker)
	copy(random[len(marker):], host[:])
	return random
}

// HostOf returns the host on which a broker last registered. It returns false for a broker that does not support flush: Auto,
// such as one of an earlier release.
func HostOf(image *metadata.Image, broker ident.NodeID) (Host, bool) {
	b, registered := image.Broker(broker)
	if !registered || string(b.Incarnation[:len(marker)]) != marker {
		return Host{}, false
	}
	return Host(b.Incarnation[len(marker):]), true
}

// Needed reports whether a broker must flush its replica of a partition. minISR is the configured value.
func Needed(image *metadata.Image, p *metadata.Partition, minISR int, broker ident.NodeID) bool {
	// A reassignment ends without warning, so the flush must not wait for it.
	target := len(p.Replicas) - len(p.Removing)
	minISR = min(p.EffectiveMinISR(minISR), target)
	switch {
	case target == 1:
		return true
	case minISR == 1 && slices.Equal(p.ISR, []ident.NodeID{broker}):
		return true // The leader applies this before the ISR that lets it acknowledge alone.
	}
	return onSameHost(image, p.Replicas, broker) >= max(minISR, 2)
}

// onSameHost counts the replicas that may run on a broker's host, including its own. It omits brokers that do not support
// flush: Auto. They would not flush, so a flush here would cost time without keeping the invariant.
func onSameHost(image *metadata.Image, replicas []ident.NodeID, broker ident.NodeID) (n int) {
	own, _ := HostOf(image, broker)
	for _, id := range replicas {
		if host, supported := HostOf(image, id); supported && (host == own || host == Host{} || own == Host{}) {
			n++
		}
	}
	return n
}
