package log

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Unverified reports whether Verify has batches to read.
func (c *Chunk) Unverified() bool {
	return slices.ContainsFunc(c.Ranges, func(r Range) bool { return r.unverified != nil })
}

// Verify reads and verifies the batches, for a caller that sends Ranges itself. It needs no lock, and reads nothing if the
// batches were appended recently. Every error is a CorruptError, so the scan that Log.Suspect requests decides whether the
// cause is corruption, a failing disk or a concurrent truncation.
func (c *Chunk) Verify() error {
	for i := range c.Ranges {
		if r := &c.Ranges[i]; r.unverified != nil {
			buf := scanBuffers.Get().(*[]byte)
			err := r.verify(*buf, 0)
			scanBuffers.Put(buf)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// VerifyEpoch is the part of Verify that needs the log. It is for a caller that uses only some of the batches, and verifies
// their checksums and order itself.
func (c *Chunk) VerifyEpoch(h batch.Header) error {
	for i := range c.Ranges {
		if source := c.Ranges[i].unverified; source != nil {
			return source.view.verifyEpoch(h)
		}
	}
	return nil
}

// rangeSource is where Read has found a Range.
type rangeSource struct {
	view    *view
	segment *segment
}

// verify verifies the batches of the range. buf already has its first n bytes.
func (r *Range) verify(buf []byte, n int) error {
	s := r.unverified.segment
	reader := headerReader{f: r.File, size: r.Pos + int64(r.Len), buf: buf, pos: r.Pos, n: n, least: s.base}
	for pos := r.Pos; pos < reader.size; {
		h, err := reader.at(pos)
		if err == nil {
			err = reader.verifyBatch(r.unverified.view, pos, h)
		}
		if err != nil {
			return &CorruptError{s.dir, s.base, err}
		}
		pos += int64(h.Size())
	}
	return nil
}

// verifyEnds verifies the piece's position among its neighbours, and the search for offset from that has led to it.
func (p *piece) verifyEnds(v *view, from ident.Offset) error {
	err := p.verifyAround(v, from, p.start, p.start)
	if err == nil && p.end > p.start {
		err = p.verifyAround(v, p.segmentView.next, p.end, p.end)
	}
	return err
}
