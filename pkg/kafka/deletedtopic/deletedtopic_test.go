package deletedtopic

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type ids = []ident.NodeID

func with(t *testing.T, image *metadata.Image, records ...metadata.Record) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(image)
	for _, r := range records {
		if _, err := metadata.TryEncode(nil, r); err != nil {
			t.Fatal(err)
		}
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(0, 0)
}

func withNotes(t *testing.T, image *metadata.Image, notes ...Note) *metadata.Image {
	t.Helper()
	return with(t, image, NoteRecords(image, &Request(notes...).Resources[0])...)
}

func numbered(n int, name, tenant string) Topic {
	return Topic{
		Name: name, ID: ident.UUID{1, byte(n >> 8), byte(n)}, Offset: ident.Offset(n), DeletedAtMs: int64(n) * 1000, Tenant: tenant,
		Partitions: 1, Replicas: 3, Brokers: ids{1, 2, 3},
	}
}

// onePartition has broker 3 out of sync.
var onePartition = []Partition{{Replicas: ids{3, 1, 2}, InSync: ids{2, 1}}}

func TestOnlyAnOfferedIntactReplicaThatWasInSyncIsComplete(t *testing.T) {
	const epoch = 7
	offer := func(state string) Holding { return Holding{Replicas: state, OfferedIn: epoch} }
	type holdings = map[ident.NodeID]Holding
	for name, c := range map[string]struct {
		holdings    holdings
		isr, needed ids
		complete    bool
	}{
		"the former leader leads":    {holdings{1: offer("i"), 2: offer("i"), 3: offer("i")}, ids{2, 1}, nil, true},
		"one is enough":              {holdings{1: offer("i")}, ids{1}, nil, true},
		"intact before corrupt":      {holdings{1: offer("i"), 2: offer("c")}, ids{1}, nil, true},
		"corrupt before suspect":     {holdings{1: offer("c"), 2: offer("s"), 3: offer("i")}, ids{1}, nil, true},
		"corrupt and out of sync":    {holdings{1: offer("-"), 2: offer("-"), 3: offer("c")}, ids{3}, nil, false},
		"a report is no offer":       {holdings{1: {Replicas: "i"}, 2: offer("-"), 3: offer("i")}, ids{3}, ids{1}, false},
		"an offer of an old process": {holdings{1: {Replicas: "i", OfferedIn: epoch - 1}, 2: offer("-"), 3: offer("i")}, ids{3}, ids{1}, false},
		"suspect before out of sync": {holdings{1: offer("s"), 2: offer("-")}, ids{1}, nil, false},
		"the last one may have some": {holdings{1: offer("-"), 2: offer("-")}, nil, ids{3}, false},
		"all are dropped":            {holdings{1: offer("-"), 2: offer("-"), 3: offer("-")}, nil, nil, false},
	} {
		topic := numbered(1, "orders", "")
		image := with(t, metadata.Empty(), topic.Store(onePartition)...)
		for _, id := range topic.Brokers {
			image = with(t, image, &metadata.RegisterBrokerRecord{BrokerID: id, BrokerEpoch: epoch})
		}
		for id, h := range c.holdings {
			image = withNotes(t, image, topic.HoldingNote(id, h))
		}
		plan := topic.Offered(image)
		if !slices.Equal(plan.Partitions[0].ISR, c.isr) || !slices.Equal(plan.Needed, c.needed) || (len(plan.Losses()) == 0) != c.complete {
			t.Errorf("%s: got %+v", name, plan)
		}
	}
}

func TestRemovedBrokerIsNeitherAwaitedNorAssigned(t *testing.T) {
	topic := numbered(1, "orders", "")
	image := with(t, metadata.Empty(), append(topic.Store(onePartition), &metadata.RegisterBrokerRecord{BrokerID: 3, BrokerEpoch: 1})...)
	image = withNotes(t, image, topic.HoldingNote(3, Holding{Replicas: "i", OfferedIn: 1}), topic.HoldingNote(2, Holding{Replicas: "i", OfferedIn: 1}))
	if plan := topic.Offered(image); !reflect.DeepEqual(plan, Plan{Partitions: []Source{{Replicas: ids{3}, ISR: ids{3}}}, Incomplete: []int32{0}}) {
		t.Errorf("got %+v", plan)
	}
}

func TestLargeAssignmentSurvivesAndLeavesNothing(t *testing.T) {
	topic := numbered(1, "orders", "")
	topic.Partitions = 9000
	partitions := slices.Repeat(onePartition, int(topic.Partitions))
	image := with(t, metadata.Empty(), topic.Store(partitions)...)
	if !reflect.DeepEqual(topic.Assignment(image), partitions) {
		t.Error("the assignment has changed")
	}
	image = withNotes(t, image, topic.HoldingNote(1, Holding{Replicas: "i"}), topic.OutcomeNote(5, true))
	if obsolete := ObsoleteNotes(image); len(obsolete) > 0 {
		t.Errorf("%d notes of a kept topic are obsolete", len(obsolete))
	}
	image = with(t, image, topic.Removal(image)...)
	if image = with(t, image, ObsoleteNotes(image)...); Records(image).Len()+Notes(image).Len() > 0 {
		t.Error("records remain")
	}
}

func TestFirstOutcomeOfAProducerCounts(t *testing.T) {
	topic := numbered(1, "orders", "")
	image := with(t, metadata.Empty(), topic.Store(onePartition)...)
	image = withNotes(t, withNotes(t, image, topic.OutcomeNote(5, true)), topic.OutcomeNote(5, false))
	if !(Undo{Offset: topic.Offset}).Committed(image, topic.ID, 5) || (Undo{Offset: topic.Offset + 1}).Committed(image, topic.ID, 5) {
		t.Error("want a commit, for this deletion only")
	}
}

func TestSelectChoosesByNameOrIDAndTenant(t *testing.T) {
	image := metadata.Empty()
	for _, topic := range []Topic{numbered(1, "a", "shop"), numbered(2, "a", "bank"), numbered(3, "a.b", "shop")} {
		image = with(t, image, topic.Store(onePartition)...)
	}
	grants := marks.Backup{Tenants: map[string]string{"shop": "a"}}
	image = with(t, image, marks.BackupRecords(image, &grants.ChangesFrom(marks.Backup{}).Request().Resources[0])...)
	first, second := numbered(1, "a", "").ID.String(), numbered(2, "a", "").ID.String()
	for source, want := range map[marks.TopicSource]ident.Offset{
		{Topic: "a"}: 2, {Topic: first}: 1, {Topic: "a", AtMs: 2000}: 0, {Topic: "a", Prefix: "other"}: 0,
		{Topic: "a", Tenant: "shop"}: 1, {Topic: first, Tenant: "bank"}: 0,
		{Topic: "a", Tenant: "bank"}: 0, {Topic: second, Tenant: "bank"}: 0, // It has lost the prefix since.
	} {
		if got, _ := Select(image, source); got.Offset != want {
			t.Errorf("%+v selects the deletion %d, want %d", source, got.Offset, want)
		}
	}
}

func TestTenantThatDeletesManyTopicsDisplacesOnlyItsOwn(t *testing.T) {
	records := numbered(1, "bank.ledger", "bank").Store(onePartition)
	for n := 2; n <= MaxTopics+1; n++ {
		records = append(records, numbered(n, fmt.Sprint("shop.", n), "shop").Store(onePartition)...)
	}
	if expired := Expired(with(t, metadata.Empty(), records...), 0, time.Hour); len(expired) != 1 || expired[0].Name != "shop.2" {
		t.Errorf("got %+v", expired)
	}
}

func TestRequestedTopicOutlastsItsGracePeriod(t *testing.T) {
	request := marks.TopicRestore{TopicSource: marks.TopicSource{Topic: "a"}, Name: "b"}
	image := with(t, metadata.Empty(), slices.Concat(numbered(1, "a", "").Store(onePartition), numbered(2, "a", "").Store(onePartition))...)
	if expired := Expired(with(t, image, request.Record()), 9000, time.Second); len(expired) != 1 || expired[0].Offset != 1 {
		t.Errorf("got %+v", expired)
	}
}
