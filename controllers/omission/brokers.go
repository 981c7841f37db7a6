package omission

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/controllers/resolved"
)

// holdRemovedBrokers returns spec.removedBrokers with the omitted IDs that stay in force, or nil if none does. brokers has
// the IDs in force, in ascending order.
//
// An ID that returns displaces the highest one, so it is held if a broker has that one. For example, broker 3 has replaced
// broker 1, and the manifest from before that is applied. With 3 replicas it would remove broker 3, so 1 is held. With 4 it
// only adds broker 1.
//
// The swap can lose data. It discards broker 3's replicas of deleted topics, and no check keeps it from leaving a single
// rack. A recreated ReplicaSet would start the outdated volume of broker 1 in place of the current one of broker 3.
func holdRemovedBrokers(brokers []int32, is *spec) (removed []int32, _ Held) {
	if len(brokers) == 0 {
		return nil, Held{}
	}
	var omitted []int32
	for id := range slices.Max(brokers) {
		if !slices.Contains(brokers, id) && !slices.Contains(is.DeclaredRemovedBrokers(), id) {
			omitted = append(omitted, id)
		}
	}
	for ; len(omitted) > 0; omitted = omitted[1:] {
		with := spec{Replicas: is.Replicas, RemovedBrokers: new(union(is.DeclaredRemovedBrokers(), omitted))}
		if highest := slices.Max(brokerIDs(with)); omitted[0] < highest && slices.Contains(brokers, highest) {
			return *with.RemovedBrokers, describeRemoved(brokers, *with.RemovedBrokers, is)
		}
	}
	return nil, Held{}
}

// describeRemoved asks to confirm the release by naming the brokers that it would remove.
func describeRemoved(brokers, inForce []int32, is *spec) Held {
	wanted := brokerIDs(*is)
	displaced := slices.DeleteFunc(slices.Clone(brokers), func(id int32) bool {
		return slices.Contains(wanted, id) || slices.Contains(is.DeclaredRemovedBrokers(), id)
	})
	return Held{
		Field: "spec.removedBrokers", Was: listText(inForce), Confirm: listText(union(is.DeclaredRemovedBrokers(), displaced)),
		Effect: fmt.Sprintf("the operator removes the brokers %s instead", listText(displaced)),
	}
}

func brokerIDs(s spec) []int32 { return (&resolved.ReplicaSet{Spec: s}).BrokerIDs() }

func union(a, b []int32) []int32 { return slices.Sorted(slices.Values(slices.Concat(a, b))) }

func listText(ids []int32) string {
	text, _ := json.Marshal(ids) // Numbers always encode.
	return string(text)
}
