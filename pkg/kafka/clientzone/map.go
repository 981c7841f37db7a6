package clientzone

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// MaxRanges limits a Map. Its text then fits in a string of Kafka's protocol.
const MaxRanges = 256

// The labels of metrics for what is in no zone. A Map cannot use them.
const (
	Unknown = "unknown"
	Other   = "other"
)

// zoneName matches the value of a Kubernetes label, which is where a broker's rack comes from.
var zoneName = regexp.MustCompile(`^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$`)

// Range places the addresses with a prefix in a zone.
type Range struct {
	Prefix netip.Prefix
	Zone   string
}

// Map has the ranges of all zones, with the longest prefix first.
type Map []Range

// Entry returns one range in the form that Parse reads.
func Entry(cidr, zone string) string { return cidr + "=" + zone }

// Parse reads entries that are separated by commas, such as "10.0.0.0/19=us-east-1a,2001:db8::/56=us-east-1b".
func Parse(text string) (Map, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	if n := strings.Count(text, ",") + 1; n > MaxRanges {
		return nil, fmt.Errorf("%d ranges exceed the limit of %d; merge adjacent ones", n, MaxRanges)
	}
	var m Map
	for entry := range strings.SplitSeq(text, ",") {
		r, err := parseRange(strings.TrimSpace(entry))
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(m, func(earlier Range) bool { return earlier.Prefix == r.Prefix }) {
			return nil, fmt.Errorf("range %s is listed twice; remove one entry", r.Prefix)
		}
		m = append(m, r)
	}
	slices.SortStableFunc(m, func(a, b Range) int { return cmp.Compare(b.Prefix.Bits(), a.Prefix.Bits()) })
	return m, nil
}

func parseRange(entry string) (Range, error) {
	cidr, zone, found := strings.Cut(entry, "=")
	prefix, err := netip.ParsePrefix(cidr)
	switch {
	case !found || err != nil:
		return Range{}, fmt.Errorf("%.64q is not a CIDR range with a zone; write it like 10.0.0.0/19=us-east-1a", entry)
	case prefix.Addr().Is4In6():
		return Range{}, fmt.Errorf("range %s has IPv4-mapped addresses; write it as an IPv4 range", prefix)
	case prefix != prefix.Masked():
		return Range{}, fmt.Errorf("range %s has host bits; write %s", prefix, prefix.Masked())
	case !zoneName.MatchString(zone):
		return Range{}, fmt.Errorf("zone %.64q of range %s is not a label value; use a broker's rack, such as us-east-1a", zone, prefix)
	case zone == Unknown || zone == Other:
		return Range{}, fmt.Errorf("zone %q of range %s is reserved for metrics; use another name, or remove the range", zone, prefix)
	}
	return Range{prefix, zone}, nil
}

// Lookup returns the zone of the most specific range that contains an address, or "".
func (m Map) Lookup(address netip.Addr) string {
	address = address.Unmap().WithZone("") // A prefix contains neither form.
	for _, r := range m {
		if r.Prefix.Contains(address) {
			return r.Zone
		}
	}
	return ""
}
