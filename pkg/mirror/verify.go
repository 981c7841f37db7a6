package mirror

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxVerifiedRecords limits the checksums of one side that Verify holds, at 16 bytes each.
const maxVerifiedRecords = 1 << 17

type recordChecksum struct {
	offset   ident.Offset
	checksum uint32
}

// Verify compares the records of 2 pieces that start at v.Next, as far as both reach, and advances v. In a compacted topic, a
// record that only one side has is counted. Otherwise it is a difference.
func Verify(v *nodeapi.MirrorVerification, local, source []byte, compacted bool, job *compression.Job) error {
	ours, localEnd, err := checksums(local, v.Next, v.End, job)
	if err != nil {
		return err
	}
	theirs, sourceEnd, err := checksums(source, v.Next, v.End, job)
	if err != nil {
		return invalidf("%v", err)
	}
	end := min(localEnd, sourceEnd)
	all := slices.DeleteFunc(append(ours, theirs...), func(r recordChecksum) bool { return r.offset >= end })
	slices.SortFunc(all, func(a, b recordChecksum) int { return cmp.Compare(a.offset, b.offset) })
	for i := 0; i < len(all); i++ {
		switch paired := i+1 < len(all) && all[i+1].offset == all[i].offset; {
		case paired && all[i+1] == all[i]:
			v.Equal, i = v.Equal+1, i+1
		case !paired && compacted:
			v.Compacted++
		default:
			v.Next, v.Differs = all[i].offset, true
			return nil
		}
	}
	v.Next = end
	return nil
}

// checksums returns those of the records from one offset up to another, and the offset up to which they are complete.
func checksums(batches []byte, from, below ident.Offset, job *compression.Job) (all []recordChecksum, end ident.Offset, err error) {
	end = from
	for rest := batches; end < below; {
		one, after, h, err := batch.Next(rest)
		if err != nil { // The piece ends, or it is invalid, which stops the verification there.
			break
		}
		if err := batch.Checksums(one, h, job, func(offset ident.Offset, checksum uint32) {
			if len(all) == maxVerifiedRecords {
				below = min(below, offset)
			} else if offset >= end && offset < below {
				all = append(all, recordChecksum{offset, checksum})
			}
		}); err != nil {
			return nil, from, err
		}
		end, rest = min(max(end, h.NextOffset()), below), after
	}
	return all, end, nil
}
