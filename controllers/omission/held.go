package omission

import (
	"fmt"
	"strings"

	"github.com/highwater-io/highwater/controllers/loss"
)

// Held is an omitted setting that stays in force.
type Held struct {
	// Field is its path, such as spec.retention.time.
	Field string
	// Was is the value in force. It is empty if that is too long for a message.
	Was string
	// Confirm is the explicit value that releases the setting.
	Confirm string
	// Effect is what the release would do, as a clause.
	Effect string
}

func (h Held) String() string {
	state := "was omitted"
	if h.Was != "" {
		state = "was " + h.Was
	}
	return fmt.Sprintf("%s %s and stays in force; restore it, or write %s to confirm that %s", h.Field, state, h.Confirm, h.Effect)
}

// Message describes the settings for a condition. It is empty if there are none.
func Message(all []Held) string {
	texts := make([]string, len(all))
	for i, h := range all {
		texts[i] = h.String()
	}
	return strings.Join(texts, ". ")
}

func pathsOf(all []Held) (paths []string) {
	for _, h := range all {
		paths = append(paths, h.Field)
	}
	return paths
}

// firstHarm returns the message of the first loss that justifies a hold, or "". A removal may take access away.
func firstHarm(losses loss.List) string {
	for _, l := range losses {
		if l.Reason != loss.AccessCut {
			return l.Message
		}
	}
	return ""
}
