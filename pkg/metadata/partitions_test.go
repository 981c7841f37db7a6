package metadata

import (
	"maps"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestPartitionTableBehavesLikeAnImmutableMap(t *testing.T) {
	indexes := rapid.OneOf(rapid.Int32Range(0, 3*pageSize), rapid.Int32Range(0, math.MaxInt32))
	rapid.Check(t, func(t *rapid.T) {
		tables, models := []partitionTable{{}}, []map[int32]*Partition{{}}
		for range rapid.IntRange(1, 30).Draw(t, "changes") {
			base, index, p := rapid.IntRange(0, len(tables)-1).Draw(t, "base"), indexes.Draw(t, "index"), &Partition{}
			model := maps.Clone(models[base])
			model[index] = p
			tables, models = append(tables, tables[base].with(index, p)), append(models, model)
		}
		for i, table := range tables {
			var order []int32
			for index := range table.all() {
				order = append(order, index)
			}
			if want := slices.Sorted(maps.Keys(models[i])); !slices.Equal(order, want) || table.count != len(want) {
				t.Fatalf("table %d has the indexes %v and counts %d, want %v", i, order, table.count, want)
			}
			for _, index := range append(order, -1, indexes.Draw(t, "lookup")) {
				if p, found := table.get(index); p != models[i][index] || found != (p != nil) {
					t.Fatalf("table %d returns another partition for index %d", i, index)
				}
			}
		}
	})
}
