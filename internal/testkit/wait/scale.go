package wait

import (
	"os"
	"strconv"
	"sync"
	"time"
)

// ScaleVariable names the environment variable that holds the factor, a decimal number such as 3 or 0.5.
const ScaleVariable = "HIGHWATER_TEST_SCALE"

var factor = sync.OnceValue(func() float64 { return parse(os.Getenv(ScaleVariable)) })

// Scaled returns d times the factor; d itself when the variable is unset or not a positive number.
func Scaled(d time.Duration) time.Duration {
	return time.Duration(float64(d) * factor())
}

func parse(s string) float64 {
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || f <= 0 {
		return 1
	}
	return f
}
