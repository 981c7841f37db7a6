package audit

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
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
	f.Trail = New(slog.New(slog.NewTextHandler(&f.log, &slog.HandlerOptions{Level: slog.LevelError})), func(d nodeapi.Deletion) { f.deletions = append(f.deletions, d) })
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
	if !slices.Equal(f.deletions, []nodeapi.Deletion{want, want}) {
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

// commit sends offsets such as "t-2=7" for group g, from a port.
func (f *fixture) commit(generation int32, port int, offsets ...string) {
	req, resp := &kmsg.OffsetCommitRequest{Group: "g", Generation: generation}, &kmsg.OffsetCommitResponse{}
	for _, text := range offsets {
		p := kmsg.OffsetCommitRequestTopicPartition{Metadata: new("private")}
		if _, err := fmt.Sscanf(text[1:], "-%d=%d", &p.Partition, &p.Offset); err != nil {
			f.t.Fatal(err)
		}
		req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: text[:1], Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}})
		resp.Topics = append(resp.Topics, kmsg.OffsetCommitResponseTopic{Partitions: make([]kmsg.OffsetCommitResponseTopicPartition, 1)})
	}
	f.serve(OffsetCommit, req, resp, func(req *wire.Request) { req.RemoteAddr.(*net.TCPAddr).Port = port })
}

func TestOffsetResetIsLoggedAndCommitsAreNot(t *testing.T) {
	f := newFixture(t)
	for offset := range 10 {
		f.commit(3, 1, fmt.Sprint("t-2=", offset))  // a member
		f.commit(-1, 2, fmt.Sprint("t-2=", offset)) // a consumer that assigns its own partitions
	}
	f.expect(`api=OffsetCommit resourceType=GROUP resource=g details="t-2=0"`)
	f.commit(-1, 3, "t-2=4")
	f.expect(`details="t-2=4"`)
	f.Flush()
	f.expect(`count=9 principal=User:a host=10.0.0.1 api=OffsetCommit resourceType=GROUP resource=g details="t-2=9"`)
}

func TestNoResetHidesAmongTheCommitsOfItsConnection(t *testing.T) {
	f := newFixture(t)
	for _, offsets := range []string{"a-0=5", "a-1=5", "a-2=5", "a-0=5, b-0=5", "a-1=4"} {
		f.commit(-1, 1, strings.Split(offsets, ", ")...)
		f.expect(`details="` + offsets + `"`)
	}
	f.commit(-1, 1, "b-0=900")
	f.commit(-1, 1, "a-0=6", "a-2=5")
	f.expect()
	f.Flush()
	f.expect(`count=2 principal=User:a host=10.0.0.1 api=OffsetCommit resourceType=GROUP resource=g details="a-0=6, b-0=900"`)
	if f.Flush(); len(f.commits.committers) > 0 || f.commits.positions != 0 {
		t.Errorf("%d positions remain", f.commits.positions)
	}
}

func (f *fixture) deleteGroups(code int16, names ...string) {
	resp := &kmsg.DeleteGroupsResponse{}
	for _, name := range names {
		resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: name, ErrorCode: code})
	}
	f.serve(DeleteGroups, &kmsg.DeleteGroupsRequest{}, resp)
}

func TestEachDeletionOfAGroupIsReported(t *testing.T) {
	f := newFixture(t)
	f.deleteGroups(0, "g")
	if f.deleteGroups(0, "g"); len(f.deletions) != 2 {
		t.Errorf("deletions: %+v", f.deletions)
	}
}

func TestRequestsToTheWrongBrokerAreSummarized(t *testing.T) {
	f := newFixture(t)
	var names []string
	for i := range 20_000 {
		names = append(names, fmt.Sprint(i))
	}
	if f.deleteGroups(kerr.NotCoordinator.Code, names...); len(f.take()) != maxPerSource || len(f.deletions) > 0 {
		t.Errorf("want %d lines and no deletion", maxPerSource)
	}
	f.deleteGroups(0, "g")
	f.deny("a", "t")
	f.Flush()
	f.expect("outcome=applied", "event=denial", "event=change outcome=omitted count=19900 principal=User:a")
}

func TestTheCostOfARequestIsLinearInItsSize(t *testing.T) {
	const n = 2000
	long := strings.Repeat("x", 30_000)
	for _, code := range []int16{kerr.InvalidRequest.Code, kerr.NotController.Code} {
		requests := map[*API][2]any{
			AlterConfigs: {
				&kmsg.AlterConfigsRequest{Resources: times(n, kmsg.AlterConfigsRequestResource{Configs: make([]kmsg.AlterConfigsRequestResourceConfig, 1)})},
				&kmsg.AlterConfigsResponse{Resources: times(n, kmsg.AlterConfigsResponseResource{ErrorCode: code})},
			},
			IncrementalAlterConfigs: {
				&kmsg.IncrementalAlterConfigsRequest{Resources: times(n, kmsg.IncrementalAlterConfigsRequestResource{
					Configs: make([]kmsg.IncrementalAlterConfigsRequestResourceConfig, 1),
				})},
				&kmsg.IncrementalAlterConfigsResponse{Resources: times(n, kmsg.IncrementalAlterConfigsResponseResource{ErrorCode: code})},
			},
			AlterClientQuotas: {
				&kmsg.AlterClientQuotasRequest{Entries: times(n, kmsg.AlterClientQuotasRequestEntry{Ops: make([]kmsg.AlterClientQuotasRequestEntryOp, 1)})},
				&kmsg.AlterClientQuotasResponse{Entries: times(n, kmsg.AlterClientQuotasResponseEntry{ErrorCode: code})},
			},
			AlterUserSCRAMCredentials: {
				&kmsg.AlterUserSCRAMCredentialsRequest{Deletions: make([]kmsg.AlterUserSCRAMCredentialsRequestDeletion, n)},
				&kmsg.AlterUserSCRAMCredentialsResponse{Results: times(n, kmsg.AlterUserSCRAMCredentialsResponseResult{ErrorCode: code})},
			},
			CreateTopics: {
				&kmsg.CreateTopicsRequest{Topics: append(make([]kmsg.CreateTopicsRequestTopic, n),
					kmsg.CreateTopicsRequestTopic{Configs: make([]kmsg.CreateTopicsRequestTopicConfig, n)})},
				&kmsg.CreateTopicsResponse{Topics: times(n, kmsg.CreateTopicsResponseTopic{ErrorCode: code})},
			},
			OffsetCommit: {
				&kmsg.OffsetCommitRequest{Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: long, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, n)}}},
				&kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{{Partitions: times(n, kmsg.OffsetCommitResponseTopicPartition{ErrorCode: code})}}},
			},
			OffsetDelete: {
				&kmsg.OffsetDeleteRequest{},
				&kmsg.OffsetDeleteResponse{Topics: []kmsg.OffsetDeleteResponseTopic{{Topic: long, Partitions: times(n, kmsg.OffsetDeleteResponseTopicPartition{ErrorCode: code})}}},
			},
			AlterPartitionAssignments: {
				&kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
					Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: make([]int32, 10*n)}},
				}}},
				&kmsg.AlterPartitionAssignmentsResponse{Topics: []kmsg.AlterPartitionAssignmentsResponseTopic{{
					Partitions: times(n, kmsg.AlterPartitionAssignmentsResponseTopicPartition{ErrorCode: code}),
				}}},
			},
		}
		for api, exchange := range requests {
			var before, after runtime.MemStats
			f := newFixture(t)
			runtime.ReadMemStats(&before)
			f.serve(api, exchange[0].(kmsg.Request), exchange[1].(kmsg.Response))
			runtime.ReadMemStats(&after)
			if bytes := after.TotalAlloc - before.TotalAlloc; bytes > 8<<20 || f.log.Len() == 0 || f.log.Len() > 2*maxDetailBytes {
				t.Errorf("%s, code %d: allocated %d bytes and logged %d", api.Key.Name(), code, bytes, f.log.Len())
			}
		}
	}
}

func times[T any](n int, entry T) []T { return slices.Repeat([]T{entry}, n) }

func TestUnknownConfigsNeitherFloodTheLogNorHideAChange(t *testing.T) {
	f := newFixture(t)
	type config = kmsg.IncrementalAlterConfigsRequestResourceConfig
	configs := append(times(10_000, config{Name: strings.Repeat("x", 500), Op: kmsg.IncrementalAlterConfigOpDelete}),
		config{Name: "cleanup.policy", Op: kmsg.IncrementalAlterConfigOpDelete}, config{Name: "retention.ms", Value: new("1")})
	f.serve(IncrementalAlterConfigs, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{Configs: configs}}},
		&kmsg.IncrementalAlterConfigsResponse{Resources: make([]kmsg.IncrementalAlterConfigsResponseResource, 1)})
	if got := f.log.String(); len(got) > 2*maxDetailBytes || !strings.Contains(got, "cleanup.policy deleted, retention.ms=1") || !strings.Contains(got, " omitted)") {
		t.Errorf("%d bytes: %.300s", len(got), got)
	}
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
	f.expect("resource=1 error=INVALID_CONFIG", `resourceType=BROKER resource=(default) details="a=1, c+=2, sasl.jaas.config=(hidden), b deleted"`)

	restore := marks.TopicRestore{Name: "earlier", Topic: "orders"}
	alter(marks.BackupResource, 0, false, restore.Set().Request().Resources[0].Configs...)
	alter(marks.BackupResource, 0, false, restore.Remove().Request().Resources[0].Configs...)
	f.expect(`resourceType=TOPIC resource=earlier details="restore requested from orders"`)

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
