package loss

import (
	"fmt"
	"time"
)

// The reasons of a loss.
const (
	RecordsDeleted    = "RecordsDeleted"
	RecordsLeftBehind = "RecordsLeftBehind"
	DurabilityLowered = "DurabilityLowered"
	AccessOpened      = "AccessOpened"
	AccessCut         = "AccessCut"
)

// Loss is one harmful effect of a change.
type Loss struct {
	Reason string
	// Message is a clause, such as "the cluster is no longer backed up".
	Message string
	// Config is the topic config that governs the effect, if one does.
	Config string
}

// List collects losses.
type List []Loss

// If returns a list with one loss, or an empty one.
func If(applies bool, reason, format string, args ...any) (l List) {
	l.add(applies, reason, format, args...)
	return l
}

func (l *List) add(applies bool, reason, format string, args ...any) {
	l.addConfig(applies, reason, "", format, args...)
}

func (l *List) addConfig(applies bool, reason, config, format string, args ...any) {
	if applies {
		*l = append(*l, Loss{Reason: reason, Config: config, Message: fmt.Sprintf(format, args...)})
	}
}

// Period writes milliseconds in the largest unit that divides them.
func Period(ms int64) string {
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}} {
		if n := unit.length.Milliseconds(); ms > 0 && ms%n == 0 {
			return fmt.Sprint(ms/n, unit.name)
		}
	}
	return fmt.Sprint(ms, "ms")
}
