package layout

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

var writer = Writer{LeaderEpoch: 2, Claim: 5}

func object(base, end ident.Offset) Extent {
	return Extent{Name: writer.Name(base, 1, Records), Base: base, End: end, Bytes: 300, IndexBytes: 82, MaxTimestamp: 9}
}

func exampleManifest() *Manifest {
	return &Manifest{Topic: "t", Start: 5, End: 20, Epochs: []epoch.Entry{{Epoch: 2, Start: 5}}, Extents: []Extent{object(0, 10), object(10, 20)}}
}

func examplePage() (Extent, []byte) { return Fold(writer.Name(0, 2, Page), exampleManifest().Extents) }

func exampleIndex() *Index {
	return &Index{Blocks: []Block{{End: 4, Bytes: 100}, {End: 10, Position: 100, Bytes: 200, MaxTimestamp: 9}}, Aborts: []log.Abort{{ProducerID: 1, First: 2, Marker: 30}}}
}

func wantInvalid(t *testing.T, what string, err error) {
	t.Helper()
	if !errors.Is(err, ErrInvalid) {
		t.Errorf("%s: got %v, want ErrInvalid", what, err)
	}
}

func testDecoder[T any](t *testing.T, data []byte, want T, parse func([]byte) (T, error)) {
	if got, err := parse(data); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, %v; want %+v", got, err, want)
	}
	_, page := examplePage()
	damaged := [][]byte{append(bytes.Clone(data), 0), exampleManifest().Encode(), page, exampleIndex().Encode(object(0, 10).Name)}
	for i := range data {
		changed := bytes.Clone(data)
		changed[i] ^= 1
		damaged = append(damaged, data[:i], changed)
	}
	for _, other := range damaged {
		if _, err := parse(other); !bytes.Equal(other, data) {
			wantInvalid(t, string(other), err)
		}
	}
}

func TestDecodersRejectTruncatedChangedAndForeignObjects(t *testing.T) {
	t.Run("manifest", func(t *testing.T) { testDecoder(t, exampleManifest().Encode(), exampleManifest(), ParseManifest) })
	t.Run("page", func(t *testing.T) {
		page, data := examplePage()
		testDecoder(t, data, exampleManifest().Extents, func(data []byte) ([]Extent, error) { return ParsePage(page, data) })
	})
	t.Run("index", func(t *testing.T) {
		e := object(0, 10)
		testDecoder(t, exampleIndex().Encode(e.Name), exampleIndex(), func(data []byte) (*Index, error) { return ParseIndex(e, data) })
	})
}

func TestNoObjectPassesForAnother(t *testing.T) {
	other := object(0, 10)
	other.Name = Writer{LeaderEpoch: 3, Claim: 6}.Name(0, 1, Records)
	_, err := ParseIndex(object(0, 10), exampleIndex().Encode(other.Name))
	wantInvalid(t, "an index with the same offsets", err)

	page, _ := examplePage()
	for what, objects := range map[string][]Extent{"a page with other offsets": {object(20, 30)}, "a page with the same offsets": {other, object(10, 20)}} {
		_, data := Fold(writer.Name(objects[0].Base, 3, Page), objects)
		_, err = ParsePage(page, data)
		wantInvalid(t, what, err)
	}
	wantInvalid(t, "a block", Block{Checksum: 1}.Verify([]byte("other")))
}

func TestParseManifestRejectsInconsistentContent(t *testing.T) {
	for what, change := range map[string]func(*Manifest){
		"a gap":                    func(m *Manifest) { m.Extents[1].Base++ },
		"an uncovered end":         func(m *Manifest) { m.End++ },
		"an uncovered start":       func(m *Manifest) { m.Extents = m.Extents[1:] },
		"no extents":               func(m *Manifest) { m.Extents = nil },
		"a foreign name":           func(m *Manifest) { m.Extents[0].Name = "../" + m.Extents[0].Name },
		"a negative size":          func(m *Manifest) { m.Extents[0].Bytes = -1 },
		"a huge index":             func(m *Manifest) { m.Extents[0].IndexBytes = MaxIndexBytes + 1 },
		"falling epochs":           func(m *Manifest) { m.Epochs = append(m.Epochs, epoch.Entry{Epoch: 1, Start: 7}) },
		"borrowing beyond the end": func(m *Manifest) { m.BorrowedBelow = m.End + 1 },
	} {
		m := exampleManifest()
		change(m)
		_, err := ParseManifest(m.Encode())
		wantInvalid(t, what, err)
	}
}

// The fuzz targets add the right checksum, or no input would get past it.

func bodyOf(sealed []byte) []byte { return sealed[bytes.IndexByte(sealed, '\n')+1:] }

// checkCovers fails unless Find locates both ends of a range.
func checkCovers(t *testing.T, extents []Extent, from, below ident.Offset) {
	for _, offset := range []ident.Offset{from, below - 1} {
		if i := Find(extents, offset); i == len(extents) || extents[i].Base > offset {
			t.Errorf("accepted %+v, which lacks offset %d", extents, offset)
		}
	}
}

func FuzzParseManifest(f *testing.F) {
	f.Add(bodyOf(exampleManifest().Encode()))
	f.Fuzz(func(t *testing.T, body []byte) {
		if m, err := ParseManifest(append(header(manifestMagic, body), body...)); err != nil {
			wantInvalid(t, "the error", err)
		} else if m.Start < m.End {
			checkCovers(t, m.Extents, m.Start, m.End)
		}
	})
}

func FuzzParsePage(f *testing.F) {
	page, data := examplePage()
	f.Add(bodyOf(data))
	f.Fuzz(func(t *testing.T, body []byte) {
		objects, err := ParsePage(page, append(header(pageMagic+" "+page.Name, body), body...))
		if err != nil {
			wantInvalid(t, "the error", err)
		} else if checkCovers(t, objects, page.Base, page.End); slices.ContainsFunc(objects, Extent.IsPage) {
			t.Errorf("accepted a page in %+v", objects)
		}
	})
}

func FuzzParseIndex(f *testing.F) {
	e := object(0, 10)
	f.Add(exampleIndex().Encode(e.Name)[4:])
	f.Fuzz(func(t *testing.T, body []byte) {
		sum := indexChecksum(e.Name, body)
		data := append([]byte{byte(sum >> 24), byte(sum >> 16), byte(sum >> 8), byte(sum)}, body...)
		if x, err := ParseIndex(e, data); err != nil {
			wantInvalid(t, "the error", err)
		} else if x.Find(e.End-1) == len(x.Blocks) || !bytes.Equal(x.Encode(e.Name), data) {
			t.Errorf("accepted %+v", x)
		}
	})
}
