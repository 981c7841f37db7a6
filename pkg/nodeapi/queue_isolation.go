package nodeapi

import "github.com/twmb/franz-go/pkg/kmsg"

// tagReadCommitted is an empty tagged field of a group in a DescribeShareGroupOffsets response. It tells those who may see a
// queue's lag, but not its configs, which records count.
const tagReadCommitted uint32 = 10_000

// SetReadCommitted marks a share group whose share.isolation.level is read_committed.
func SetReadCommitted(g *kmsg.DescribeShareGroupOffsetsResponseGroup) {
	g.UnknownTags.Set(tagReadCommitted, nil)
}

// IsReadCommitted reports whether a share group has the mark of SetReadCommitted.
func IsReadCommitted(g *kmsg.DescribeShareGroupOffsetsResponseGroup) (marked bool) {
	g.UnknownTags.Each(func(tag uint32, _ []byte) { marked = marked || tag == tagReadCommitted })
	return marked
}
