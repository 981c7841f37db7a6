package nodeapi

import (
	"regexp"
	"strconv"

	"github.com/highwater-io/highwater/pkg/ident"
)

var skippedRange = regexp.MustCompile(`^\S+-(\d{1,9}) offsets (\d{1,18})-(\d{1,18})$`)

// ParseRestoreLoss returns the hole that an entry of RestoreLosses names. A partition that lost all offsets has none.
func ParseRestoreLoss(text string) (index int32, hole OffsetRange, isHole bool) {
	match := skippedRange.FindStringSubmatch(text)
	if match == nil {
		return 0, hole, false
	}
	number := func(i int) int64 {
		n, _ := strconv.ParseInt(match[i], 10, 64) // The pattern allows only numbers that fit.
		return n
	}
	return int32(number(1)), OffsetRange{From: ident.Offset(number(2)), To: ident.Offset(number(3) + 1)}, true
}
