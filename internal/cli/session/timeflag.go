package session

import (
	"errors"
	"strconv"
	"time"
)

// TimeForms describes the values of a TimeFlag.
const TimeForms = "a time such as 2026-01-31T12:00:00Z, a duration ago such as 90m, or Unix milliseconds"

// TimeFlag is a point in time after 1970. It is zero if the flag was not given.
type TimeFlag struct{ time.Time }

// Set implements pflag.Value.
func (t *TimeFlag) Set(text string) (err error) {
	t.Time, err = ParseTime(text, time.Now())
	return err
}

// String implements pflag.Value.
func (t *TimeFlag) String() string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z07:00")
}

// Type implements pflag.Value.
func (*TimeFlag) Type() string { return "time" }

// minUnixMillis, in 1973, exceeds any year or Unix time in seconds that could be mistaken for milliseconds.
const minUnixMillis = 100_000_000_000

// ParseTime parses one of TimeForms, to the millisecond.
func ParseTime(text string, now time.Time) (time.Time, error) {
	parsed, _ := time.Parse(time.RFC3339, text)
	if millis, err := strconv.ParseInt(text, 10, 64); err == nil {
		if millis >= minUnixMillis {
			parsed = time.UnixMilli(millis)
		}
	} else if ago, err := time.ParseDuration(text); err == nil {
		parsed = now.Add(-ago.Abs())
	}
	if parsed.UnixMilli() < 0 {
		return time.Time{}, errors.New("use " + TimeForms)
	}
	return time.UnixMilli(parsed.UnixMilli()), nil
}
