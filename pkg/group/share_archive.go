package group

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/share"
)

// The log has one record (record.ShareRun) for each run of a share.Archive, so a write costs only the runs that it changes.
// A coordinator of 0.5.0 skips these records and leaves them in the log.

// fitArchive bounds the successor of an archive. When memory is short, it gets summaries instead of growing, so that archives
// neither block their queue nor crowd out running groups.
func (g *group) fitArchive(previous, next share.Archive) share.Archive {
	next = next.Limit(share.MaxRuns)
	if added := len(next) - len(previous); added > 0 && !g.archiveFits(shareRunBytes*int64(added)) {
		return next.Limit(max(len(previous), 1))
	}
	return next
}

// journalArchive adds the differences between 2 archives to the current change.
func (g *group) journalArchive(id ident.TopicPartition, previous, next share.Archive) {
	key := record.Key{Type: record.ShareRun, Group: g.id, Name: string(id.Topic[:]), Partition: id.Index}
	for len(previous) > 0 || len(next) > 0 {
		switch {
		case len(previous) > 0 && len(next) > 0 && previous[0].First == next[0].First:
			if previous[0] != next[0] {
				g.journalRun(key, next[0].First, record.Encode((*record.ShareRunValue)(&next[0])))
			}
			previous, next = previous[1:], next[1:]
		case len(next) == 0 || len(previous) > 0 && previous[0].First < next[0].First:
			g.journalRun(key, previous[0].First, nil)
			previous = previous[1:]
		default:
			g.journalRun(key, next[0].First, record.Encode((*record.ShareRunValue)(&next[0])))
			next = next[1:]
		}
	}
}

func (g *group) journalRun(key record.Key, first ident.Offset, value []byte) {
	key.Offset = first
	g.offsetsWritten = g.env.journal.Add(journal.Record{Key: key.Encode(), Value: value})
	g.resized()
}

// restoreArchives follows restore. It deletes the runs that have no state, which a coordinator of 0.5.0 leaves behind when
// it deletes one.
func restoreArchives(g *group, values map[record.Key]storedValue) {
	var keys []record.Key
	for key := range values {
		if key.Type == record.ShareRun {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b record.Key) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	for _, key := range keys {
		id := ident.TopicPartition{Index: key.Partition}
		copy(id.Topic[:], key.Name)
		if _, exists := g.shareState(id); !exists {
			g.journalRun(key, key.Offset, nil)
			g.env.journal.Seal(g.env.now.Monotonic)
			continue
		}
		var run record.ShareRunValue
		if err := record.Decode(values[key].bytes, &run); err != nil {
			g.observe(RecordSkipped, "the archived records from offset %d are not listed because a record is malformed: %v", key.Offset, err)
			continue
		}
		states := &g.protocol.(*shareGroup).states
		state := states.byPartition[id]
		state.archive = append(state.archive, share.Run(run))
		states.set(id, state)
	}
}
