package nodes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/checkout"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// nodeBinary is highwater-node (checkout.NodeDir).
var nodeBinary = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "highwater-badinput-")
	if err != nil {
		return "", err
	}
	built = dir
	bin, err := checkout.NodeDir(dir)
	return filepath.Join(bin, "highwater-node"), err
})

// built is what to remove at the end.
var built string

func TestMain(m *testing.M) {
	code := m.Run()
	if built != "" {
		_ = os.RemoveAll(built)
	}
	os.Exit(code)
}

// Identities of the one node, which is voter and data node.
const (
	clusterID   = "BwAAAAAAAAAAAAAAAAAAyA"
	directoryID = "CQAAAAAAAAAAAAAAAAABAQ"
	otherID     = "CAAAAAAAAAAAAAAAAAABAg"
)

// node is one node on its volume, of which one process runs at a time.
type node struct {
	*testing.T
	Process
	process *procs.Process
}

func freeAddresses(t *testing.T) ProcessAddresses {
	t.Helper()
	return ProcessAddresses{Controller: testaddr.Free(t), Internal: testaddr.Free(t), External: testaddr.Free(t), HTTP: testaddr.Free(t)}
}

func newNode(t *testing.T) *node {
	t.Helper()
	n := &node{T: t, Process: Process{DirectoryID: directoryID, Voter: true, Data: true, ProcessAddresses: freeAddresses(t), Dir: t.TempDir()}}
	n.Config = n.path("node.yaml")
	config, err := ProcessConfig(clusterID, n.Process)
	if err != nil {
		t.Fatal(err)
	}
	n.write("node.yaml", config+"defaults: {flush: PageCache}\n") // The flush journal would repair what the tests corrupt.
	n.permit(true)
	t.Cleanup(func() {
		if n.process != nil {
			n.kill()
		}
		if t.Failed() {
			t.Logf("the node's output:\n%s", n.said())
		}
	})
	return n
}

func (n *node) path(name string) string { return filepath.Join(n.Dir, name) }

func (n *node) write(name, content string) {
	n.Helper()
	if err := os.WriteFile(n.path(name), []byte(content), 0o644); err != nil {
		n.Fatal(err)
	}
}

// permit allows or forbids the node to format an empty volume.
func (n *node) permit(allowed bool) {
	n.Helper()
	if err := n.PermitFormat(allowed); err != nil {
		n.Fatal(err)
	}
}

// run starts a process with further arguments.
func (n *node) run(args ...string) {
	n.Helper()
	path, err := nodeBinary()
	if err != nil {
		n.Fatal(err)
	}
	flags := []string{"--metadata-dir=" + n.path("metadata"), "--termination-log=" + n.path("termination")}
	n.process, err = n.Start([]string{path}, append(flags, args...)...)
	if err != nil {
		n.Fatal(err)
	}
}

// start runs a process and waits until it is ready.
func (n *node) start() {
	n.Helper()
	n.run()
	n.eventually("the node is ready", func() error {
		select {
		case <-n.process.Done():
			n.Fatalf("the node has ended:\n%s", n.said())
		default:
		}
		resp, err := http.Get("http://" + n.HTTP + "/readyz")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		if resp.StatusCode != http.StatusOK {
			return errors.New(string(body))
		}
		return nil
	})
}

// unready waits until a node that runs says by its readiness probe why it is not ready, and checks that it lives.
func (n *node) unready(texts ...string) {
	n.Helper()
	get := func(path string) (int, string, error) {
		resp, err := http.Get("http://" + n.HTTP + path)
		if err != nil {
			return 0, "", err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		return resp.StatusCode, string(body), err
	}
	n.eventually("the node says why it is not ready", func() error {
		code, body, err := get("/readyz")
		for _, text := range texts {
			if err == nil && (code != http.StatusServiceUnavailable || !strings.Contains(body, text)) {
				err = fmt.Errorf("%d %q, without %q", code, body, text)
			}
		}
		return err
	})
	if code, body, err := get("/livez"); code != http.StatusOK {
		n.Errorf("livez: %d %q, %v", code, body, err)
	}
}

// kill ends the process at once.
func (n *node) kill() {
	n.process.Kill()
	<-n.process.Done()
}

// ends waits until the process has ended by itself and returns its exit code.
func (n *node) ends() int {
	n.Helper()
	n.eventually("the node ends", func() error {
		select {
		case <-n.process.Done():
			return nil
		default:
			return errors.New("it runs")
		}
	})
	_, code, _ := n.process.Ended()
	return code
}

func (n *node) said() string {
	said, err := os.ReadFile(n.LogFile())
	if err != nil {
		return err.Error()
	}
	return string(said)
}

// says fails unless the output holds all texts.
func (n *node) says(texts ...string) {
	n.Helper()
	said := n.said()
	for _, text := range texts {
		if !strings.Contains(said, text) {
			n.Errorf("the node did not say %q", text)
		}
	}
}

func (n *node) eventually(what string, check func() error) {
	n.Helper()
	wait.Poll{Within: time.Minute, Every: 20 * time.Millisecond}.Must(n, what, check)
}

func (n *node) context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(60*time.Second))
	n.Cleanup(cancel)
	return ctx
}

func (n *node) kgo(opts ...kgo.Opt) *kgo.Client {
	n.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(n.External)}, opts...)...)
	if err != nil {
		n.Fatal(err)
	}
	n.Cleanup(client.Close)
	return client
}

func (n *node) createTopic(name string, configs map[string]*string) {
	n.Helper()
	resp, err := kadm.NewClient(n.kgo()).CreateTopic(n.context(), 1, 1, configs, name)
	if err = errors.Join(err, resp.Err); err != nil {
		n.Fatal(err)
	}
	n.awaitLeader(name)
}

// awaitLeader returns the end offset of a topic's partition. As in Kafka, the node may not lead it yet when the topic has
// been created or the node is ready.
func (n *node) awaitLeader(topic string) (end int64) {
	n.Helper()
	client := kadm.NewClient(n.kgo())
	n.eventually("the node leads "+topic, func() error {
		ends, err := client.ListEndOffsets(n.context(), topic)
		end = ends[topic][0].Offset
		return errors.Join(err, ends.Error())
	})
	return end
}

// produce writes records "0", "1", ... one batch each.
func (n *node) produce(topic string, from, to int) {
	n.Helper()
	client := n.kgo(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := from; i < to; i++ {
		if err := client.ProduceSync(n.context(), &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "%d", i)}).FirstErr(); err != nil {
			n.Fatalf("produce record %d: %v", i, err)
		}
	}
}

// consume reads the whole partition.
func (n *node) consume(topic string) []string {
	n.Helper()
	return n.consumeFirst(topic, int(n.awaitLeader(topic)))
}

// consumeFirst reads so many records of a partition.
func (n *node) consumeFirst(topic string, count int) []string {
	n.Helper()
	client := n.kgo(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	values := []string{}
	for len(values) < count {
		fetches := client.PollFetches(n.context())
		if err := fetches.Err0(); err != nil {
			n.Fatalf("after %d of %d records: %v", len(values), count, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values
}

func numbers(to int) []string {
	out := []string{}
	for i := range to {
		out = append(out, fmt.Sprint(i))
	}
	return out
}

// metric reads one of the node's metrics, 0 when nothing was counted for its labels yet.
func (n *node) metric(name string) float64 {
	n.Helper()
	value, err := Metric(n.context(), n.HTTP, name)
	if err != nil && !errors.Is(err, ErrMetricAbsent) {
		n.Fatal(err)
	}
	return value
}
