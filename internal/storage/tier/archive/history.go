package archive

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
)

// ErrNotListed reports an offset outside a manifest, which can lag behind the log.
var ErrNotListed = errors.New("the manifest does not list the offset")

// Stores has the objects of one partition, whose prefix is the root of each store.
type Stores struct {
	Own objstore.Store
	// Source is that of a restore, or nil. It is only read.
	Source objstore.Store
	// MaxBlockBytes limits the memory of a read. Only a single batch makes a block larger than layout.BlockBytes.
	MaxBlockBytes int64
}

// History reads the records of one manifest. It is safe for concurrent use. Errors that wrap layout.ErrInvalid concern only the
// object that they name.
type History struct {
	*layout.Manifest
	Stores
}

func (h History) get(ctx context.Context, e layout.Extent, position, length int64) (io.ReadCloser, error) {
	store := h.Own
	if h.Borrows(e) {
		if store = h.Source; store == nil {
			return nil, errNoSource
		}
	}
	body, err := store.Get(ctx, e.Key(), position, length)
	return body, about(e, err)
}

// objectError is a failure to read an object or a page. A read of offset repeats it.
type objectError struct {
	extent layout.Extent
	offset ident.Offset
	err    error
}

func (e *objectError) Error() string {
	return fmt.Sprintf("%s, with the offsets from %d to %d: %v", e.extent.Key(), e.extent.Base, e.extent.End-1, e.err)
}

func (e *objectError) Unwrap() error { return e.err }

// InvalidBelow returns the end of the offsets that an error of a read has found missing or corrupt.
func InvalidBelow(err error) (end ident.Offset, invalid bool) {
	failure, ok := errors.AsType[*objectError](err)
	if !ok || !errors.Is(err, layout.ErrInvalid) || errors.Is(err, errTooLarge) {
		return 0, false
	}
	return failure.offset + 1, true
}

// about names the object in an error.
func about(e layout.Extent, err error) error { return aboutBlock(e, e.End, err) }

// aboutBlock is about for the block that ends at an offset.
func aboutBlock(e layout.Extent, end ident.Offset, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, objstore.ErrNotFound):
		err = fmt.Errorf("%w: it is missing", layout.ErrInvalid)
	}
	return &objectError{e, min(end, e.End) - 1, err}
}

// fill distinguishes an object that is too short from a response that broke off.
func fill(body io.Reader, data []byte) error {
	for len(data) > 0 {
		n, err := body.Read(data)
		if data = data[n:]; err == io.EOF && len(data) > 0 {
			return fmt.Errorf("%w: it is truncated", layout.ErrInvalid)
		} else if err != nil && len(data) > 0 {
			return err
		}
	}
	return nil
}

// Page returns the objects that a page lists.
func (h History) Page(ctx context.Context, page layout.Extent) ([]layout.Extent, error) {
	data, err := objstore.Read(ctx, h.Own, page.Key(), layout.MaxPageBytes)
	if err != nil {
		return nil, about(page, err)
	}
	objects, err := layout.ParsePage(page, data)
	return objects, about(page, err)
}

// objects returns an object itself, or those of a page.
func (h History) objects(ctx context.Context, e layout.Extent) ([]layout.Extent, error) {
	if e.IsPage() {
		return h.Page(ctx, e)
	}
	return []layout.Extent{e}, nil
}

// indexAt returns the object that contains an offset, and its index.
func (h History) indexAt(ctx context.Context, offset ident.Offset) (layout.Extent, *layout.Index, error) {
	if offset < h.Start || offset >= h.End {
		return layout.Extent{}, nil, ErrNotListed
	}
	objects, err := h.objects(ctx, h.Extents[layout.Find(h.Extents, offset)])
	if err != nil {
		return layout.Extent{}, nil, err
	}
	object := objects[layout.Find(objects, offset)]
	index, err := h.Index(ctx, object)
	return object, index, err
}

// Index returns the index of an object.
func (h History) Index(ctx context.Context, object layout.Extent) (*layout.Index, error) {
	body, err := h.get(ctx, object, object.Bytes, object.IndexBytes)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data := make([]byte, object.IndexBytes)
	if err := fill(body, data); err != nil {
		return nil, about(object, err)
	}
	index, err := layout.ParseIndex(object, data)
	return index, about(object, err)
}

// Blocks reads consecutive blocks with one request.
type Blocks struct {
	io.Closer
	body   io.Reader
	object layout.Extent
}

// OpenBlocks starts reading consecutive blocks of an object. The caller closes the result.
func (h History) OpenBlocks(ctx context.Context, object layout.Extent, blocks []layout.Block) (Blocks, error) {
	first, last := blocks[0], blocks[len(blocks)-1]
	body, err := h.get(ctx, object, first.Position, last.Position+last.Bytes-first.Position)
	return Blocks{body, body, object}, err
}

// Next reads and verifies the next block. data has its size.
func (r Blocks) Next(block layout.Block, data []byte) error {
	if err := fill(r.body, data); err != nil {
		return aboutBlock(r.object, block.End, err)
	}
	return aboutBlock(r.object, block.End, block.Verify(data))
}

// errTooLarge is layout.ErrInvalid for an object that this broker cannot read, although it may be intact.
var errTooLarge = fmt.Errorf("%w", layout.ErrInvalid)

// CheckSize rejects a block that a broker cannot hold in memory.
func (h History) CheckSize(object layout.Extent, block layout.Block) error {
	if block.Bytes > max(h.MaxBlockBytes, layout.BlockBytes) {
		return aboutBlock(object, block.End, fmt.Errorf("%w: it has a batch of %d bytes; raise the brokers' memory limit to 4 times that", errTooLarge, block.Bytes))
	}
	return nil
}

func (h History) block(ctx context.Context, object layout.Extent, block layout.Block) ([]byte, error) {
	if err := h.CheckSize(object, block); err != nil {
		return nil, err
	}
	r, err := h.OpenBlocks(ctx, object, []layout.Block{block})
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data := make([]byte, block.Bytes)
	return data, r.Next(block, data)
}

// Read returns the selected batches of one block, the offset after them, and the aborted transactions among them. It caches nothing.
func (h History) Read(ctx context.Context, s layout.Selection) (batches []byte, next ident.Offset, aborts []log.Abort, err error) {
	object, index, err := h.indexAt(ctx, s.From)
	if err != nil {
		return nil, s.From, nil, err
	}
	data, err := h.block(ctx, object, index.Blocks[index.Find(s.From)])
	if err != nil {
		return nil, s.From, nil, err
	}
	s.Below = min(s.Below, object.End)
	batches, next, err = s.Apply(data)
	return batches, next, layout.Overlapping(index.Aborts, s.From, next), about(object, err)
}
