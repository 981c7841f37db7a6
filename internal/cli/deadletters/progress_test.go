package deadletters

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Each round scans a partition as the command does, and redrives a random part of it. New records arrive in between.
func TestProgressHidesExactlyTheLettersThatWereSent(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var own []int64 // The other offsets belong to other queues, or to no record.
		var end, offset int64
		var metadata string
		sent := map[int64]bool{}
		for round := range 6 {
			for range random.IntN(20) {
				if random.IntN(3) > 0 {
					own = append(own, end)
				}
				end++
			}
			stored := decodeSettled(offset, metadata, end)
			var letters []Letter
			for _, at := range own {
				if stored.contains(at) != sent[at] {
					t.Fatalf("seed %d: letter %d was sent: %t, but the progress is %v", seed, at, sent[at], stored)
				} else if at >= stored.first() {
					letters = append(letters, Letter{ID: ID{Offset: at}, Redriven: sent[at]})
				}
			}
			delimit(letters)
			letters = slices.DeleteFunc(letters, func(Letter) bool { return round < 5 && random.IntN(2) == 0 })
			random.Shuffle(len(letters), func(i, j int) { letters[i], letters[j] = letters[j], letters[i] })
			changed, err := progress{0: stored}.after(letters)
			if err != nil {
				t.Fatal(err)
			}
			for _, l := range letters {
				sent[l.ID.Offset] = true
				offset, metadata = changed[0].encode()
			}
		}
		if len(own) > 0 && (len(decodeSettled(offset, metadata, end)) != 1 || offset <= own[len(own)-1]) {
			t.Fatalf("seed %d: all letters are sent, but the commit is %d with %q", seed, offset, metadata)
		}
	}
}

func TestProgressThatCannotBeTrustedHidesNothing(t *testing.T) {
	stored := settled{{0, 5, 0}, {7, 9, 0}, {20, 30, 1e12}}
	_, metadata := stored.encode()
	for _, c := range []struct {
		name, metadata string
		offset, logEnd int64
		want           settled
	}{
		{"an intact log", metadata, 5, 30, stored},
		{"an offset that a restore has lowered", metadata, 3, 100, settled{{0, 3, 0}}},
		{"a log that ends in a span", metadata, 5, 25, nil},
		{"a log that ends before the offset", metadata, 5, 4, nil},
		{"other metadata", "AgI", 5, 30, settled{{0, 5, 0}}},
		{"corrupt metadata", metadataPrefix + "////////////////", 5, 30, settled{{0, 5, 0}}},
	} {
		if got := decodeSettled(c.offset, c.metadata, c.logEnd); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestProgressEndsWhenItsLastLetterIsReplaced(t *testing.T) {
	written := time.UnixMilli(1e12)
	letters := []Letter{{ID: ID{Offset: 2}, Time: written.Add(-time.Minute)}, {ID: ID{Offset: 6}, Time: written}}
	delimit(letters)
	last := Place{"dlq", 0, 6}
	for _, c := range []struct {
		name  string
		found map[Place]*kgo.Record
		kept  bool
	}{
		{"the same letter", map[Place]*kgo.Record{last: {Timestamp: written}}, true},
		{"a deleted letter", nil, true},
		{"a log that has grown again", map[Place]*kgo.Record{last: {Timestamp: written.Add(time.Second)}}, false},
	} {
		p := progress{}
		for _, l := range slices.Backward(letters) {
			offset, metadata := p[0].with(l.settles).encode()
			p[0] = decodeSettled(offset, metadata, 100)
		}
		if got := p.lastLetters("dlq"); !slices.Equal(got, []Place{last}) {
			t.Fatalf("the letters to check are %v", got)
		}
		if p.dropDiverged(c.found); p[0].contains(2) != c.kept || p[0].contains(6) != c.kept {
			t.Errorf("%s: the progress is %v", c.name, p)
		}
	}
}

func TestScatteredSelectionIsRejectedBeforeItOverflowsACommit(t *testing.T) {
	letters := make([]Letter, 4000)
	for i := range letters {
		letters[i].ID.Offset = int64(i)
	}
	delimit(letters)
	odd := slices.DeleteFunc(slices.Clone(letters), func(l Letter) bool { return l.ID.Offset%2 == 0 })
	if _, err := (progress{}).after(odd[:1500]); err != nil {
		t.Errorf("1,500 runs: %v", err)
	}
	if _, err := (progress{}).after(odd); !errors.Is(err, errScattered) {
		t.Errorf("2,000 runs: %v", err)
	}
}
