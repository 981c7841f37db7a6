package mirror

import (
	"errors"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestVerifyComparesRecords(t *testing.T) {
	type result = nodeapi.MirrorVerification
	zstd, err := new(batch.Rewriter).Compress(records(0, 40, "a"), batch.Zstd)
	if err != nil {
		t.Fatal(err)
	}
	all := batches(0, 40, "a")
	changed := slices.Concat(records(0, 17, "a"), records(17, 18, "b"), records(18, 40, "a"))
	thinned := slices.Concat(keeping(t, records(0, 10, "a"), 5, 6, 9), batches(20, 40, "a"))
	for name, c := range map[string]struct {
		one, other []byte
		compacted  bool
		want       result
	}{
		"same":                      {all, all, false, result{Next: 35, Equal: 30}},
		"other batches and codec":   {all, zstd, false, result{Next: 35, Equal: 30}},
		"piece ends inside a batch": {all, batches(0, 30, "a")[:len(batches(0, 20, "a"))+70], false, result{Next: 20, Equal: 15}},
		"empty piece":               {all, nil, false, result{Next: 5}},
		"differences out of range":  {all, slices.Concat(records(0, 5, "b"), records(5, 35, "a"), records(35, 40, "b")), false, result{Next: 35, Equal: 30}},
		"changed record":            {all, changed, false, result{Next: 17, Equal: 12, Differs: true}},
		"changed in compacted":      {all, changed, true, result{Next: 17, Equal: 12, Differs: true}},
		"missing record":            {all, thinned, false, result{Next: 7, Equal: 2, Differs: true}},
		"missing in compacted":      {all, thinned, true, result{Next: 35, Equal: 18, Compacted: 12}},
		"commit and abort":          {marker(5, 1, true), marker(5, 1, false), true, result{Next: 5, Differs: true}},
	} {
		c.want.End = 35
		for _, sides := range [][2][]byte{{c.one, c.other}, {c.other, c.one}} {
			got := result{Next: 5, End: 35}
			if err := Verify(&got, sides[0], sides[1], c.compacted, nil); err != nil || got != c.want {
				t.Errorf("%s: got %+v, error %v, want %+v", name, got, err, c.want)
			}
		}
	}
}

func TestVerifyBlamesTheSideThatIsCorrupt(t *testing.T) {
	intact, corrupt := records(0, 10, "a"), records(0, 10, "a")
	corrupt[len(corrupt)-2] ^= 1
	if err := Verify(&nodeapi.MirrorVerification{End: 10}, intact, corrupt, false, nil); !errors.Is(err, ErrInvalid) {
		t.Errorf("corrupt source: error %v", err)
	}
	if err := Verify(&nodeapi.MirrorVerification{End: 10}, corrupt, intact, false, nil); !errors.Is(err, batch.ErrCorrupt) || errors.Is(err, ErrInvalid) {
		t.Errorf("corrupt copy: error %v", err)
	}
}

func TestVerifyContinuesInsideAHugeBatch(t *testing.T) {
	const end = maxVerifiedRecords + 100
	huge, v := records(0, end, ""), nodeapi.MirrorVerification{End: end}
	for _, want := range []int64{maxVerifiedRecords, end} {
		if err := Verify(&v, huge, huge, false, nil); err != nil || v.Differs || v.Equal != want || int64(v.Next) != want {
			t.Fatalf("got %+v, error %v, want %d equal records", v, err, want)
		}
	}
}
