package tiered

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
)

// rangeBytes is the size of a broker's requests.
const rangeBytes = 4 << 20

// fetch reads a range of offsets with a consumer's default limits, on a connection of its own. It decodes only batch headers. Like the
// download, it reuses its buffer if told to; otherwise it allocates each response, as client libraries do.
func (c *cluster) fetch(ctx context.Context, t topic, from, below int64, reuse bool) (bytes int64, err error) {
	conn, err := (&wire.Dialer{ClientID: "bench-tiered"}).Dial(ctx, c.Data[0].External)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	request, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	request.MaxWaitMillis, request.MinBytes, p.PartitionMaxBytes = 500, 1, 1<<20
	for p.FetchOffset = from; p.FetchOffset < below; {
		request.Topics = []kmsg.FetchRequestTopic{{Topic: t.name, TopicID: t.id, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		response, release, err := conn.RequestPooled(ctx, request)
		if err != nil {
			return 0, err
		}
		part := response.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		bytes, err = bytes+int64(len(part.RecordBatches)), kerr.ErrorForCode(part.ErrorCode)
		for rest := part.RecordBatches; err == nil && len(rest) > 0; {
			var h batch.Header
			if _, rest, h, err = batch.Next(rest); err == nil && int64(h.BaseOffset) > p.FetchOffset {
				err = errors.New("records are missing")
			}
			p.FetchOffset = int64(h.NextOffset())
		}
		if err != nil {
			return 0, fmt.Errorf("fetch %s at offset %d: %w", t.name, p.FetchOffset, err)
		}
		if reuse {
			release()
		}
	}
	return bytes, nil
}

// download reads a topic's objects in ranges, with the brokers' client, and discards them.
func (c *cluster) download(ctx context.Context, t topic, concurrency int) (bytes int64, err error) {
	var objects []objstore.Object
	if err := c.store.List(ctx, layout.TopicDir(t.id), func(o objstore.Object) bool { objects = append(objects, o); return true }); err != nil {
		return 0, err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)
	for _, o := range objects {
		for position := int64(0); position < o.Size && strings.HasSuffix(o.Key, layout.Records); position += rangeBytes {
			bytes += min(rangeBytes, o.Size-position)
			group.Go(func() error {
				body, err := c.store.Get(ctx, o.Key, position, rangeBytes)
				if err != nil {
					return err
				}
				defer body.Close()
				// io.Discard's own buffer of 8 KiB would slow the download.
				_, err = io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, make([]byte, 256<<10))
				return err
			})
		}
	}
	return bytes, group.Wait()
}

func (b *bench) remoteRead(ctx context.Context, c *cluster, t topic) error {
	readers := []func() (int64, error){
		func() (int64, error) { return c.fetch(ctx, t, 0, t.remoteEnd, true) },
		func() (int64, error) { return c.download(ctx, t, 1) },
		func() (int64, error) { return c.download(ctx, t, 3) },
		func() (int64, error) { return c.fetch(ctx, t, 0, t.remoteEnd, false) },
	}
	if err := b.countRequests(ctx, c, "Requests per GB read", readers[0]); err != nil {
		return err
	}
	rates, err := benchmark.InTurns(rounds, readers, func(_ int, read func() (int64, error)) (float64, error) {
		began := time.Now()
		bytes, err := read()
		return float64(bytes) / 1e6 / time.Since(began).Seconds(), err
	})
	if err != nil {
		return err
	}
	medians := benchmark.Each(rates, benchmark.Median)
	remote, single, parallel, allocating := medians[0], medians[1], medians[2], medians[3]
	b.add(fmt.Sprintf("Remote read at %.0f MB/s", remote), fmt.Sprintf("%.0f%%", 100*remote/single),
		fmt.Sprintf("ranged download at %.0f MB/s", single))
	b.failures.Check(remote >= 0.8*single, "the remote read has less than 80%% of the ranged download's rate")
	b.add("The same read", fmt.Sprintf("%.0f%%", 100*remote/parallel),
		fmt.Sprintf("3 concurrent ranges at %.0f MB/s", parallel))
	b.add(fmt.Sprintf("Remote read into new buffers at %.0f MB/s", allocating), fmt.Sprintf("%.0f%%", 100*allocating/single),
		"the single ranged download")
	return nil
}

func (b *bench) manyReaders(ctx context.Context, c *cluster, t topic) error {
	const readers = 20
	broker := []int{c.Data[0].Pid()}
	if err := benchmark.ResetPeakRSS(broker); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	for i := range int64(readers) {
		group.Go(func() error {
			_, err := c.fetch(ctx, t, i*t.remoteEnd/readers, (i+1)*t.remoteEnd/readers, true)
			return err
		})
	}
	began, err := time.Now(), group.Wait()
	peak, rssErr := benchmark.PeakRSS(broker)
	b.add(fmt.Sprintf("Peak RSS with %d readers at %.0f MB/s in total", readers, float64(t.bytes)/1e6/time.Since(began).Seconds()),
		fmt.Sprintf("%d MiB", peak>>20), "")
	b.failures.Check(peak <= memoryLimit, "the peak RSS exceeds the memory limit of %d MiB", memoryLimit>>20)
	return errors.Join(err, rssErr)
}

// countRequests adds a row with the leader's requests during some work, which returns its bytes.
func (b *bench) countRequests(ctx context.Context, c *cluster, measure string, work func() (int64, error)) (err error) {
	operations := []string{"get", "put", "list", "delete"}
	counts := func() (all []float64) {
		for _, operation := range operations {
			n, scrapeErr := c.Data[0].Metric(ctx, fmt.Sprintf(`highwater_tiered_requests_total{operation=%q,result="success"}`, operation))
			all, err = append(all, n), errors.Join(err, scrapeErr)
		}
		return all
	}
	before := counts()
	bytes, workErr := work()
	var parts []string
	for i, after := range counts() {
		if perGB := (after - before[i]) * gigabyte / float64(bytes); perGB >= 2 { // The periodic check of the bucket is below that.
			parts = append(parts, fmt.Sprintf("%.0f %s", perGB, strings.ToUpper(operations[i])))
		}
	}
	b.add(measure, strings.Join(parts, ", "), "")
	return errors.Join(err, workErr)
}
