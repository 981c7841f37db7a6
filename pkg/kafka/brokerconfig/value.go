package brokerconfig

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxValueBytes bounds a value that is text.
const maxValueBytes = 1024

// valueType is the set of values that a config accepts.
type valueType struct {
	kind     kmsg.ConfigType
	min, max int64
}

func intFrom(least int64) valueType  { return valueType{kmsg.ConfigTypeInt, least, math.MaxInt32} }
func longFrom(least int64) valueType { return valueType{kmsg.ConfigTypeLong, least, math.MaxInt64} }

var (
	boolean = valueType{kind: kmsg.ConfigTypeBoolean}
	double  = valueType{kind: kmsg.ConfigTypeDouble}
	text    = valueType{kind: kmsg.ConfigTypeString}
	list    = valueType{kind: kmsg.ConfigTypeList}
)

func (t valueType) check(name, value string) error {
	var expected string
	switch trimmed := strings.TrimSpace(value); t.kind {
	case kmsg.ConfigTypeBoolean:
		if !strings.EqualFold(trimmed, "true") && !strings.EqualFold(trimmed, "false") {
			expected = "true or false"
		}
	case kmsg.ConfigTypeInt, kmsg.ConfigTypeLong:
		if n, ok := parseNumber(value); !ok || n < t.min || n > t.max {
			expected = fmt.Sprintf("a whole number from %d to %d, without a unit", t.min, t.max)
		}
	case kmsg.ConfigTypeDouble:
		if f, err := strconv.ParseFloat(trimmed, 64); err != nil || !(f >= float64(t.min)) {
			expected = fmt.Sprintf("a number of at least %d", t.min)
		}
	}
	if len(value) > maxValueBytes {
		expected = fmt.Sprintf("at most %d bytes long", maxValueBytes)
	}
	if expected != "" {
		return fmt.Errorf("invalid value %.64q for configuration %s: must be %s", value, name, expected)
	}
	return nil
}

func parseNumber(value string) (int64, bool) {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	return n, err == nil
}
