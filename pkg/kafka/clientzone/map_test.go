package clientzone

import (
	"fmt"
	"math"
	"net/netip"
	"strings"
	"testing"
)

func TestMostSpecificRangeDecides(t *testing.T) {
	m, err := Parse("10.0.0.0/8=a, 10.1.0.0/16=b,10.1.2.3/32=c,2001:DB8::/32=a,2001:db8:1::/48=b,fe80::/10=c")
	if err != nil {
		t.Fatal(err)
	}
	for address, want := range map[string]string{
		"10.0.0.1": "a", "10.1.0.1": "b", "10.1.2.3": "c", "::ffff:10.1.0.1": "b", "11.0.0.1": "",
		"2001:db8::1": "a", "2001:db8:1::1": "b", "fe80::1%eth0": "c", "::1": "",
	} {
		if got := m.Lookup(netip.MustParseAddr(address)); got != want {
			t.Errorf("%s is in zone %q, want %q", address, got, want)
		}
	}
	if got := m.Lookup(netip.Addr{}); got != "" {
		t.Errorf("a connection without an address is in zone %q", got)
	}
}

// longest returns n entries of the greatest length.
func longest(n int) string {
	var entries []string
	for i := range n {
		entries = append(entries, Entry(fmt.Sprintf("%s%x/128", strings.Repeat("ffff:", 7), 0x1000+i), strings.Repeat("z", 63)))
	}
	return strings.Join(entries, ",")
}

func TestLargestMapFitsInAProtocolString(t *testing.T) {
	text := longest(MaxRanges)
	if m, err := Parse(text); err != nil || len(m) != MaxRanges || len(text) > math.MaxInt16 {
		t.Errorf("%d bytes have %d ranges: %v", len(text), len(m), err)
	}
}

func TestInvalidMapIsRejectedWithARemedy(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.0/8":                        "write it like",
		"10.0.0.1=a":                        "write it like",
		"10.0.0.0/33=a":                     "write it like",
		"10.0.0.0/8=a,":                     "write it like",
		"10.0.0.1/8=a":                      "write 10.0.0.0/8",
		"::ffff:10.0.0.0/104=a":             "as an IPv4 range",
		"10.0.0.0/8=":                       "not a label value",
		"10.0.0.0/8=a b":                    "not a label value",
		"10.0.0.0/8=unknown":                "reserved",
		"2001:db8::/32=a,2001:DB8:0::/32=b": "listed twice",
		longest(MaxRanges + 1):              "limit of 256",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, want %q", text, err, want)
		}
	}
}
