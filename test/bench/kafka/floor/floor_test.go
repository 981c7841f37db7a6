package floor

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestEveryNodeStoresWhatTheClientWasAcknowledged(t *testing.T) {
	const topic, partitions, records = "events", 4, 200
	var listeners []net.Listener
	var addresses, dirs []string
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		listeners, addresses, dirs = append(listeners, l), append(addresses, l.Addr().String()), append(dirs, t.TempDir())
	}
	for id, l := range listeners {
		if err := CreateTopic(dirs[id], topic, partitions); err != nil {
			t.Fatal(err)
		}
		go func() { _ = Serve(l, Config{Dir: dirs[id], Addresses: addresses, ID: id}) }()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(addresses...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var batch []*kgo.Record
	for i := range int32(records) {
		batch = append(batch, &kgo.Record{Topic: topic, Partition: i % partitions, Value: make([]byte, 1000)})
	}
	if err := client.ProduceSync(t.Context(), batch...).FirstErr(); err != nil {
		t.Fatal(err)
	}

	var stored, downloaded int64
	for id, dir := range dirs {
		var count int64
		if count, stored, err = Stored(dir, topic); err != nil || count != records {
			t.Errorf("node %d stores %d records, want %d: %v", id, count, records, err)
		}
		size, err := Download(t.Context(), addresses[id], topic)
		if err != nil {
			t.Fatal(err)
		}
		downloaded += size
	}
	if downloaded != stored {
		t.Errorf("the leaders sent %d bytes, but a node stores %d", downloaded, stored)
	}
}

func TestFramesSurviveAnySplitOfTheStream(t *testing.T) {
	var frames [][]byte
	for i, size := range []int{0, 10, 100_000, 3, 20_000} {
		frames = append(frames, append(binary.BigEndian.AppendUint32(nil, uint32(size)), bytes.Repeat([]byte{byte(i)}, size)...))
	}
	stream := bytes.Join(frames, nil)
	for name, from := range map[string]io.Reader{
		"together": bytes.NewReader(stream), "byte by byte": iotest.OneByteReader(bytes.NewReader(stream)),
	} {
		r := frameReader{from: from}
		for i, want := range frames {
			if got, err := r.next(); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%s: frame %d has %d bytes, want %d: %v", name, i, len(got), len(want), err)
			}
		}
		if _, err := r.next(); !errors.Is(err, io.EOF) {
			t.Errorf("%s: got %v after the last frame, want EOF", name, err)
		}
	}
}
