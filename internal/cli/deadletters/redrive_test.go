package deadletters

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
	"github.com/highwater-io/highwater/pkg/share"
)

func TestOnlyAProvenAbsenceOfOtherGroupsPasses(t *testing.T) {
	type result = session.NodeResult[share.Target]
	first := result{Value: share.Target{Shards: 2, Searched: []int32{0}}}
	second := func(target share.Target) result {
		target.Shards, target.Searched = 2, []int32{1}
		return result{Value: target}
	}
	for _, c := range []struct {
		name           string
		results        map[int32]result
		want, withFlag string
	}{
		{"no reader", map[int32]result{0: first, 1: second(share.Target{}), 2: {Err: kerr.BrokerNotAvailable}}, "<nil>", "<nil>"},
		{"a reader", map[int32]result{0: first, 1: second(share.Target{Readers: []string{"audit"}})}, `1 other group ("audit")`, "<nil>"},
		{"a hidden reader", map[int32]result{0: first, 1: second(share.Target{Unnamed: 1})}, "1 other group (1 not shown)", "<nil>"},
		{"a failover", map[int32]result{0: first, 1: first}, "other groups may read", "<nil>"},
		{"an upgrade", map[int32]result{0: first, 1: {Err: brokerquery.ErrUnsupported}}, "other groups may read", "<nil>"},
		{"an old cluster", map[int32]result{0: {Err: brokerquery.ErrUnsupported}}, "upgrade the cluster", "upgrade the cluster"},
		{"compaction", map[int32]result{0: first, 1: second(share.Target{Compacted: true})}, "is compacted", "is compacted"},
	} {
		d, err := combine("jobs", 1, c.results)
		for allow, want := range map[bool]string{false: c.want, true: c.withFlag} {
			if got := fmt.Sprint(cmp.Or(err, d.check(allow))); !strings.Contains(got, want) {
				t.Errorf("%s with --allow-duplicates=%t: got %q, want %q", c.name, allow, got, want)
			}
		}
	}
}

func TestLetterFromATopicOfOthersIsNeitherReadNorSentThere(t *testing.T) {
	letters := []Letter{
		{Origin: Place{"jobs", 1, 0}}, {Origin: Place{"jobs", 0, 5}}, {Origin: Place{"bank", 0, 0}}, {Origin: Place{"bank", 3, 0}, Copy: true},
	}
	for toTopic, want := range map[string]string{"": "jobs/1 jobs/0 ", "retry": "retry/4 retry/4 "} {
		r := Redrive{started: map[string]map[int32]int64{"jobs": {0: 5, 1: 1}, "retry": {2: 0, 4: 0}}, toTopic: toTopic}
		r.admit(letters)
		var got string
		for _, l := range r.Letters {
			topic, partition := r.destination(l)
			got += fmt.Sprintf("%s/%d ", topic, partition)
		}
		if got != want || len(r.Letters)+len(r.Skipped) != len(letters) {
			t.Errorf("--to-topic=%s: got %q and skipped %v, want %q", toTopic, got, r.Skipped, want)
		}
	}
}

func TestInterruptedSelectionNamesTheLettersThatRemain(t *testing.T) {
	r := Redrive{List: List{Letters: []Letter{{ID: ID{"", 0, 1}}, {ID: ID{"", 0, 2}}, {ID: ID{"jobs", 1, 7}}}}, sent: map[ID]bool{{"", 0, 1}: true}}
	if got := r.rest(false); got != " with --id 0/2,jobs/1/7 in place of any other --id" || r.rest(true) != "" {
		t.Errorf("got %q, and %q for a command that resumes by itself", got, r.rest(true))
	}
}

func TestRebuildSendsTheRecordThatFailed(t *testing.T) {
	now, origin, letter := time.UnixMilli(1e12), share.Origin{Group: "workers", Topic: "jobs"}, share.Letter{Offset: 7}
	stored := func(key, value []byte, own ...kgo.RecordHeader) *kgo.Record {
		for _, h := range origin.Headers(letter) {
			own = append(own, kgo.RecordHeader{Key: h.Key, Value: h.Value})
		}
		return &kgo.Record{Key: key, Value: value, Headers: own, Timestamp: now}
	}
	k, v, trace := []byte("k"), []byte("v"), kgo.RecordHeader{Key: "trace"}
	for _, c := range []struct {
		name, toTopic    string
		stored, original *kgo.Record
		want             string
	}{
		{"a copy", "", stored(k, v, trace), &kgo.Record{Key: k, Value: v, Headers: []kgo.RecordHeader{trace}}, `key="k" value="v" null=false headers=3`},
		{"a forged value", "", stored(k, v), &kgo.Record{Key: k, Value: k}, "differs from the record"},
		{"a forged key", "", stored(k, nil), &kgo.Record{Key: v}, "differs from the record"},
		{"a forged header", "", stored(k, v, trace), &kgo.Record{Key: k, Value: v}, "differs from the record"},
		{"a copy without an original", "", stored(k, v), nil, "pass --to-topic jobs"},
		{"a copy for a named topic", "jobs", stored(k, v, trace), nil, `key="k" value="v" null=false headers=3`},
		{"a second failure", "retry", stored(k, v, kgo.RecordHeader{Key: groupHeader}, kgo.RecordHeader{Key: originHeader}), nil, "headers=2"},
		{"no copy", "", stored(nil, nil), &kgo.Record{Key: k, Value: v, Timestamp: now}, `key="k" value="v"`},
		{"a key for compaction", "", stored(origin.Key(letter), v), &kgo.Record{Value: v}, `key="" value="v"`},
		{"a tombstone that was emptied", "", stored(k, []byte{}), &kgo.Record{Key: k}, `key="k" value="" null=true`},
		{"a tombstone that retention has deleted", "retry", stored(k, nil), nil, `key="k" value="" null=true`},
		{"a tombstone that was replaced", "retry", stored(k, nil), &kgo.Record{Key: v, Value: v}, `key="k" value="" null=true`},
		{"nothing left", "", stored(origin.Key(letter), []byte{}), nil, "no longer has the record"},
		{"a producer with a fast clock", "", stored(nil, nil), &kgo.Record{Value: v, Timestamp: now.Add(time.Hour)}, `value="v"`},
		{"a recreated topic", "", stored(nil, nil), &kgo.Record{Value: v, Timestamp: now.Add(time.Hour + time.Second)}, "newer than the letter"},
	} {
		l, _, _ := parse(c.stored, origin.Group)
		redrive := Redrive{List: List{Queue: origin.Group}, toTopic: c.toTopic}
		r, err := redrive.rebuild(l, c.stored, c.original)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("key=%q value=%q null=%t headers=%d", r.Key, r.Value, r.Value == nil, len(r.Headers))
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestARecreatedTopicsRecordIsNotTakenForTheOneThatFailed(t *testing.T) {
	now, origin := time.UnixMilli(1e12), share.Origin{Group: "workers", Topic: "jobs", TopicID: ident.UUID{1}}
	stored := &kgo.Record{Timestamp: now}
	for _, h := range origin.Headers(share.Letter{}) {
		stored.Headers = append(stored.Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
	}
	l, _, _ := parse(stored, origin.Group)
	for _, c := range []struct {
		name, toTopic string
		present       ident.UUID
		age           time.Duration
		want          string
	}{
		{"a producer with a fast clock", "", origin.TopicID, -2 * time.Hour, "<nil>"},
		{"a newer record", "jobs", ident.UUID{2}, -time.Millisecond, "newer than the letter"},
		{"an older record", "", ident.UUID{2}, time.Millisecond, "pass --to-topic jobs"},
		{"an older record for a retry topic", "retry", ident.UUID{2}, time.Millisecond, "pass --to-topic jobs"},
		{"a confirmed copy of the topic", "jobs", ident.UUID{2}, time.Millisecond, "<nil>"},
	} {
		r := Redrive{List: List{Queue: origin.Group}, toTopic: c.toTopic, topicIDs: map[string]ident.UUID{"jobs": c.present}}
		if _, err := r.rebuild(l, stored, &kgo.Record{Timestamp: now.Add(-c.age)}); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %s", c.name, err, c.want)
		}
	}
}
