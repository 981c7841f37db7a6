package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// DamageCheckpointFile is in the directory of a log that is corrupt or being re-replicated. Its format is that of
// Kafka's checkpoints: "0", the number of entries, then "damaged <from> <to>" or "refilling <from> <to>". Apache Kafka
// ignores it.
const DamageCheckpointFile = "damage-checkpoint"

// Refill is the range that a log lacks since Discard, or since a truncation that removed corrupt records. To is beyond
// every offset if it is unknown.
type Refill struct{ From, To ident.Offset }

// corruption finds corrupt ranges and tracks their repair. It owns DamageCheckpointFile, the quarantined files and the
// progress of the scrub. The owner's lock guards it; only Scrub.Run works outside the lock.
//
// The ranges themselves are kept in their segments, where readers need them. The caller must call save after it has
// removed records, so that the file never claims less than the log lacks.
type corruption struct {
	*store
	gaps *gapRules

	toReplicate  *Refill // the range that must be replicated again, or nil
	checkpointed string  // the content of DamageCheckpointFile, empty if there is none
	guessed      offsetMark
	scrub        scrubState
}

// saveTrimmed is save after the log start has risen, which can only shrink the corrupt ranges.
func (cr *corruption) saveTrimmed() error {
	if cr.checkpointed == "" && len(cr.corruptRanges()) == 0 {
		return nil
	}
	return cr.save()
}

// save publishes the corrupt ranges and updates their file if they have changed. It must precede any report of them,
// because after a crash only the file shows that the log is not intact.
func (cr *corruption) save() error {
	if cr.view.Load() == nil {
		return nil // recovery saves once, at its end
	}
	cr.publish(true)
	content := ""
	if ranges := cr.corruptRanges(); len(ranges) > 0 || cr.toReplicate != nil {
		content = encodeCorruption(ranges, cr.toReplicate)
	}
	if content == cr.checkpointed {
		return nil
	}
	name := filepath.Join(cr.dir, DamageCheckpointFile)
	var err error
	if content == "" {
		err = errors.Join(cr.removeQuarantined(), cr.guessed.clear(), logfile.RemoveIfThere(cr.fsys, name), cr.fsys.SyncDir(cr.dir))
	} else {
		err = vfs.WriteFileAtomic(cr.fsys, name, []byte(content))
	}
	if err != nil {
		return cr.poison("write "+DamageCheckpointFile, err)
	}
	cr.checkpointed = content
	return nil
}

// load reads the file. The caller must examine the returned ranges again, because only the batches show where intact
// records resume.
func (cr *corruption) load(rec *Recovery) ([]Damage, error) {
	data, err := vfs.ReadFile(cr.fsys, filepath.Join(cr.dir, DamageCheckpointFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	cr.checkpointed = string(data)
	ranges, refill, err := decodeCorruption(data)
	if err != nil {
		// The file may have listed missing records up to any offset, so the replica must reach its leader's end.
		cr.toReplicate = &Refill{0, maxOffset}
		rec.note("cannot read %s; scanning the entire log and treating the replica as corrupt "+
			"until it has caught up with its leader: %v", DamageCheckpointFile, err)
		return []Damage{{From: 0, To: maxOffset}}, nil
	}
	cr.toReplicate = refill
	return ranges, nil
}

// guessEpochs records that the leader epochs were rebuilt from the batches, so that corrupt ranges merely continue the
// previous epoch. It must precede the write of those epochs.
func (cr *corruption) guessEpochs() error {
	if ranges := cr.corruptRanges(); len(ranges) > 0 {
		return cr.guessed.set(ranges[0].From)
	}
	return nil
}

// beginReReplication durably records a range that is about to be removed and must be replicated again.
func (cr *corruption) beginReReplication(r Refill) error {
	if cr.toReplicate != nil {
		r = Refill{min(r.From, cr.toReplicate.From), max(r.To, cr.toReplicate.To)}
	}
	cr.toReplicate = &r
	return cr.save()
}

// endReReplication records that the log has the removed range again.
func (cr *corruption) endReReplication() error {
	if cr.err != nil {
		return cr.err
	}
	cr.toReplicate = nil
	return cr.save()
}

func encodeCorruption(ranges []Damage, r *Refill) string {
	var b strings.Builder
	n := len(ranges)
	if r != nil {
		n++
	}
	fmt.Fprintf(&b, "0\n%d\n", n)
	for _, d := range ranges {
		fmt.Fprintf(&b, "damaged %d %d\n", d.From, d.To)
	}
	if r != nil {
		fmt.Fprintf(&b, "refilling %d %d\n", r.From, r.To)
	}
	return b.String()
}

func decodeCorruption(data []byte) (ranges []Damage, refill *Refill, err error) {
	err = parseCheckpoint(data, func(fields []string) error {
		if len(fields) != 3 {
			return errors.New("want state, start offset and end offset")
		}
		n, err := parseInts(fields[1:], 63, 63)
		if err != nil {
			return err
		}
		from, to := ident.Offset(n[0]), ident.Offset(n[1])
		switch fields[0] {
		case "damaged":
			ranges = append(ranges, Damage{From: from, To: to})
		case "refilling":
			refill = &Refill{from, to}
		default:
			return fmt.Errorf("%q is neither damaged nor refilling", fields[0])
		}
		return nil
	})
	return ranges, refill, err
}
