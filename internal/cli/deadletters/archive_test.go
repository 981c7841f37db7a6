package deadletters

import (
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// clientOfArchive returns a client of a mock broker, whose queue has no dead-letter topic and that archive in jobs/0.
func clientOfArchive(t *testing.T, archive share.Archive) *kgo.Client {
	var port atomic.Int32
	highest := map[kmsg.Key]int16{kmsg.ApiVersions: new(kmsg.ApiVersionsRequest).MaxVersion(), kmsg.FindCoordinator: 4}
	address := nodetest.MockSource{Highest: highest, Respond: func(request kmsg.Request) kmsg.Response {
		response := request.ResponseKind()
		switch r := response.(type) {
		case *kmsg.MetadataResponse:
			r.Brokers = []kmsg.MetadataResponseBroker{{Host: "127.0.0.1", Port: port.Load()}}
		case *kmsg.FindCoordinatorResponse:
			r.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: "workers", Host: "127.0.0.1", Port: port.Load()}}
		case *kmsg.DescribeConfigsResponse:
			r.Resources = make([]kmsg.DescribeConfigsResponseResource, 1)
		case *kmsg.DescribeShareGroupOffsetsResponse:
			partitions := []share.DescribedPartition{{StartOffset: 100}}
			archive.Describe(&partitions[0])
			r.Groups = []kmsg.DescribeShareGroupOffsetsResponseGroup{{
				GroupID: "workers", Topics: []kmsg.DescribeShareGroupOffsetsResponseGroupTopic{{Topic: "jobs", Partitions: partitions}},
			}}
		}
		return response
	}}.Start(t)
	_, digits, _ := net.SplitHostPort(address)
	number, _ := strconv.Atoi(digits)
	port.Store(int32(number))
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func TestArchivedRecordsBeyondTheListAreAProblem(t *testing.T) {
	// The even offsets up to 18 are archived. In summarized, only the last is listed.
	var archive share.Archive
	for offset := range 10 {
		archive = archive.With([]share.Letter{{Offset: 2 * ident.Offset(offset), Deliveries: 1}}, 0)
	}
	summarized := append(archive[:9].Limit(2), archive[9])
	const warning = "warning: jobs/0 has up to 9 archived records between offsets 0 and 16 that the list had no room for"
	list := func(format session.Format) func(*queue, []Letter) error {
		return func(q *queue, letters []Letter) error { return q.printLetters(format, letters) }
	}
	redriveNone := func(q *queue, _ []Letter) error { return new(redriveOptions).run(t.Context(), q, nil) }
	for _, c := range []struct {
		name     string
		archive  share.Archive
		run      func(*queue, []Letter) error
		wantOut  string
		wantCode int
	}{
		{"a complete list", archive, list(""), "jobs/0/16", session.ExitOK},
		{"dead-letters", summarized, list(""), "jobs/0/18", session.ExitProblem},
		{"dead-letters -o json", summarized, list(session.JSON), `"lastOffset": 16`, session.ExitProblem},
		{"redrive", summarized, redriveNone, "", session.ExitProblem},
	} {
		streams, _, out, errOut := genericiooptions.NewTestIOStreams()
		q := &queue{reader: reader{Session: session.New("highwater", streams), client: clientOfArchive(t, c.archive)}, name: "workers"}
		letters, err := q.scan(t.Context(), false)
		if err == nil {
			err = c.run(q, letters)
		}
		warned := strings.Contains(errOut.String(), warning)
		if session.ExitCode(err) != c.wantCode || warned != (c.wantCode == session.ExitProblem) || !strings.Contains(out.String(), c.wantOut) {
			t.Errorf("%s: got %v and\n%s%s\nwant exit code %d and %q", c.name, err, out, errOut, c.wantCode, c.wantOut)
		}
	}
}
