package requestcost

import "math"

// layout describes the body of one API's request, without its tagged fields.
type layout struct {
	minVersion, maxVersion int16
	flexibleFrom           int16
	fields                 []field
}

func versions(minVersion, maxVersion int16) layout {
	return layout{minVersion: minVersion, maxVersion: maxVersion}
}

func (l layout) flexible(from int16) layout {
	l.flexibleFrom = from
	return l
}

func (l layout) of(fields ...field) layout {
	l.fields = fields
	return l
}

type kind uint8

const (
	fixedKind kind = iota
	stringKind
	bytesKind   // bytes that stay in the request's buffer
	opaqueKind  // bytes that are decoded later
	requestKind // bytes that hold another request
	structKind
	nullableStructKind
	arrayKind
)

type field struct {
	kind                   kind
	minVersion, maxVersion int16
	size                   int     // of a fixed field
	entryCost              int64   // of an array
	fields                 []field // the members of a struct, or the entry of an array
}

var (
	i8, i16, i32, i64, uuid = fixed(1), fixed(2), fixed(4), fixed(8), fixed(16)

	str             = newField(stringKind)
	rawBytes        = newField(bytesKind)
	opaqueBytes     = newField(opaqueKind)
	embeddedRequest = newField(requestKind)
)

func newField(k kind, fields ...field) field {
	return field{kind: k, maxVersion: math.MaxInt16, fields: fields}
}

func fixed(size int) field {
	f := newField(fixedKind)
	f.size = size
	return f
}

func object(fields ...field) field { return newField(structKind, fields...) }

func nullableObject(fields ...field) field { return newField(nullableStructKind, fields...) }

// scalars is an array of numbers or strings.
func scalars(entry field) field { return newField(arrayKind, entry).costing(scalarEntryBytes) }

// array is an array of structs.
func array(fields ...field) field { return newField(arrayKind, object(fields...)).costing(entryBytes) }

func (f field) costing(bytesPerEntry int64) field {
	f.entryCost = bytesPerEntry
	return f
}

func (f field) from(version int16) field {
	f.minVersion = version
	return f
}

func (f field) upTo(version int16) field {
	f.maxVersion = version
	return f
}
