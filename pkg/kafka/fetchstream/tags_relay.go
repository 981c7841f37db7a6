package fetchstream

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/relay"
)

// SetRelayed marks a request whose response may have a relay.Reference in place of its records.
func SetRelayed(tags *kmsg.Tags) { set(tags, relayed, int64(1)) }

// Relayed reports whether SetRelayed has marked a request.
func Relayed(tags *kmsg.Tags) bool {
	_, ok := get(tags, relayed)
	return ok
}

// SetReference adds r to a response.
func SetReference(tags *kmsg.Tags, r relay.Reference) {
	tags.Set(objectKey, []byte(r.Key))
	set(tags, objectChecksum, int64(r.Checksum))
	SetPlace(tags, r.Download)
}

// ReferenceOf returns what SetReference added.
func ReferenceOf(tags *kmsg.Tags) (r relay.Reference, ok bool) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == objectKey {
			r.Key, ok = string(value), true
		}
	})
	checksum, _ := get(tags, objectChecksum)
	r.Checksum = uint32(checksum)
	r.Download, _ = PlaceOf(tags)
	return r, ok
}

// SetPlace adds to a partition of such a response where the object has its records.
func SetPlace(tags *kmsg.Tags, place relay.Range) {
	set(tags, objectAt, place.At)
	set(tags, objectBytes, place.Bytes)
}

// PlaceOf returns what SetPlace added.
func PlaceOf(tags *kmsg.Tags) (relay.Range, bool) {
	at, _ := get(tags, objectAt)
	bytes, ok := get(tags, objectBytes)
	return relay.Range{At: int64(at), Bytes: int64(bytes)}, ok
}
