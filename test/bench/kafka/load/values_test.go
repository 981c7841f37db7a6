package load

import "testing"

func TestValuesHaveTheSizesThatTheRowsName(t *testing.T) {
	for size, values := range map[int][][]byte{1024: randomValues(), 100: textValues()} {
		for _, value := range values {
			if len(value) != size {
				t.Fatalf("%q has %d bytes, want %d", value, len(value), size)
			}
		}
	}
}
