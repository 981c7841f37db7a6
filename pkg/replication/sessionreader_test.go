package replication

import (
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func at(epoch ident.Epoch, offset ident.Offset) FetchPosition {
	return FetchPosition{Leader: 1, LeaderEpoch: epoch, Offset: offset, LastFetchedEpoch: epoch}
}

func wantRequest(t *testing.T, r ReaderRequest[string], id, epoch int32, ask, forget []string) {
	t.Helper()
	var asked []string
	for _, a := range r.Partitions {
		asked = append(asked, a.Key)
	}
	if r.SessionID != id || r.SessionEpoch != epoch || !slices.Equal(asked, ask) || !slices.Equal(r.Forget, forget) {
		t.Fatalf("request %d/%d asks %v, forgets %v; want %d/%d, %v, %v", r.SessionID, r.SessionEpoch, asked, r.Forget, id, epoch, ask, forget)
	}
}

func TestReaderSendsWhatTheLeaderDoesNotKnow(t *testing.T) {
	s := NewReaderSession[string]()
	s.Want("a", at(1, 0))
	s.Want("b", at(1, 5))
	r := s.Next()
	wantRequest(t, r, 0, 0, []string{"b", "a"}, nil)
	if s.Established() || !s.HandleResponse(&r, 9) || !s.Established() {
		t.Fatal("no session")
	}
	wantRequest(t, s.Next(), 9, 1, nil, nil)
	s.Want("a", at(1, 0)) // as before
	s.Want("c", at(1, 0))
	s.Want("b", at(1, 7))
	s.Want("b", at(1, 8))
	if !s.Changed() {
		t.Fatal("nothing changed")
	}
	wantRequest(t, s.Next(), 9, 2, []string{"c", "b"}, nil)
	s.Drop("a")
	s.Want("d", at(1, 0))
	s.Drop("d") // it was never sent
	wantRequest(t, s.Next(), 9, 3, nil, []string{"a"})
	s.Drop("b")
	s.Want("b", at(1, 8)) // dropped and wanted again: it is sent again, not forgotten
	wantRequest(t, s.Next(), 9, 4, []string{"b"}, nil)
	if s.Changed() || s.Len() != 2 {
		t.Fatalf("%d partitions", s.Len())
	}
}

func TestReaderRestartsALostSession(t *testing.T) {
	s := NewReaderSession[string]()
	s.Want("a", at(1, 0))
	s.Want("b", at(1, 0))
	r := s.Next()
	s.HandleResponse(&r, 9)
	r1 := s.Next()
	s.Drop("b")
	s.Lost(&r1)
	r2 := s.Next()
	wantRequest(t, r2, 9, 0, []string{"a"}, nil) // closes the old session, and requests another
	s.Lost(&r1)                                  // a late response in the old session is ignored
	s.HandleResponse(&r2, 10)
	wantRequest(t, s.Next(), 10, 1, nil, nil)
	s.Lost(&r1)
	wantRequest(t, s.Next(), 10, 2, nil, nil)
	r3 := s.Next()
	if s.HandleResponse(&r3, 11) {
		t.Fatal("an answer in another session passed")
	}
	wantRequest(t, s.Next(), 10, 0, []string{"a"}, nil)
}

func TestReaderOfALeaderWithoutSessionsSendsEverything(t *testing.T) {
	s := NewReaderSession[string]()
	for _, k := range []string{"a", "b", "c"} {
		s.Want(k, at(1, 0))
	}
	var first []string
	for range 3 {
		r := s.Next()
		if len(r.Partitions) != 3 || !r.Full() {
			t.Fatalf("%+v", r)
		}
		first = append(first, r.Partitions[0].Key)
		s.HandleResponse(&r, NoSession)
	}
	if slices.Sort(first); !slices.Equal(first, []string{"a", "b", "c"}) {
		t.Fatalf("first in turn: %v", first)
	}
}

// A response belongs to the position in its own request, which may not be the current one, because several requests
// can be in flight.
func TestReaderUsesAResponseOnlyForItsOwnPosition(t *testing.T) {
	s := NewReaderSession[string]()
	s.Want("a", at(1, 10))
	s.Want("b", at(1, 0))
	full := s.Next()
	s.HandleResponse(&full, 9)
	poll := s.Next() // the leader delays it
	wantQuestion := func(r ReaderRequest[string], key string, want FetchPosition, wantOK bool) {
		t.Helper()
		if got, ok := s.Position(&r, key); got != want || ok != wantOK {
			t.Fatalf("%s: %+v, %v", key, got, ok)
		}
	}
	wantQuestion(poll, "a", at(1, 10), true)
	s.Want("a", at(2, 8))
	wantQuestion(poll, "a", FetchPosition{}, false)
	overtaking := s.Next()
	wantQuestion(poll, "a", FetchPosition{}, false)
	wantQuestion(poll, "b", at(1, 0), true)
	wantQuestion(overtaking, "a", at(2, 8), true)
	s.Drop("a")
	wantQuestion(overtaking, "a", FetchPosition{}, false)
}
