package oracle

import (
	"testing"
	"time"
)

func TestOnlyAnUninterruptedContradictionPastTheLimitIsAViolation(t *testing.T) {
	for name, c := range map[string]struct {
		// seconds has one sample per second: a letter is the subject that is wrong, "." is right, and " " has no evidence.
		seconds        string
		limit, longest int
		violations     int
	}{
		"within the limit":        {".aaa.", 3, 2, 0},
		"past the limit":          {".aaaaaa.", 3, 5, 1},
		"corrected in between":    {"aaa.aaa", 3, 2, 0},
		"no evidence in between":  {"aaa aaa", 3, 2, 0},
		"different subjects":      {"aaabbb", 3, 2, 0},
		"no delay is allowed":     {".a.a.", 0, 0, 2},
		"more than are described": {"abcdefghijklmn", 0, 0, maxViolations},
	} {
		l, violations := Claims{Limit: time.Duration(c.limit) * time.Second}, 0
		for i, r := range c.seconds {
			sample := ClaimSample{}
			if r != ' ' {
				sample.Check("a", true, "")
				sample.Check(string(r), r == '.', "wrong")
			}
			if l.Add(time.Unix(int64(i), 0), sample) != nil {
				violations++
			}
		}
		if violations != c.violations || int(l.Longest.Seconds()) != c.longest || (l.Err() != nil) != (c.violations > 0) {
			t.Errorf("%s: %d violations, longest %v, error %v", name, violations, l.Longest, l.Err())
		}
	}
}

func TestAClaimWithoutEvidenceFails(t *testing.T) {
	var l Claims
	if l.Add(time.Unix(0, 0), ClaimSample{}) != nil || l.Err() == nil {
		t.Error("a checker that saw nothing must fail, but only at the end")
	}
}
