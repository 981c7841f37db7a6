package partition

import (
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
)

// toInts is ident.Int32s with nil for an empty list, which is how a stored status reads back.
func toInts(ids []ident.NodeID) []int32 {
	if len(ids) == 0 {
		return nil
	}
	return ident.Int32s(ids)
}

// list is for messages.
func list[T ~int32](ids []T) string {
	if len(ids) == 0 {
		return "none"
	}
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = fmt.Sprint(int32(id))
	}
	return strings.Join(texts, ", ")
}

// replicaOf returns the replica on a node, nil when there is none.
func replicaOf(replicas []hwv1alpha1.ReplicaStatus, id int32) *hwv1alpha1.ReplicaStatus {
	for i := range replicas {
		if replicas[i].ID == id {
			return &replicas[i]
		}
	}
	return nil
}

// without returns the members of a that are not in b, in the order of a.
func without[T comparable](a, b []T) []T {
	var rest []T
	for _, id := range a {
		if !slices.Contains(b, id) {
			rest = append(rest, id)
		}
	}
	return rest
}

// brokerList is list with a noun, for places where a bare id would read as a count.
func brokerList(ids []int32) string {
	if len(ids) == 1 {
		return "broker " + list(ids)
	}
	return "brokers " + list(ids)
}
