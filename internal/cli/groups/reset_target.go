package groups

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

type mode int

const (
	toStart mode = iota
	toEnd
	toTime
	toOffset
	toListed
	byShift
)

// target is where a reset moves a group.
type target struct {
	mode mode
	// value is the time in milliseconds, the offset or the shift.
	value  int64
	listed offsets
}

// noOffsetText is noOffset in --to-offset.
const noOffsetText = "none"

func parseTo(text string, now time.Time) (target, error) {
	switch text {
	case "start", "earliest", "oldest":
		return target{mode: toStart}, nil
	case "end", "latest", "newest":
		return target{mode: toEnd}, nil
	}
	at, err := session.ParseTime(text, now)
	if err != nil {
		return target{}, fmt.Errorf("invalid --to=%q; use start, end, %s. For an offset, use --to-offset", text, session.TimeForms)
	}
	return target{mode: toTime, value: at.UnixMilli()}, nil
}

func parseToOffsets(values []string) (target, error) {
	if offset, err := strconv.ParseUint(values[0], 10, 63); err == nil && len(values) == 1 {
		return target{mode: toOffset, value: int64(offset)}, nil
	}
	listed := offsets{}
	for _, value := range values {
		topic, entries, _ := strings.Cut(value, ":")
		for entry := range strings.SplitSeq(entries, ",") {
			index, text, _ := strings.Cut(entry, "=")
			partition, indexErr := strconv.ParseUint(index, 10, 31)
			parsed, offsetErr := strconv.ParseUint(text, 10, 63)
			offset := int64(parsed)
			if text == noOffsetText {
				offset, offsetErr = noOffset, nil
			}
			if errors.Join(topicname.Check(topic), indexErr, offsetErr) != nil {
				return target{}, fmt.Errorf("invalid --to-offset=%.80q; use 1 offset such as 1200, or lists such as orders:0=1200,1=980", value)
			} else if _, repeated := listed[topic][int32(partition)]; repeated {
				return target{}, fmt.Errorf("--to-offset names %s/%d twice; keep 1 of them", topic, partition)
			}
			listed.set(topic, int32(partition), offset)
		}
	}
	return target{mode: toListed, listed: listed}, nil
}

func (t target) listedPartitions() selection {
	selected := selection{}
	for topic, partitions := range t.listed {
		selected[topic] = slices.Collect(maps.Keys(partitions))
	}
	return selected
}

// logs has the leaders' offsets that a target needs.
type logs struct{ starts, ends, atTime offsets }

// plan never chooses an offset outside the log, from which a consumer would jump to where its auto.offset.reset specifies.
func (t target) plan(group string, partitions kadm.TopicsSet, current offsets, l logs) (*Change, error) {
	change := &Change{Group: group, Action: ResetOffsets}
	var limited, unshifted int
	for _, topic := range partitions.Sorted() {
		for _, partition := range topic.Partitions {
			get := func(o offsets) int64 { return o.get(topic.Topic, partition) }
			from, start, end := get(current), get(l.starts), get(l.ends)
			to := t.value
			switch t.mode {
			case toStart:
				to = start
			case toEnd:
				to = end
			case toTime:
				if to = get(l.atTime); to == noOffset {
					to = end
				}
			case byShift:
				if from == noOffset {
					unshifted++
					continue
				}
				// Limiting the shift instead of the sum avoids an overflow.
				if to = from + min(max(t.value, start-from), end-from); to-from != t.value {
					limited++
				}
			case toListed:
				to = get(t.listed)
				fallthrough
			case toOffset:
				if to > end {
					return nil, fmt.Errorf("offset %d is beyond the end of %s/%d, which is %d; choose a lower one, or use --to end", to, topic.Topic, partition, end)
				} else if to != noOffset && to < start {
					to = start
					limited++
				}
			}
			change.add(topic.Topic, partition, from, to)
		}
	}
	if len(change.Offsets) == 0 {
		return nil, fmt.Errorf("group %q has no offsets to shift in these partitions; use --to or --to-offset", group)
	}
	if limited > 0 {
		change.Notes = append(change.Notes, fmt.Sprintf("In %s, the requested offset is outside the log, so the nearest one replaces it.", session.Count(limited, "partition")))
	}
	if unshifted > 0 {
		change.Notes = append(change.Notes, fmt.Sprintf("The group has no offset to shift in %s.", session.Count(unshifted, "partition")))
	}
	return change, nil
}
