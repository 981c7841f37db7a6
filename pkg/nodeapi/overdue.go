package nodeapi

import (
	"fmt"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// maxQuotedIDRunes keeps a message within the size of a condition, even if every character of the id must be escaped.
	maxQuotedIDRunes = 80
	sinceOffset      = " holds back the last stable offset since offset "
)

// OverdueMessage returns Overdue.Message. id is the transactional id, or empty.
func OverdueMessage(t *Transaction, id, cause string) string {
	producer := fmt.Sprint("producer ", t.ProducerID)
	if runes := len([]rune(id)); runes > maxQuotedIDRunes {
		producer += fmt.Sprintf(" (transactional id %.*q...)", maxQuotedIDRunes, id)
	} else if runes > 0 {
		producer += fmt.Sprintf(" (transactional id %q)", id)
	}
	return fmt.Sprintf("%s%s%d: %s", producer, sinceOffset, t.FirstOffset, cause)
}

// OverdueSince returns the first offset of the transaction that a message describes, or ident.UnknownOffset. The message is all
// that a restarted operator knows about it.
func OverdueSince(message string) ident.Offset {
	first := ident.UnknownOffset
	if i := strings.LastIndex(message, sinceOffset); i >= 0 { // The id, which could have the same text, comes earlier.
		_, _ = fmt.Sscanf(message[i+len(sinceOffset):], "%d:", &first)
	}
	return first
}
