package findings

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// ownPort matches the local address of a connection in an error from package net.
var ownPort = regexp.MustCompile(`(\[[0-9a-fA-F:.%\w]+\]|[0-9.]+):[0-9]+->`)

// ErrorText returns an error's text without the local port, which differs at each attempt. Use it for every error in a
// message: a changing message would be written, and trigger the next attempt, for as long as the error lasts.
func ErrorText(err error) string { return ownPort.ReplaceAllString(err.Error(), "") }

// ListIDs formats node IDs in ascending order.
func ListIDs(ids []int32) string {
	var texts []string
	for _, id := range slices.Sorted(slices.Values(ids)) {
		texts = append(texts, fmt.Sprint(id))
	}
	return strings.Join(texts, ", ")
}
