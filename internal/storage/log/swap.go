package log

import (
	"fmt"
	"os"
)

// Compacted segments replace the old ones in Kafka's 3 steps, each of which is durable before the next:
//
//  1. The new files, written and synced as .cleaned, are renamed to .swap. This commits the new content.
//  2. The old files are renamed to .deleted.
//  3. The .swap files get their final names.
//
// If Open finds only .cleaned files, all old segments still exist. If it finds .swap files, it completes the remaining
// steps. It removes a .swap file whose group still has a .cleaned file, because step 2 had not begun.
//
// A lost abort index could not be detected, so in steps 1 and 3 it is durably renamed before the batches are. If an old
// segment has entries in one, the new segment has one too, even if it is empty.

// swap replaces a group's sources with its new segment, on the disk and in the log.
func (k *compactor) swap(g *cleanedGroup) error {
	// Delete horizons can enlarge a segment, and so can a merge. After a crash, it would look like an older copy.
	if g.extent.size > g.sources[0].size {
		if err := k.forgetSegments(); err != nil {
			return err
		}
	}
	s, err := k.stage(g)
	if err != nil {
		return err
	}
	// Update the view first, because files that readers can open must keep their names.
	k.replaceSegments(g.sources[0].segment, len(g.sources), s)
	for _, old := range g.sources {
		if err := k.deletions.add(old.segment); err != nil {
			return err
		}
	}
	if err := k.fsys.SyncDir(k.dir); err != nil {
		return err
	}
	return k.finishSwap(g, s)
}

// finishSwap is step 3.
func (k *compactor) finishSwap(g *cleanedGroup, s *segment) error {
	if err := k.renameGroup(g, swapSuffix, ""); err != nil {
		return err
	}
	s.unpinIndex()
	s.unpin()
	return nil
}

// renameGroup durably changes the last suffix of a group's files.
func (k *compactor) renameGroup(g *cleanedGroup, from, to string) error {
	if g.aborts.Stored() {
		if err := k.renameDurably(g.path(abortsSuffix+from), g.path(abortsSuffix+to)); err != nil {
			return err
		}
	}
	for _, suffix := range segmentSuffixes {
		if suffix == indexSuffix && g.unindexed {
			continue
		}
		if err := k.fsys.Rename(g.path(suffix+from), g.path(suffix+to)); err != nil {
			return err
		}
	}
	return k.fsys.SyncDir(k.dir)
}

// stage is step 1. The new segment stays open under its .swap name until it has its final one.
func (k *compactor) stage(g *cleanedGroup) (*segment, error) {
	if err := k.renameGroup(g, cleanedSuffix, swapSuffix); err != nil {
		return nil, err
	}
	s := k.newSegment(g.extent.base)
	if err := s.pinFile(s.path(logSuffix+swapSuffix), os.O_RDONLY); err != nil {
		return nil, err
	}
	size, err := s.file().Size()
	if err == nil && size != g.extent.size {
		err = fmt.Errorf("compacted segment %d has %d bytes, %d were written", s.base, size, g.extent.size)
	}
	if err != nil {
		s.drop()
		return nil, err
	}
	s.size = size
	s.next = g.last().next
	s.openedMs = g.sources[0].openedMs
	s.maxTS = g.extent.maxTS
	s.maxTSOffset = g.extent.maxTSOffset
	s.aborts.Adopt(&g.aborts)
	s.loaded.Store(g.indexes)
	return s, nil
}
