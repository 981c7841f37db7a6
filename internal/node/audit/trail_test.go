package audit

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

type fixture struct {
	*Trail
	t         *testing.T
	log       strings.Builder
	deletions []nodeapi.Deletion
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t}
	f.Trail = New(slog.New(slog.NewTextHandler(&f.log, nil)), func(d nodeapi.Deletion) { f.deletions = append(f.deletions, d) })
	return f
}

// take returns the lines since its last call, from the key event on.
func (f *fixture) take() (lines []string) {
	for text := range strings.Lines(f.log.String()) {
		_, text, _ = strings.Cut(strings.TrimSuffix(text, "\n"), " msg=audit ")
		lines = append(lines, text)
	}
	f.log.Reset()
	return lines
}

// expect checks that the new lines, in any order, contain one text each.
func (f *fixture) expect(want ...string) {
	f.t.Helper()
	got := f.take()
	missing := slices.ContainsFunc(want, func(text string) bool {
		return !slices.ContainsFunc(got, func(l string) bool { return strings.Contains(l, text) })
	})
	if missing || len(got) != len(want) {
		f.t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func user(name string) wire.Principal { return wire.Principal{Type: "User", Name: name} }

// serve responds to a request of User:a.
func (f *fixture) serve(api *API, body kmsg.Request, resp kmsg.Response, edits ...func(*wire.Request)) {
	req := wire.NewRequest(f.t.Context(), wire.Header{Key: body.Key()}, body, user("a"), nil, func([]byte, error) {})
	req.Listener, req.RemoteAddr = wire.External, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 1}
	for _, edit := range edits {
		edit(req)
	}
	f.Watch(req, api)
	req.Reply(resp)
}

func (f *fixture) deleteTopic(name string, code int16, edits ...func(*wire.Request)) {
	f.serve(DeleteTopics, &kmsg.DeleteTopicsRequest{}, &kmsg.DeleteTopicsResponse{Topics: []kmsg.DeleteTopicsResponseTopic{{Topic: &name, ErrorCode: code}}}, edits...)
}

func (f *fixture) deleteRecords(name string, before int64) {
	f.serve(DeleteRecords, &kmsg.DeleteRecordsRequest{}, &kmsg.DeleteRecordsResponse{Topics: []kmsg.DeleteRecordsResponseTopic{
		{Topic: name, Partitions: []kmsg.DeleteRecordsResponseTopicPartition{{LowWatermark: before}}},
	}})
}

func (f *fixture) deny(principal, topic string) {
	f.Denied(&wire.Access{
		Principal: user(principal), Key: kmsg.Fetch.Int16(), Operation: wire.OpRead, Resource: wire.Resource{Type: wire.ResourceTopic, Name: topic},
	}, "no ACL allows it", false)
}

func TestRepetitionsAreCounted(t *testing.T) {
	f := newFixture(t)
	for range 5 {
		f.deny("a", "t")
	}
	f.expect(`event=denial outcome=rejected principal=User:a api=Fetch operation=READ resourceType=TOPIC resource=t reason="no ACL allows it"`)
	f.Flush()
	f.expect("event=denial outcome=rejected count=4 principal=User:a")
	f.Flush()
	f.expect()
	f.deny("a", "t")
	f.expect("outcome=rejected principal=User:a")
}

func TestFloodIsBoundedAndHidesNothingElse(t *testing.T) {
	f, padding := newFixture(t), strings.Repeat("x", 2000)
	for principal := range 15 {
		for i := range 2 * maxPerSource {
			f.deny(fmt.Sprint(principal), fmt.Sprint(i, "\n", padding))
		}
	}
	for i := range maxSubjects + 7 {
		f.Rejected(wire.Rejection{RemoteAddr: &net.TCPAddr{IP: net.IPv4(10, 1, byte(i>>8), byte(i))}, Err: errors.New(padding)})
	}
	if bytes, lines := f.log.Len(), len(f.take()); lines != 2*maxSubjects+5 || bytes > 1000*lines {
		t.Errorf("%d lines of %d bytes in total", lines, bytes)
	}
	f.deny("quiet", "t")
	f.deleteTopic("orders", 0, func(req *wire.Request) { req.Principal = user("0") })
	f.expect("principal=User:quiet", "outcome=applied principal=User:0")

	f.Flush()
	if got := f.take(); len(got) != 16 || !slices.Contains(got, "event=denial outcome=omitted count=100 principal=User:0") ||
		!slices.Contains(got, "event=login outcome=omitted count=7") {
		t.Errorf("summaries: %q", got)
	}
	if n := len(f.denials.subjects) + len(f.denials.sources) + len(f.logins.subjects) + len(f.logins.sources); n > 0 {
		t.Errorf("%d entries remain", n)
	}
}

func TestClientTextCannotForgeALine(t *testing.T) {
	f := newFixture(t)
	f.deleteTopic("t", 0, func(req *wire.Request) { req.ClientID = new("x\" principal=User:b\nmsg=audit\x1b[2J\u2028") })
	f.expect(`principal=User:a host=10.0.0.1 api=DeleteTopics resourceType=TOPIC resource=t clientId="x\" principal=User:b\nmsg=audit\x1b[2J\u2028"`)
}

func TestOutcomes(t *testing.T) {
	f := newFixture(t)
	for range 2 {
		f.deleteTopic("denied", kerr.TopicAuthorizationFailed.Code)
		f.deleteTopic("retained", kerr.PolicyViolation.Code)
		f.deleteTopic("doubtful", kerr.NotController.Code)
	}
	f.expect("outcome=rejected principal=User:a host=10.0.0.1 api=DeleteTopics resourceType=TOPIC resource=retained error=POLICY_VIOLATION",
		"outcome=unknown", "resource=doubtful error=NOT_CONTROLLER")
	want := nodeapi.Deletion{Of: nodeapi.DeletedTopic, Name: "doubtful", Principal: "User:a", Host: netip.MustParseAddr("10.0.0.1"), InDoubt: true}
	if !slices.Equal(f.deletions, []nodeapi.Deletion{want}) {
		t.Errorf("deletions: %+v", f.deletions)
	}
}

func TestOnlyDeletionsOfClientsAreReportedAndRecordsDisplaceNoTopic(t *testing.T) {
	f := newFixture(t)
	f.deleteTopic("by-operator", 0, func(req *wire.Request) { req.Principal.Type, req.Forwarded = "Operator", true })
	f.deleteTopic("by-plaintext-operator", 0, func(req *wire.Request) { req.Principal, req.Listener = wire.Anonymous, wire.Controller })
	f.deleteRecords("nothing", 0)
	for i := range 2 * (maxPerSource + 3) {
		f.deleteRecords(fmt.Sprint(i/2), int64(i+1))
	}
	f.deleteTopic("orders", 0)
	if lines := len(f.take()); lines != 2*(maxPerSource+3)+4 {
		t.Errorf("%d lines", lines)
	}
	f.Flush()
	omitted := nodeapi.Deletion{Of: nodeapi.DeletedRecords, Principal: "User:a", Omitted: 6}
	if d := f.deletions; len(d) != maxPerSource+2 || d[0].Name != "0" || d[maxPerSource].Name != "orders" || d[maxPerSource+1] != omitted {
		t.Errorf("deletions: %+v", d)
	}
}

func TestOffsetResetIsLoggedAndCommitsAreNot(t *testing.T) {
	f := newFixture(t)
	commit := func(generation int32, port int, offset int64) {
		f.serve(OffsetCommit, &kmsg.OffsetCommitRequest{Group: "g", Generation: generation, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 2, Offset: offset, Metadata: new("private")}}},
		}}, &kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{{Partitions: make([]kmsg.OffsetCommitResponseTopicPartition, 1)}}},
			func(req *wire.Request) { req.RemoteAddr.(*net.TCPAddr).Port = port })
	}
	for offset := range int64(10) {
		commit(3, 1, offset)  // a member
		commit(-1, 2, offset) // a consumer that assigns its own partitions
	}
	f.expect(`api=OffsetCommit resourceType=GROUP resource=g details="t-2=0"`)
	commit(-1, 3, 4)
	f.expect(`details="t-2=4"`)
	f.Flush()
	f.expect(`count=9 principal=User:a host=10.0.0.1 api=OffsetCommit resourceType=GROUP resource=g details="t-2=9"`)
}

func TestConfigsAreLoggedWithoutSecretsOrInternalState(t *testing.T) {
	f := newFixture(t)
	type config = kmsg.IncrementalAlterConfigsRequestResourceConfig
	alter := func(name string, code int16, validateOnly bool, configs ...config) {
		f.serve(IncrementalAlterConfigs, &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: validateOnly, Resources: []kmsg.IncrementalAlterConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name, Configs: configs},
		}}, &kmsg.IncrementalAlterConfigsResponse{Resources: []kmsg.IncrementalAlterConfigsResponseResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name, ErrorCode: code, ErrorMessage: new("hunter2")},
		}})
	}
	alter(marks.BackupResource, 0, false, config{Name: "a", Value: new("1")})
	alter("1", 0, true, config{Name: "a", Value: new("1")})
	alter("1", kerr.InvalidConfig.Code, false, config{Name: "a", Value: new("hunter2")})
	alter("", 0, false, config{Name: "a", Value: new("1")}, config{Name: "b", Op: kmsg.IncrementalAlterConfigOpDelete, Value: new("hunter2")},
		config{Name: "c", Op: kmsg.IncrementalAlterConfigOpAppend, Value: new("2")}, config{Name: "sasl.jaas.config", Value: new("hunter2")})
	if strings.Contains(f.log.String(), "hunter2") {
		t.Error("a secret is logged")
	}
	f.expect("resource=1 error=INVALID_CONFIG", `resourceType=BROKER resource=(default) details="a=1, b deleted, c+=2, sasl.jaas.config=(hidden)"`)

	padded := slices.Repeat([]config{{Name: "a", Value: new(strings.Repeat(" ", 10_000))}}, maxDetailsPerLine)
	alter("1", 0, false, append(padded, config{Name: "last", Value: new("1")})...)
	f.expect("...", `details="last=1"`)
}

func TestCredentialsAreLoggedWithoutKeys(t *testing.T) {
	f := newFixture(t)
	f.serve(AlterUserSCRAMCredentials, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: "b", Mechanism: 2, Salt: []byte("salt"), SaltedPassword: []byte("key")},
	}}, &kmsg.AlterUserSCRAMCredentialsResponse{Results: []kmsg.AlterUserSCRAMCredentialsResponseResult{{User: "b"}}})
	want := `event=change outcome=applied principal=User:a host=10.0.0.1 api=AlterUserSCRAMCredentials resourceType=USER resource=b details="SCRAM-SHA-512 set"`
	if got := f.take(); !slices.Equal(got, []string{want}) {
		t.Errorf("got %q", got)
	}
}
