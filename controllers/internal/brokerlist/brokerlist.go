// Package brokerlist compares and describes lists of broker IDs.
package brokerlist

import (
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Of is ident.Int32s with nil for an empty list, which is how a stored status reads back.
func Of(ids []ident.NodeID) []int32 {
	if len(ids) == 0 {
		return nil
	}
	return ident.Int32s(ids)
}

// Text joins the IDs for a message.
func Text[T ~int32](ids []T) string {
	if len(ids) == 0 {
		return "none"
	}
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = fmt.Sprint(int32(id))
	}
	return strings.Join(texts, ", ")
}

// Named is Text with a noun, for places where a bare id would read as a count.
func Named(ids []int32) string {
	if len(ids) == 1 {
		return "broker " + Text(ids)
	}
	return "brokers " + Text(ids)
}

// Without returns the members of a that are not in b, in the order of a.
func Without[T comparable](a, b []T) []T {
	var rest []T
	for _, id := range a {
		if !slices.Contains(b, id) {
			rest = append(rest, id)
		}
	}
	return rest
}
