package points

import "testing"

func TestPointsWithinOneSecondHaveAscendingTimes(t *testing.T) {
	var atMs int64
	for i, want := range []int64{6000, 7000, 8000, 9000} {
		if atMs = pointTime(5100+int64(i), atMs); atMs != want {
			t.Errorf("point %d is at %d, want %d", i, atMs, want)
		}
	}
	if got := pointTime(5100, 3_600_000); got != 6000 {
		t.Errorf("after a wrong clock, the point is at %d, want 6000", got)
	}
}
