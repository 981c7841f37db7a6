package oracle

import (
	"regexp"
	"strconv"
)

// Range is a range of offsets that includes both ends.
type Range struct{ First, Last int64 }

// Find returns the first range that contains an offset.
func Find(ranges []Range, offset int64) (Range, bool) {
	for _, r := range ranges {
		if r.First <= offset && offset <= r.Last {
			return r, true
		}
	}
	return Range{}, false
}

var partitionOrRange = regexp.MustCompile(`\b([a-z]+\d*-\d+)\b|\boffsets (\d{1,18})(?: to |-)(\d{1,18})\b`)

// Named returns the ranges that status messages name for a partition, as in "orders-0 lacks offsets 5 to 9". A range
// belongs to the last partition before it.
func Named(partition string, messages []string) (ranges []Range) {
	for _, message := range messages {
		subject := ""
		for _, match := range partitionOrRange.FindAllStringSubmatch(message, -1) {
			if match[1] != "" {
				subject = match[1]
			} else if subject == partition {
				first, _ := strconv.ParseInt(match[2], 10, 64) // 18 digits always fit.
				last, _ := strconv.ParseInt(match[3], 10, 64)
				ranges = append(ranges, Range{first, last})
			}
		}
	}
	return ranges
}
