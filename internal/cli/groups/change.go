package groups

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// Action is what a Change does to its group.
type Action string

// The actions.
const (
	ResetOffsets  Action = "ResetOffsets"
	DeleteOffsets Action = "DeleteOffsets"
	DeleteGroup   Action = "DeleteGroup"
)

// Change is the output of reset and delete.
type Change struct {
	Group  string `json:"group"`
	Action Action `json:"action"`
	// Offsets is sorted by topic and partition.
	Offsets []OffsetChange `json:"offsets"`
	// Undo is a shell command that restores the offsets. It is empty if none changes.
	Undo string `json:"undo,omitempty"`
	// Applied is false with --dry-run, and after a failure, when any part of the change may have taken effect.
	Applied bool     `json:"applied"`
	Notes   []string `json:"notes,omitempty"`

	// undoLimits has the log's end for each partition whose former offset is beyond it.
	undoLimits offsets
}

// OffsetChange is the change of one partition. An offset is nil if the group has none.
type OffsetChange struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      *int64 `json:"from"`
	To        *int64 `json:"to"`
}

func (c *Change) add(topic string, partition int32, from, to int64) {
	known := func(offset int64) *int64 {
		if offset == noOffset {
			return nil
		}
		return &offset
	}
	c.Offsets = append(c.Offsets, OffsetChange{topic, partition, known(from), known(to)})
}

func (c OffsetChange) effect() string {
	switch {
	case c.From == nil || c.To == nil || *c.From == *c.To:
		return ""
	case *c.To < *c.From:
		return fmt.Sprintf("replays %d", *c.From-*c.To)
	}
	return fmt.Sprintf("skips %d", *c.To-*c.From)
}

// limitUndo makes the undo command name the log's end instead of an offset beyond it, which reset would reject.
func (c *Change) limitUndo(ends offsets) {
	c.undoLimits = offsets{}
	var limited int
	for _, o := range c.Offsets {
		if end := ends.get(o.Topic, o.Partition); o.From != nil && end != noOffset && *o.From > end {
			c.undoLimits.set(o.Topic, o.Partition, end)
			limited++
		}
	}
	if limited > 0 {
		c.Notes = append(c.Notes, fmt.Sprintf("In %s, the current offset is beyond the end of the log, so undoing the change sets that end.",
			session.Count(limited, "partition")))
	}
}

// noteMetadata reports the loss of the metadata that consumers have committed with their offsets, as Kafka Streams does.
func (c *Change) noteMetadata(committed kadm.OffsetResponses) {
	var erased int
	for _, o := range c.Offsets {
		if committed[o.Topic][o.Partition].Metadata != "" {
			erased++
		}
	}
	if erased > 0 {
		c.Notes = append(c.Notes, fmt.Sprintf("The change erases the metadata that was committed with %s. Undoing it restores only the offsets.",
			session.Count(erased, "offset")))
	}
}

// offsetsPerArgument keeps an argument below Linux's limit of 128 KiB.
const offsetsPerArgument = 2000

// undoFlags returns the flags with which reset restores the offsets that change.
func (c *Change) undoFlags() (flags []string) {
	var topics []string
	entries := map[string][]string{}
	for _, o := range c.Offsets {
		if end, limited := c.undoLimits[o.Topic][o.Partition]; limited {
			o.From = &end
		}
		if optional(o.From) == optional(o.To) {
			continue
		}
		from := noOffsetText
		if o.From != nil {
			from = strconv.FormatInt(*o.From, 10)
		}
		topics, entries[o.Topic] = append(topics, o.Topic), append(entries[o.Topic], fmt.Sprintf("%d=%s", o.Partition, from))
	}
	for _, topic := range slices.Compact(topics) {
		for chunk := range slices.Chunk(entries[topic], offsetsPerArgument) {
			flags = append(flags, "--to-offset", topic+":"+strings.Join(chunk, ","))
		}
	}
	return flags
}

// summary describes the change, after a verb.
func (c *Change) summary() string {
	if c.Action == DeleteGroup {
		return fmt.Sprintf("group %q", c.Group)
	}
	return fmt.Sprintf("%s of group %q", session.Count(len(c.Offsets), "offset"), c.Group)
}

// verbs returns the imperative and the past tense.
func (a Action) verbs() (do, done string) {
	if a == ResetOffsets {
		return "Reset", "Reset"
	}
	return "Delete", "Deleted"
}

func (c *Change) render(w io.Writer) {
	if len(c.Offsets) == 0 {
		fmt.Fprintln(w, "The group has no offsets.")
	} else {
		table := session.NewTable(w, "TOPIC", "PARTITION", "CURRENT", "NEW", "EFFECT")
		for _, o := range c.Offsets {
			table.Row(o.Topic, o.Partition, optional(o.From), optional(o.To), o.effect())
		}
		table.Flush()
	}
	session.Section(w, "Notes", c.Notes)
	if c.Undo != "" {
		fmt.Fprintf(w, "\nTo undo this change, run:\n  %s\n", session.Text(c.Undo))
	}
}
