package replication

import (
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"pgregory.net/rapid"
)

// consume is a fetch of a consumer that reads from any replica.
func (b *bench) consume(epoch ident.Epoch, offset ident.Offset, rack string) ReadResult {
	b.step(Fetch{Token: 7, Replica: -1, LeaderEpoch: epoch, Offset: offset, LastFetchedEpoch: -1, LogStart: -1, Rack: rack})
	return b.out.ReadResults[0]
}

func (b *bench) racks(one, two, three string) {
	b.cluster[1], b.cluster[2], b.cluster[3] = Broker{Epoch: 101, Rack: one}, Broker{Epoch: 102, Rack: two}, Broker{Epoch: 103, Rack: three}
}

// KAFKA-14372, KAFKA-15390: consumers were sent to replicas that lagged or were fenced.
func TestConsumerIsRedirectedOnlyToASuitableReplicaInItsRack(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*bench)
		offset ident.Offset
		rack   string
		want   ident.NodeID
	}{
		{"in sync", func(*bench) {}, 10, "b", 2},
		{"no rack", func(*bench) {}, 10, "", ident.NoNode},
		{"nobody of this rack", func(*bench) {}, 10, "z", ident.NoNode},
		{"the leader is there", func(b *bench) { b.racks("b", "b", "c") }, 10, "b", ident.NoNode},
		{"the leader's rack is not known", func(b *bench) { b.racks("", "b", "c") }, 10, "b", 2},
		{"out of the ISR", func(*bench) {}, 10, "c", ident.NoNode},
		{"fenced", func(b *bench) { b.cluster[2] = Broker{Epoch: 102, Rack: "b", Fenced: true} }, 10, "b", ident.NoNode},
		{"shutting down", func(b *bench) { b.cluster[2] = Broker{Epoch: 102, Rack: "b", ShuttingDown: true} }, 10, "b", ident.NoNode},
		{"restarted, not yet heard", func(b *bench) { b.cluster[2] = Broker{Epoch: 202, Rack: "b"} }, 10, "b", ident.NoNode},
		{"does not have the offset yet", func(b *bench) { b.produce(2, 1, 5) }, 23, "b", ident.NoNode},
		{"has deleted the offset", func(b *bench) { b.fetchAt(2, 20, 12) }, 10, "b", ident.NoNode},
		{"the one of two that is further", func(b *bench) {
			b.racks("a", "b", "b")
			b.step(MetadataChanged{Leader: 1, LeaderEpoch: 5, PartitionEpoch: 21, Replicas: []ident.NodeID{1, 2, 3}, ISR: []ident.NodeID{1, 2, 3}, MinISR: 1})
			b.produce(2, 1, 5)
			b.fetchAt(3, 25, 0)
		}, 10, "b", 3},
	} {
		b := newBench(Config{})
		b.racks("a", "b", "c")
		b.lead(1, 1, 2)
		b.produce(1, 1, 20)
		b.fetchAt(2, 20, 0)
		b.fetchAt(3, 20, 0) // caught up, with its proposal still pending
		c.change(b)
		a := b.consume(5, c.offset, c.rack)
		if a.Code != None || a.Redirect != (c.want != ident.NoNode) || a.Preferred != c.want {
			t.Errorf("%s: %+v, want %d", c.name, a, c.want)
		}
		if a.Redirect && a.Below != a.From {
			t.Errorf("%s: records beside a redirection: %+v", c.name, a)
		}
	}
}

// followed is a follower of epoch 5 whose log ends at 30 and of which its leader has committed 20.
func followed() *bench {
	b := newBench(Config{})
	b.follow(5, 20)
	p, _ := b.r.NextFetch()
	b.step(FetchResponse{
		LeaderEpoch: 5, Offset: p.Offset, LastFetchedEpoch: p.LastFetchedEpoch, HighWatermark: 20, Diverging: NoEpochEnd,
		Batches: []Batch{{0, 20, 4}, {20, 30, 5}},
	})
	return b
}

// The cases of KIP-392, and KIP-320's at a follower.
func TestFollowerServesConsumersBelowItsHighWatermark(t *testing.T) {
	for _, c := range []struct {
		name   string
		epoch  ident.Epoch
		offset ident.Offset
		change func(*bench)
		code   Code
		below  ident.Offset
		back   bool // to the leader
	}{
		{"committed", 5, 3, nil, None, 20, false},
		{"no epoch", -1, 3, nil, None, 20, false},
		{"at the high watermark", 5, 20, nil, None, 20, false},
		{"here, not known to be committed", 5, 25, nil, None, 25, false},
		{"at the end", 5, 30, nil, None, 30, false},
		{"committed by the leader, not here", 5, 43, func(b *bench) { b.leaderResponds(40, 45) }, None, 43, true},
		{"nobody's", 5, 50, nil, None, 50, true},
		{"below the log's start", 5, 3, func(b *bench) { b.log.start = 5 }, None, 3, true},
		{"an older leader's", 4, 3, nil, FencedLeaderEpoch, 3, false},
		{"a leader's that is not known here", 6, 3, nil, UnknownLeaderEpoch, 3, false},
		{"out of the ISR", 5, 3, func(b *bench) { b.meta(21, []ident.NodeID{2, 3}) }, None, 3, true},
		{"of a new leader that has not confirmed the log", 6, 3, func(b *bench) { b.follow(6, 22) }, None, 3, true},
		{"no leader", 6, 3, func(b *bench) {
			b.step(MetadataChanged{Leader: ident.NoNode, LeaderEpoch: 6, PartitionEpoch: 22, Replicas: []ident.NodeID{1, 2, 3}, ISR: []ident.NodeID{1}})
		}, NotLeaderOrFollower, 3, false},
		{"the log is lost", 5, 3, func(b *bench) { b.step(DirFailed{}) }, KafkaStorageError, 3, false},
	} {
		b := followed()
		if c.change != nil {
			c.change(b)
		}
		a := b.consume(c.epoch, c.offset, "b")
		if a.Code != c.code || a.Below != c.below || a.Diverging != NoEpochEnd || a.Redirect != c.back || c.back && a.Preferred != 2 {
			t.Errorf("%s: %+v", c.name, a)
		}
	}
	b := followed()
	if a := b.consume(5, 3, ""); a.Code != NotLeaderOrFollower {
		t.Errorf("a consumer without a rack: %+v", a)
	}
	if b.step(Fetch{Replica: 3, BrokerEpoch: 103, LeaderEpoch: 5, Offset: 3, LastFetchedEpoch: -1, Rack: "b"}); b.out.ReadResults[0].Code != NotLeaderOrFollower {
		t.Errorf("a follower reads from a follower: %+v", b.out.ReadResults[0])
	}
	b.step(Fetch{Replica: -1, LeaderEpoch: 5, Offset: 15, LastFetchedEpoch: 3, Rack: "b"})
	if a := b.out.ReadResults[0]; a.Code != OffsetOutOfRange && a.Diverging == NoEpochEnd {
		t.Errorf("another history below the high watermark is taken for this one: %+v", a)
	}
	if _, code := b.r.EpochEnd(4, 5); code != FencedLeaderEpoch {
		t.Errorf("OffsetForLeaderEpoch of an old epoch: %v", code)
	}
	if _, code := b.r.EpochEnd(6, 5); code != UnknownLeaderEpoch {
		t.Errorf("OffsetForLeaderEpoch of an epoch that is not known: %v", code)
	}
	if _, code := b.r.EpochEnd(5, 5); code != NotLeaderOrFollower {
		t.Errorf("OffsetForLeaderEpoch at a follower: %v", code)
	}
}

func TestConsumerThatWaitsAtAFollowerIsWoken(t *testing.T) {
	for name, event := range map[string]func(*bench){
		"the high watermark moves": func(b *bench) { b.leaderResponds(30, 25) },
		"out of the ISR":           func(b *bench) { b.meta(21, []ident.NodeID{2, 3}) },
		"another leader":           func(b *bench) { b.follow(6, 22) },
		"it leads": func(b *bench) {
			b.step(MetadataChanged{Leader: 1, LeaderEpoch: 6, PartitionEpoch: 22, Replicas: []ident.NodeID{1, 2, 3}, ISR: []ident.NodeID{1}})
		},
		"its log is lost": func(b *bench) { b.step(DirFailed{}) },
		"its log begins anew": func(b *bench) {
			p, _ := b.r.NextFetch()
			b.step(FetchResponse{
				LeaderEpoch: 5, Offset: p.Offset, LastFetchedEpoch: p.LastFetchedEpoch, Code: OffsetOutOfRange,
				LeaderLogStart: 40, Diverging: EpochEnd{Epoch: 5, End: 60},
			})
		},
	} {
		b := followed()
		f := Fetch{Token: 7, Replica: -1, LeaderEpoch: 5, Offset: 20, LastFetchedEpoch: -1, Rack: "b"}
		b.step(DelayFetch{Fetch: f, Seen: 20})
		if len(b.out.Wake) != 0 {
			t.Fatalf("%s: woken at once", name)
		}
		if event(b); !slices.Equal(b.out.Wake, []Token{7}) {
			t.Errorf("%s: woken %v", name, b.out.Wake)
		}
	}
}

// A change between the evaluation of a consumer's fetch and its delay must not be missed.
func TestConsumerIsNotDelayedAtAFollowerThatLeftTheISR(t *testing.T) {
	b := followed()
	b.meta(21, []ident.NodeID{2, 3})
	b.step(DelayFetch{Fetch: Fetch{Token: 7, Replica: -1, LeaderEpoch: 5, Offset: 20, LastFetchedEpoch: -1, Rack: "b"}, Seen: 20})
	if !slices.Equal(b.out.Wake, []Token{7}) {
		t.Errorf("woken %v", b.out.Wake)
	}
}

// A follower's records above its high watermark may not be the leader's, so their epochs prove no divergence.
func TestFollowerComparesNoEpochsAboveItsHighWatermark(t *testing.T) {
	b := followed()
	b.step(Fetch{Replica: -1, LeaderEpoch: 5, Offset: 25, LastFetchedEpoch: 4, Rack: "b"})
	if a := b.out.ReadResults[0]; a.Code != None || a.Redirect || a.Diverging != NoEpochEnd || a.Below != 25 {
		t.Errorf("got %+v", a)
	}
}

// KAFKA-9731: without new records, a follower learned the high watermark only when its fetch timed out, and its
// consumers waited that long.
func TestReadReplicaLearnsTheHighWatermarkImmediately(t *testing.T) {
	b := newBench(Config{})
	b.racks("a", "b", "c")
	b.lead(1, 1, 2, 3)
	b.produce(1, 1, 20)
	b.fetchAt(2, 20, 0)
	park := func(id ident.NodeID, token Token, end ident.Offset) {
		b.step(DelayFetch{
			Fetch: Fetch{Token: token, Replica: id, BrokerEpoch: 100 + int64(id), LeaderEpoch: 5, Offset: end, LogStart: -1},
			Seen:  b.log.end,
		})
	}
	park(2, 11, 20)
	if a := b.fetchAt(3, 20, 0); a.HighWatermark != 20 || len(b.out.Wake) != 0 {
		t.Fatalf("nobody reads from a follower: %+v, woken %v", a, b.out.Wake)
	}
	if a := b.consume(5, 20, "b"); a.Preferred != 2 || !slices.Equal(b.out.Wake, []Token{11}) {
		t.Fatalf("sent to %d; woken %v: it does not know the high watermark yet", a.Preferred, b.out.Wake)
	}
	if a := b.fetchAt(2, 20, 0); !a.ReadReplica {
		t.Fatal("the follower is not known to serve")
	}
	b.produce(2, 1, 5)
	b.fetchAt(2, 25, 0)
	park(2, 12, 25)
	if a := b.fetchAt(3, 25, 0); a.ReadReplica || !slices.Equal(b.out.Wake, []Token{12}) {
		t.Fatalf("woken %v of a high watermark at %d", b.out.Wake, b.r.HighWatermark())
	}
	s := NewFetchSession[int](1)
	p, _ := s.Put(FetchKey{}, Fetch{}, 1)
	if a := (ReadResult{HighWatermark: 25, ReadReplica: true}); !p.Urgent(a) || !p.MustSend(a, false) {
		t.Error("it is not told")
	} else if p.MarkSent(a); p.Urgent(a) {
		t.Error("it is told again")
	} else if s.Put(FetchKey{}, Fetch{Offset: 25}, 1); p.Urgent(a) {
		t.Error("its next question forgets what it was told")
	}
	if p.Urgent(ReadResult{HighWatermark: 26}) {
		t.Error("one that nobody reads from is woken at every move")
	}
}

// Consumers read only below the high watermarks of the replica and its leader. A record that was read stays below the
// high watermark unless the log is truncated.
func TestConsumersReadOnlyCommittedRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := newBench(Config{})
		b.racks("a", "b", "c")
		epoch, change := ident.Epoch(5), int32(20)
		b.follow(epoch, change)
		said := ident.Offset(0) // the last high watermark that the leader reported
		read := func(t *rapid.T) {
			asked := epoch - ident.Epoch(rapid.SampledFrom([]int{0, 0, 0, 1, -1}).Draw(t, "behind"))
			offset := ident.Offset(rapid.IntRange(0, int(b.log.end)+2).Draw(t, "offset"))
			a := b.consume(asked, offset, rapid.SampledFrom([]string{"", "a", "b", "c"}).Draw(t, "rack"))
			hw := b.r.HighWatermark()
			if b.r.Role() == Follower {
				hw = min(hw, said)
			}
			switch {
			case a.Code == None && asked != epoch:
				t.Fatalf("epoch %d of %d is served", asked, epoch)
			case a.Below > max(offset, hw), a.Code != None && a.Below != offset, a.Redirect && a.Below != offset:
				t.Fatalf("offset %d reads below %d, high watermark %d: %+v", offset, a.Below, hw, a)
			case a.Redirect && a.Preferred == 1:
				t.Fatalf("sent to where it is: %+v", a)
			case a.Code == None && !a.Redirect && offset < hw && a.Below != hw:
				t.Fatalf("offset %d reads below %d, high watermark %d: records are kept back", offset, a.Below, hw)
			case a.Redirect && (b.r.Role() != Follower || a.Preferred != 2) && !slices.Contains(b.r.Metadata().ISR, a.Preferred):
				t.Fatalf("%s of ISR %v sends to %d", b.r.Role(), b.r.Metadata().ISR, a.Preferred)
			}
			if o, code := b.r.LatestOffset(); code == None && (o > hw || b.r.Role() != Leader || o < b.r.EpochStart()) {
				t.Fatalf("latest offset %d, high watermark %d, epoch from %d", o, hw, b.r.EpochStart())
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"read": read,
			"lead": func(t *rapid.T) {
				epoch++
				change++
				isr := rapid.SampledFrom([][]ident.NodeID{{1}, {1, 2}, {1, 2, 3}}).Draw(t, "isr")
				b.step(MetadataChanged{Leader: 1, LeaderEpoch: epoch, PartitionEpoch: change, Replicas: []ident.NodeID{1, 2, 3}, ISR: isr, MinISR: 1})
			},
			"follow": func(t *rapid.T) {
				epoch++
				change++
				b.follow(epoch, change)
			},
			"shrink": func(t *rapid.T) {
				change++
				m := b.r.Metadata()
				m.PartitionEpoch, m.ISR = change, []ident.NodeID{m.Leader}
				b.step(m)
			},
			"produce": func(t *rapid.T) { b.produce(9, 1, rapid.IntRange(1, 5).Draw(t, "records")) },
			"acknowledge": func(t *rapid.T) {
				id := ident.NodeID(rapid.IntRange(2, 3).Draw(t, "follower"))
				b.step(Fetch{Replica: id, BrokerEpoch: 100 + int64(id), LeaderEpoch: epoch, LastFetchedEpoch: -1, Offset: ident.Offset(rapid.IntRange(int(b.log.start), int(b.log.end)).Draw(t, "end"))})
			},
			"leader says": func(t *rapid.T) {
				p, ok := b.r.NextFetch()
				if !ok {
					return
				}
				r := FetchResponse{LeaderEpoch: epoch, Offset: p.Offset, LastFetchedEpoch: p.LastFetchedEpoch, Diverging: NoEpochEnd, HighWatermark: p.Offset + ident.Offset(rapid.IntRange(-3, 9).Draw(t, "hw"))}
				switch rapid.IntRange(0, 3).Draw(t, "kind") {
				case 0:
					r.Diverging = EpochEnd{Epoch: max(b.log.LatestEpoch(), 0), End: max(0, p.Offset-2)}
				case 1, 2:
					r.Batches = []Batch{{p.Offset, p.Offset + 4, epoch}}
				}
				if b.step(r); r.Diverging == NoEpochEnd {
					said = r.HighWatermark
				}
			},
		})
	})
}
