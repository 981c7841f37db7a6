package apitable

import "math"

// The memory that a request needs for each entry of an array.
const (
	// FetchPartitionBytes covers a partition in a Fetch request or a fetch session.
	FetchPartitionBytes = 1280
	// entryBytes covers a decoded array entry, the handler's state for it and its entry in the response.
	entryBytes = 512
	// scalarEntryBytes covers an entry that has no counterpart in the response.
	scalarEntryBytes = 64
	// createdTopicBytes allows for the configs that a CreateTopics response lists for each topic (KIP-525).
	createdTopicBytes = 4 << 10
	// txnPartitionBytes covers a partition of AddPartitionsToTxn, whose handler keeps little for it.
	txnPartitionBytes = 192
	// rangeBytes covers a range of offsets of a share group.
	rangeBytes = 192
)

// Layout describes the body of a request or response, without its tagged fields.
type Layout struct {
	MinVersion, MaxVersion int16
	FlexibleFrom           int16
	Fields                 []Field
}

func versions(minVersion, maxVersion int16) Layout {
	return Layout{MinVersion: minVersion, MaxVersion: maxVersion}
}

// flexible sets the first version with compact lengths and tagged fields (KIP-482). It defaults to 0.
func (l Layout) flexible(from int16) Layout {
	l.FlexibleFrom = from
	return l
}

func (l Layout) of(fields ...Field) Layout {
	l.Fields = fields
	return l
}

// Kind is the encoding of a field.
type Kind uint8

// The kinds of fields.
const (
	FixedKind Kind = iota
	StringKind
	BytesKind   // bytes that stay in the request's buffer
	OpaqueKind  // bytes that are decoded later
	RequestKind // bytes that hold another request
	StructKind
	NullableStructKind
	ArrayKind
)

// Field is a field of a message, in the versions that have it.
type Field struct {
	Kind                   Kind
	MinVersion, MaxVersion int16
	Size                   int     // of a fixed field
	EntryCost              int64   // of an array
	Fields                 []Field // the members of a struct, or the entry of an array
}

var (
	// A boolean is an i8.
	i8, i16, i32, i64, uuid = fixed(1), fixed(2), fixed(4), fixed(8), fixed(16)

	str             = newField(StringKind)
	rawBytes        = newField(BytesKind)
	opaqueBytes     = newField(OpaqueKind)
	embeddedRequest = newField(RequestKind)
)

func newField(k Kind, fields ...Field) Field {
	return Field{Kind: k, MaxVersion: math.MaxInt16, Fields: fields}
}

func fixed(size int) Field {
	f := newField(FixedKind)
	f.Size = size
	return f
}

func object(fields ...Field) Field { return newField(StructKind, fields...) }

func nullableObject(fields ...Field) Field { return newField(NullableStructKind, fields...) }

// scalars is an array of numbers or strings.
func scalars(entry Field) Field { return newField(ArrayKind, entry).costing(scalarEntryBytes) }

// array is an array of structs.
func array(fields ...Field) Field { return newField(ArrayKind, object(fields...)).costing(entryBytes) }

func (f Field) costing(bytesPerEntry int64) Field {
	f.EntryCost = bytesPerEntry
	return f
}

func (f Field) from(version int16) Field {
	f.MinVersion = version
	return f
}

func (f Field) upTo(version int16) Field {
	f.MaxVersion = version
	return f
}
