package metadata

import (
	"cmp"
	"iter"
	"slices"
)

// pageSize is the number of partition indexes on a page. A change copies 1 page and the list of pages.
const pageSize = 64

// partitionTable has a topic's partitions by index. It is an array in pages, because indexes are dense in practice, and
// the controller and the operator read all of them after a broker's failure. It also accepts gaps, as Kafka's image does.
type partitionTable struct {
	pages []partitionPage // sorted by number
	count int
}

type partitionPage struct {
	number int32
	slots  []*Partition // nil for a gap
}

// find returns the position that a page has, or would be inserted at.
func (t partitionTable) find(number int32) (position int, found bool) {
	if int(number) < len(t.pages) && t.pages[number].number == number {
		return int(number), true
	}
	return slices.BinarySearchFunc(t.pages, number, func(p partitionPage, number int32) int { return cmp.Compare(p.number, number) })
}

func (t partitionTable) get(index int32) (*Partition, bool) {
	if index < 0 {
		return nil, false
	}
	position, found := t.find(index / pageSize)
	if !found || int(index%pageSize) >= len(t.pages[position].slots) {
		return nil, false
	}
	p := t.pages[position].slots[index%pageSize]
	return p, p != nil
}

func (t partitionTable) all() iter.Seq2[int32, *Partition] {
	return func(yield func(int32, *Partition) bool) {
		for _, page := range t.pages {
			index := page.number * pageSize
			for _, p := range page.slots {
				if p != nil && !yield(index, p) {
					return
				}
				index++
			}
		}
	}
}

// set writes in place, so no image may share the table. index must not be negative.
func (t *partitionTable) set(index int32, p *Partition) {
	position, found := t.find(index / pageSize)
	if !found {
		t.pages = slices.Insert(t.pages, position, partitionPage{number: index / pageSize})
	}
	page, slot := &t.pages[position], int(index%pageSize)
	for len(page.slots) <= slot {
		page.slots = append(page.slots, nil)
	}
	if page.slots[slot] == nil {
		t.count++
	}
	page.slots[slot] = p
}

// with returns a changed table that shares the other pages with t.
func (t partitionTable) with(index int32, p *Partition) partitionTable {
	t.pages = slices.Clone(t.pages)
	if position, found := t.find(index / pageSize); found {
		t.pages[position].slots = slices.Clone(t.pages[position].slots)
	}
	t.set(index, p)
	return t
}
