package layout

import (
	"sort"
	"strings"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// PageExtents is the number of extents in a page.
	PageExtents = 64
	// MaxExtents limits the extents of a manifest, and so a partition to about a million objects.
	MaxExtents = 16 << 10
	// MaxOpenTransactions limits Manifest.Open in the bucket.
	MaxOpenTransactions = 5000
	// MaxManifestBytes limits what is read of a manifest.
	MaxManifestBytes = 4 << 20
	// MaxPageBytes limits what is read of a page.
	MaxPageBytes = 32 << 10
	// maxExtentBytes keeps sums of sizes from overflowing.
	maxExtentBytes = 1 << 40
	maxElements    = 10 * MaxExtents

	manifestMagic = "highwater-manifest 1"
	pageMagic     = "highwater-page 1"
)

// Manifest lists the uploaded records of a partition. They have a single history, and no gap. A published manifest is never
// changed, and neither are its slices.
type Manifest struct {
	// Topic is for people. The key has the topic's id.
	Topic string `json:"topic"`
	// LeaderEpoch is the writer's. MetadataOffset is one at which the topic existed.
	LeaderEpoch    ident.Epoch  `json:"leaderEpoch"`
	MetadataOffset ident.Offset `json:"metadataOffset"`
	// ComparedEpoch is that of the last leader whose log was known to continue the manifest. No later epoch begins below End.
	ComparedEpoch ident.Epoch `json:"comparedEpoch"`
	// Tiered is false if the records are only a backup of the replicas'.
	Tiered bool `json:"tiered,omitempty"`
	// Start is the log start offset. The first extent contains it, and the last one ends at End.
	Start   ident.Offset  `json:"start"`
	End     ident.Offset  `json:"end"`
	Epochs  []epoch.Entry `json:"epochs,omitempty"`
	Extents []Extent      `json:"extents,omitempty"`
	// Open has the transactions whose markers lie at or beyond End. It is nil, rather than empty, if they are unknown.
	Open []Transaction `json:"open,omitzero"`
	// Missing has the offsets whose objects the last sweep found missing or corrupt.
	Missing Ranges `json:"missing,omitempty"`
	// Unreadable has offsets in Missing at which a read has failed. A listing cannot show that these are repaired.
	Unreadable []ident.Offset `json:"unreadable,omitempty"`
	// CompactedBelow is how far the log had been compacted when all of it was uploaded after compaction had ended.
	CompactedBelow ident.Offset `json:"compactedBelow,omitempty"`
	// BorrowedBelow ends the records whose objects are still in the source of a restore.
	BorrowedBelow ident.Offset `json:"borrowedBelow,omitempty"`
	// Sweep is positive once restore points may pin the manifest. Only sweeps then delete objects, and each raises it first.
	Sweep int64 `json:"sweep,omitempty"`
	// KeepUntilMs suspends the removal of unreferenced objects, which a restore may still need.
	KeepUntilMs int64 `json:"keepUntilMs,omitempty"`
	// Superseded names the copy of the manifest from before the log last lost uploaded records. It is unreferenced too.
	Superseded string `json:"superseded,omitempty"`
	// Foreign is set while the manifest is of a newer state of the cluster that an administrator has discarded.
	Foreign bool `json:"foreign,omitempty"`
	// DeletedByForeign has the offsets that the log still had, but only in objects that a Foreign history had deleted.
	// It is reported until KeepUntilMs.
	DeletedByForeign Ranges `json:"deletedByForeign,omitempty"`
	// DroppedBelow is the highest End of an earlier manifest whose records were removed on purpose. A replica may have dropped its copy.
	DroppedBelow ident.Offset `json:"droppedBelow,omitempty"`
}

// Transaction is one that has ended, with its first offset and its outcome.
type Transaction struct {
	ProducerID    int64        `json:"id"`
	ProducerEpoch int16        `json:"epoch"`
	First         ident.Offset `json:"first"`
	Aborted       bool         `json:"aborted,omitempty"`
}

// Keeps reports whether a superseded manifest may still need an extent.
func (m *Manifest) Keeps(e Extent, nowMs int64) bool {
	superseder, ok := ParseName(m.Superseded)
	writer, _ := ParseName(e.Name)
	return ok && nowMs < m.KeepUntilMs && superseder.After(writer)
}

// RecentlyDeletedByForeign returns DeletedByForeign while it is to be reported.
func (m *Manifest) RecentlyDeletedByForeign(nowMs int64) Ranges {
	if nowMs >= m.KeepUntilMs {
		return nil
	}
	return m.DeletedByForeign
}

// Extent is an object with records, or a page that lists such objects.
type Extent struct {
	Name string `json:"name"`
	// Base and End bound its offsets. The object can hold more, which belong to a discarded history.
	Base ident.Offset `json:"base"`
	End  ident.Offset `json:"end"`
	// Bytes counts batches. An object's index follows them.
	Bytes      int64 `json:"bytes"`
	IndexBytes int64 `json:"indexBytes,omitempty"`
	// MaxTimestamp is -1 if no record has a timestamp. Retention then uses UploadedMs.
	MaxTimestamp int64 `json:"maxTimestamp"`
	UploadedMs   int64 `json:"uploadedMs,omitempty"`
	// TransactionsFrom is at most the first offset of any transaction that overlaps it, or nil if none is known.
	TransactionsFrom *ident.Offset `json:"transactionsFrom,omitempty"`
}

// LowerTransactionsFrom includes the transactions from an offset on, unless that is nil.
func (e *Extent) LowerTransactionsFrom(first *ident.Offset) {
	if first != nil && (e.TransactionsFrom == nil || *first < *e.TransactionsFrom) {
		e.TransactionsFrom = new(*first)
	}
}

// IsPage reports whether the extent lists others.
func (e Extent) IsPage() bool { return strings.HasSuffix(e.Name, Page) }

// Range returns its offsets.
func (e Extent) Range() Range { return Range{e.Base, e.End} }

// Key is relative to the partition.
func (e Extent) Key() string { return DataDir + e.Name }

// Find returns the position of the extent that contains an offset, or the number of extents.
func Find(extents []Extent, offset ident.Offset) int {
	return sort.Search(len(extents), func(i int) bool { return extents[i].End > offset })
}

// SettledBelow returns an offset, at most end, below which the marker of every listed transaction precedes end.
func (m *Manifest) SettledBelow(end ident.Offset) ident.Offset {
	if i := Find(m.Extents, end-1); i < len(m.Extents) && m.Extents[i].TransactionsFrom != nil {
		end = min(end, *m.Extents[i].TransactionsFrom)
	}
	for _, t := range m.Open {
		end = min(end, t.First)
	}
	return end
}

// Bytes returns the size of all batches.
func (m *Manifest) Bytes() (bytes int64) {
	for _, e := range m.Extents {
		bytes += e.Bytes
	}
	return bytes
}

// Borrows reports whether an extent's object is in the source of a restore. Pages never are.
func (m *Manifest) Borrows(e Extent) bool { return !e.IsPage() && e.Base < m.BorrowedBelow }

// Encode returns a line with the format and the checksum, followed by JSON.
func (m *Manifest) Encode() []byte {
	stored := *m
	if len(stored.Open) > MaxOpenTransactions {
		stored.Open = nil
	}
	return Seal(manifestMagic, stored)
}

// ParseManifest decodes and validates a manifest.
func ParseManifest(data []byte) (*Manifest, error) {
	m, err := Unseal[Manifest](manifestMagic, data, maxElements)
	if err != nil {
		return nil, err
	}
	if _, err := epoch.New(m.Epochs); err != nil {
		return nil, invalidf("%v", err)
	}
	n := len(m.Extents)
	if m.Start < 0 || m.End < m.Start || (n == 0) != (m.Start == m.End) || n > MaxExtents || m.BorrowedBelow > m.End ||
		n > 0 && (m.Extents[0].Base > m.Start || m.Extents[0].End <= m.Start || m.Extents[n-1].End != m.End) {
		return nil, invalidf("%d extents do not cover the offsets from %d to %d", n, m.Start, m.End)
	}
	for _, t := range m.Open {
		if t.ProducerID < 0 || t.First < 0 || t.First >= m.End {
			return nil, invalidf("the transaction of producer %d at offset %d is malformed", t.ProducerID, t.First)
		}
	}
	return &m, checkExtents(m.Extents)
}

// Fold returns the page for consecutive objects, and its content. That has the name, so that no page passes for another.
func Fold(name string, objects []Extent) (Extent, []byte) {
	page := Extent{Name: name, Base: objects[0].Base, End: objects[len(objects)-1].End, MaxTimestamp: -1}
	for _, e := range objects {
		page.Bytes, page.MaxTimestamp = page.Bytes+e.Bytes, max(page.MaxTimestamp, e.MaxTimestamp)
		page.LowerTransactionsFrom(e.TransactionsFrom)
	}
	return page, Seal(pageMagic+" "+name, objects)
}

// ParsePage returns the objects of a page.
func ParsePage(page Extent, data []byte) ([]Extent, error) {
	objects, err := Unseal[[]Extent](pageMagic+" "+page.Name, data, maxElements)
	if err != nil {
		return nil, err
	}
	if n := len(objects); n == 0 || n > PageExtents || objects[0].Base != page.Base || objects[n-1].End < page.End {
		return nil, invalidf("the page does not cover the offsets from %d to %d", page.Base, page.End)
	}
	for _, e := range objects {
		if e.IsPage() {
			return nil, invalidf("the page lists another")
		}
	}
	if err := checkExtents(objects); err != nil {
		return nil, err
	}
	objects = objects[:Find(objects, page.End-1)+1] // The extent may have been cut while the page was lost.
	objects[len(objects)-1].End = page.End
	return objects, nil
}

func checkExtents(extents []Extent) error {
	for i, e := range extents {
		if _, ok := ParseName(e.Name); !ok || e.Base < 0 || e.End <= e.Base || i > 0 && e.Base != extents[i-1].End ||
			e.Bytes <= 0 || e.Bytes > maxExtentBytes || e.IndexBytes < 0 || e.IndexBytes > MaxIndexBytes {
			return invalidf("extent %d is malformed, or does not continue the previous one", i)
		}
	}
	return nil
}
