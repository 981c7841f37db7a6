package apitable

import (
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	requestBytes = 2 << 10
	// stringCopies allows for the decoded string, its echo in the response, an error message, and forwarding.
	stringCopies = 4
	// taggedFieldBytes covers the map that kmsg allocates for the unknown tagged fields of a struct.
	taggedFieldBytes = 384
	// opaqueExpansion is charged for each byte whose layout is not described.
	opaqueExpansion = 32
)

// EstimateRequest returns the bytes needed to decode, handle and respond to a request, given as its header and body. The
// estimate excludes the encoded request and any part of the response that grows with the cluster. An error means that
// the request is malformed. Estimate does not allocate.
func EstimateRequest(request []byte) (int64, error) {
	w := walker{in: kbin.Reader{Src: request}}
	w.request()
	return w.cost, w.err
}

// walker adds up the cost of the fields that it skips. It reads lengths exactly as kmsg does, so that a request cannot
// look small here and large to the decoder.
type walker struct {
	in       kbin.Reader
	version  int16
	flexible bool
	embedded bool // inside an Envelope
	response bool // nothing quotes its names
	cost     int64
	err      error
}

func (w *walker) ok() bool { return w.err == nil && w.in.Ok() }

func (w *walker) request() {
	key := kmsg.Key(w.in.Int16())
	w.version = w.in.Int16()
	w.in.Int32() // correlation id
	w.cost += requestBytes
	api, known := Served[key]
	l := api.Request
	if !known || w.version < l.MinVersion || w.version > l.MaxVersion {
		w.cost += opaqueExpansion * int64(len(w.in.Src))
		return
	}
	w.skipString() // the client id is never compact
	w.flexible = w.version >= l.FlexibleFrom
	w.skipTaggedFields()
	w.skipStruct(l.Fields)
	if w.err == nil {
		w.err = w.in.Complete()
	}
}

func (w *walker) skipStruct(fields []Field) {
	nameBytes := 0
	for i := range fields {
		if f := &fields[i]; w.version >= f.MinVersion && w.version <= f.MaxVersion {
			nameBytes += w.skipField(f, nameBytes)
		}
	}
	w.skipTaggedFields()
}

// skipField returns the length of a string field and 0 for any other. nameBytes is the length of the strings that
// precede the field in its struct: an error message for each partition may quote the topic's name.
func (w *walker) skipField(f *Field, nameBytes int) int {
	switch f.Kind {
	case FixedKind:
		w.in.Span(f.Size)
	case StringKind:
		return w.skipString()
	case BytesKind:
		w.bytes()
	case RequestKind:
		w.skipEmbeddedRequest()
	case OpaqueKind:
		w.cost += opaqueExpansion * int64(len(w.bytes()))
	case StructKind:
		w.skipStruct(f.Fields)
	case NullableStructKind:
		if w.in.Int8() != -1 {
			w.skipStruct(f.Fields)
		}
	case ArrayKind:
		for n := w.arrayLen(); n > 0 && w.ok(); n-- {
			if w.cost += f.EntryCost; !w.response {
				w.cost += stringCopies * int64(nameBytes)
			}
			w.skipField(&f.Fields[0], 0)
		}
	}
	return 0
}

func (w *walker) skipString() int {
	var n int
	if w.flexible {
		n = int(w.in.Uvarint()) - 1
	} else {
		n = int(w.in.Int16())
	}
	if n > math.MaxInt16 { // Kafka applies this limit to compact strings too
		w.err = fmt.Errorf("string of %d bytes exceeds the limit of %d", n, math.MaxInt16)
		return 0
	}
	n = len(w.in.Span(max(n, 0)))
	w.cost += stringCopies * int64(n)
	return n
}

func (w *walker) skipTaggedFields() {
	if !w.flexible {
		return
	}
	for n := w.in.Uvarint(); n > 0 && w.ok(); n-- {
		w.in.Uvarint() // tag
		w.cost += taggedFieldBytes + opaqueExpansion*int64(len(w.in.Span(int(w.in.Uvarint()))))
	}
}

var errNestedEnvelope = errors.New("envelope contains another envelope")

func (w *walker) skipEmbeddedRequest() {
	if w.embedded {
		w.err = errNestedEnvelope
		return
	}
	request := w.bytes()
	inner := walker{in: kbin.Reader{Src: request}, embedded: true}
	inner.request()
	w.cost += inner.cost
	if inner.err != nil {
		// The handler responds to this with an error code, and decodes the request to find it.
		w.cost += taggedFieldBytes * int64(len(request))
	}
}

func (w *walker) bytes() []byte {
	if w.flexible {
		return w.in.CompactNullableBytes()
	}
	return w.in.NullableBytes()
}

func (w *walker) arrayLen() int32 {
	if w.flexible {
		return w.in.CompactArrayLen()
	}
	return w.in.ArrayLen()
}
