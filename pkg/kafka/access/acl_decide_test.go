package access

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	literal, prefixed = int8(kmsg.ACLResourcePatternTypeLiteral), int8(kmsg.ACLResourcePatternTypePrefixed)
	allow, deny       = int8(kmsg.ACLPermissionTypeAllow), int8(kmsg.ACLPermissionTypeDeny)
	topic, read       = kmsg.ACLResourceTypeTopic, kmsg.ACLOperationRead
)

func id(n int) (id ident.UUID) {
	binary.BigEndian.PutUint64(id[:], uint64(n))
	return id
}

func apply(image *metadata.Image, records ...metadata.Record) *metadata.Image {
	delta := metadata.NewDelta(image)
	for _, r := range records {
		if err := delta.Replay(r); err != nil {
			panic(err)
		}
	}
	return delta.Image(0, 0)
}

func imageOf(entries ...ACLEntry) *metadata.Image {
	var records []metadata.Record
	for i, e := range entries {
		e.ID = id(i)
		records = append(records, &e)
	}
	return apply(metadata.Empty(), records...)
}

func readTopic(principal string, pattern int8, name string) ACLEntry {
	return ACLEntry{ResourceType: int8(topic), PatternType: pattern, ResourceName: name, Principal: principal, Host: "*", Operation: int8(read), PermissionType: allow}
}

var enableRanges = &metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: 1}

// model decides by scanning every ACL.
func model(entries []ACLEntry, principal string, hosts []string, kind kmsg.ACLResourceType, op kmsg.ACLOperation, name string) Verdict {
	implied := map[string]string{"READ": "DESCRIBE", "WRITE": "DESCRIBE", "DELETE": "DESCRIBE", "ALTER": "DESCRIBE", "ALTER_CONFIGS": "DESCRIBE_CONFIGS"}
	verdict := NotAllowed
	for _, e := range entries {
		named := e.PatternType == literal && (e.ResourceName == name || e.ResourceName == "*") || e.PatternType == prefixed && strings.HasPrefix(name, e.ResourceName)
		if !named || e.ResourceType != int8(kind) || e.Principal != principal && e.Principal != "User:*" || !slices.Contains(hosts, e.Host) {
			continue
		}
		switch granted := kmsg.ACLOperation(e.Operation); {
		case e.PermissionType == deny && (granted == op || granted == kmsg.ACLOperationAll):
			return Denied
		case e.PermissionType == allow && (granted == op || granted == kmsg.ACLOperationAll || implied[granted.String()] == op.String()):
			verdict = Allowed
		}
	}
	return verdict
}

func TestIndexDecidesLikeAScanWhileACLsChange(t *testing.T) {
	names := []string{"*", "a", "ab", "abc", "b", "*a"}
	hosts := map[string]string{"10.0.0.1": "::ffff:10.0.0.1", "0:0:0:0:0:0:0:1": "::1"} // as Java prints them, and as a socket may
	containing := map[string][]string{
		"10.0.0.1":        {"0.0.0.0/0", "10.0.0.0/8", "10.9.9.9/8", "10.0.0.0/31", "10.0.0.1/32"},
		"0:0:0:0:0:0:0:1": {"::/0", "::/64", "::1/128"},
	}
	stored := slices.Concat([]string{"*", "*", "*", "10.0.0.1", "0:0:0:0:0:0:0:1", "localhost", ""},
		containing["10.0.0.1"], containing["0:0:0:0:0:0:0:1"],
		[]string{"11.0.0.0/8", "10.0.0.2/31", "10.0.0.1/33", "2001:db8::/32", "::ffff:10.0.0.0/104"})
	rapid.Check(t, func(t *rapid.T) {
		var entries []ACLEntry
		image := metadata.Empty()
		for step := range rapid.IntRange(1, 40).Draw(t, "steps") {
			if len(entries) > 0 && rapid.IntRange(0, 3).Draw(t, "action") == 0 {
				i := rapid.IntRange(0, len(entries)-1).Draw(t, "removed")
				image, entries = apply(image, &metadata.RemoveAccessControlEntryRecord{ID: entries[i].ID}), slices.Delete(entries, i, i+1)
				continue
			}
			e := ACLEntry{
				ID: id(step), ResourceType: rapid.SampledFrom([]int8{2, 2, 2, 3}).Draw(t, "type"), ResourceName: rapid.SampledFrom(names).Draw(t, "name"),
				PatternType:    rapid.Int8Range(literal, prefixed).Draw(t, "pattern"),
				Principal:      rapid.SampledFrom([]string{"User:a:b", "User:*", "User:a", "Group:a:b", "Group:*"}).Draw(t, "principal"),
				Host:           rapid.SampledFrom(stored).Draw(t, "host"),
				Operation:      rapid.Int8Range(2, 12).Draw(t, "operation"),
				PermissionType: rapid.SampledFrom([]int8{allow, allow, deny}).Draw(t, "permission"),
			}
			same := func(other ACLEntry) bool { other.ID = e.ID; return fmt.Sprint(other) == fmt.Sprint(e) }
			if got := image.HasACL(e); got != slices.ContainsFunc(entries, same) {
				t.Fatalf("HasACL(%v) is %t", e, got)
			}
			image, entries = apply(image, &e), append(entries, e)
		}
		ranges := rapid.Bool().Draw(t, "ranges")
		if ranges {
			image = apply(image, enableRanges)
		}
		for host, socket := range hosts {
			matching := []string{"*", host}
			if ranges {
				matching = append(matching, containing[host]...)
			}
			rules := RulesFor(image, Caller{"User", "a:b", netip.MustParseAddr(socket)}, topic)
			for op := read; op <= kmsg.ACLOperationIdempotentWrite; op++ {
				some := false
				for _, base := range append(names, "") {
					for _, name := range []string{base, base + "z"} { // the second is covered only by prefixes and the wildcard
						want := model(entries, "User:a:b", matching, topic, op, name)
						if got := rules.Check(op, name); got != want {
							t.Fatalf("%s on %q from %s: got %d, want %d", op, name, host, got, want)
						}
						some = some || want == Allowed
					}
				}
				if got := rules.CheckAny(op) == Allowed; got != some {
					t.Fatalf("%s on any topic from %s: got %t", op, host, got)
				}
			}
		}
	})
}

func TestEverySpellingOfAnAddressMatches(t *testing.T) {
	for _, host := range []string{"2001:db8:0:0:0:0:0:1", "2001:db8::1", "2001:DB8::0001"} {
		e := readTopic("User:a", literal, "t")
		e.Host = host
		rules := RulesFor(imageOf(e), Caller{"User", "a", netip.MustParseAddr("2001:db8::1%eth0")}, topic)
		if rules.Check(read, "t") != Allowed {
			t.Errorf("%s does not match", host)
		}
		if unknown := RulesFor(imageOf(e), Caller{"User", "a", netip.Addr{}}, topic); unknown.Check(read, "t") != NotAllowed {
			t.Errorf("%s matches an unknown address", host)
		}
	}
}

// manyACLs gives half of the ACLs to one principal, and each of the others to a principal of its own.
func manyACLs(n int) *metadata.Image {
	var entries []ACLEntry
	for i := range n / 2 {
		entries = append(entries, readTopic("User:a", literal+int8(i%2), fmt.Sprint("topic-", i)), readTopic(fmt.Sprint("User:", i), literal, "topic-1"))
	}
	return imageOf(entries...)
}

func check(image *metadata.Image) Verdict {
	rules := RulesFor(image, Caller{"User", "a", netip.AddrFrom4([4]byte{10, 0, 0, 1})}, topic)
	return rules.Check(read, "topic-12345-orders")
}

func TestCheckDoesNotAllocate(t *testing.T) {
	ranged := readTopic("User:a", literal, "t")
	ranged.ID, ranged.Host = id(5000), "10.0.0.0/8"
	image := apply(manyACLs(2000), enableRanges, &ranged)
	if n := testing.AllocsPerRun(100, func() { check(image) }); n != 0 || check(image) != Allowed {
		t.Errorf("%v allocations, verdict %d", n, check(image))
	}
}

func BenchmarkCheck(b *testing.B) {
	for _, n := range []int{10, 100_000} {
		b.Run(fmt.Sprint(n, " ACLs"), func(b *testing.B) {
			image := manyACLs(n)
			b.ReportAllocs()
			for b.Loop() {
				check(image)
			}
		})
	}
}
