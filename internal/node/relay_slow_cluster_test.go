package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
	"github.com/highwater-io/highwater/internal/testkit/storeproxy"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// memoryS3 has the part of S3's API that the relay uses. Its listings are empty.
type memoryS3 struct{ objects sync.Map }

func (s *memoryS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	object, exists := s.objects.Load(r.URL.Path)
	switch {
	case r.URL.Query().Has("list-type"):
		_, _ = io.WriteString(w, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
	case r.Method == http.MethodPut && exists && r.Header.Get("If-None-Match") != "":
		w.WriteHeader(http.StatusPreconditionFailed)
	case r.Method == http.MethodPut:
		if body, err := io.ReadAll(r.Body); err == nil {
			s.objects.Store(r.URL.Path, body)
		}
	case r.Method == http.MethodDelete:
		s.objects.Delete(r.URL.Path)
	case exists:
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(object.([]byte)))
	default:
		http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
	}
}

// delayableBucket returns a bucket whose relayed objects pass through a proxy.
func delayableBucket(t *testing.T) (nodeapi.Bucket, *storeproxy.Proxy) {
	t.Helper()
	server, credentials := httptest.NewServer(new(memoryS3)), t.TempDir()
	t.Cleanup(server.Close)
	proxy, err := storeproxy.Start(server.URL, relay.Prefix, 1)
	for _, name := range []string{cloud.AWSAccessKeyIDFile, cloud.AWSSecretAccessKeyFile} {
		err = errors.Join(err, os.WriteFile(filepath.Join(credentials, name), []byte("test"), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(proxy.Close)
	return nodeapi.Bucket{Provider: cloud.S3, Bucket: "bucket", Endpoint: proxy.Endpoint(), PathStyle: true, CredentialsDir: credentials}, proxy
}

// writeRound produces one batch that is large enough to be relayed, and returns the latency of acks=all.
func (c *tieredCluster) writeRound(producer *kgo.Client) time.Duration {
	c.t.Helper()
	began := time.Now()
	c.must(producer.ProduceSync(c.deadline(), &kgo.Record{Topic: "orders", Value: make([]byte, relay.MinRoundBytes(2))}).FirstErr())
	return time.Since(began)
}

// relayTo writes until a follower has received more records through the bucket.
func (c *tieredCluster) relayTo(follower ident.NodeID) {
	c.t.Helper()
	producer := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer producer.Close()
	before, err := c.metric(follower, relayedBytes)
	c.must(err)
	c.eventually("records are relayed", func() error {
		c.writeRound(producer)
		after, err := c.metric(follower, relayedBytes)
		if err == nil && after == before {
			err = errors.New("they travel directly")
		}
		return err
	})
}

func TestASlowStoreIsBypassedAndReportedUntilItRecovers(t *testing.T) {
	if testing.Short() {
		t.Skip("takes 50 s")
	}
	t.Parallel()
	// At 450 ms, neither side's requests exceed relay.MaxDelay, but the producer waits for both.
	for _, took := range []time.Duration{850 * time.Millisecond, 450 * time.Millisecond} {
		t.Run(took.String(), func(t *testing.T) {
			t.Parallel()
			bucket, store := delayableBucket(t)
			c := prepareTiered(t, 2, func(tiering *nodeapi.Tiering) { tiering.Bucket = bucket })
			c.nodes[0].config.Rack, c.nodes[1].config.Rack = "a", "b"
			c.run()
			c.finalizeUpgrade()
			c.createWithConfigs("orders", []int32{0, 1}, topicconfig.RelayEnable, "true")
			c.wholeISR(2)
			reported := func() bool {
				_, report := c.probe(1, nodeapi.TieringPath)
				return strings.Contains(report, "the store is slow")
			}
			const suspended = `highwater_relay_suspended{cause="slow",operation="download"}`
			producer := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
			store.Set(storeproxy.S3)
			c.relayTo(1)
			for range 15 {
				c.writeRound(producer)
			}
			c.wantMetric(1, suspended, 0)

			delay := storeproxy.Delay{Median: took, P99: took}
			store.Set(storeproxy.Behaviour{Write: delay, Read: delay})
			began := time.Now()
			for !reported() {
				c.writeRound(producer)
				if time.Since(began) > wait.Scaled(10*time.Second) {
					t.Fatal("the broker does not report the slow store")
				}
			}
			t.Logf("suspended after %v", time.Since(began).Round(100*time.Millisecond))
			c.wantMetric(1, suspended, 1)
			c.writeRound(producer) // A request that was marked earlier may carry it.
			relayed, err := c.metric(1, relayedBytes)
			c.must(err)
			var slowest time.Duration
			hits := store.Hits()
			c.eventually("3 probes", func() error {
				slowest = max(slowest, c.writeRound(producer))
				if requests := store.Hits() - hits; requests < 6 {
					return fmt.Errorf("%d requests", requests)
				}
				return nil
			})
			t.Logf("the slowest write then took %v", slowest.Round(time.Millisecond))
			c.wantMetric(1, relayedBytes, relayed)

			store.Set(storeproxy.S3)
			began = time.Now()
			c.relayTo(1)
			t.Logf("resumed after %v", time.Since(began).Round(100*time.Millisecond))
			c.wantMetric(1, suspended, 0)
			if reported() {
				t.Error("the broker still reports the slow store")
			}
		})
	}
}
