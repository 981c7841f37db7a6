package deadletters

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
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
			delimit(letters, end)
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
		if len(own) > 0 && (metadata != metadataPrefix || offset <= own[len(own)-1]) {
			t.Fatalf("seed %d: all letters are sent, but the commit is %d with %q", seed, offset, metadata)
		}
	}
}

func TestProgressThatCannotBeTrustedHidesNothing(t *testing.T) {
	offset, metadata := settled{{0, 5}, {7, 9}, {20, 30}}.encode()
	for _, c := range []struct {
		metadata string
		logEnd   int64
		want     settled
	}{
		{metadata, 30, settled{{0, 5}, {7, 9}, {20, 30}}},
		{metadata, 25, settled{{0, 5}, {7, 9}}},
		{metadata, 4, nil},
		{"AgI", 30, settled{{0, 5}}},
		{metadataPrefix + "////////////////", 30, settled{{0, 5}}},
	} {
		if got := decodeSettled(offset, c.metadata, c.logEnd); !slices.Equal(got, c.want) {
			t.Errorf("%q in a log of %d: got %v, want %v", c.metadata, c.logEnd, got, c.want)
		}
	}
}

func TestScatteredSelectionIsRejectedBeforeItOverflowsACommit(t *testing.T) {
	letters := make([]Letter, 4000)
	for i := range letters {
		letters[i].ID.Offset = int64(i)
	}
	delimit(letters, int64(len(letters)))
	odd := slices.DeleteFunc(slices.Clone(letters), func(l Letter) bool { return l.ID.Offset%2 == 0 })
	if _, err := (progress{}).after(odd[:1500]); err != nil {
		t.Errorf("1,500 runs: %v", err)
	}
	if _, err := (progress{}).after(odd); !errors.Is(err, errScattered) {
		t.Errorf("2,000 runs: %v", err)
	}
}
