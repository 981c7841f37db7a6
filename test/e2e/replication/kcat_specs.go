package replication

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// codecs is indexed by the compression type in the batch attributes.
var codecs = []string{"none", "gzip", "snappy", "lz4", "zstd"}

const recordsPerCodec = 500

var _ = Describe("kcat", Ordered, Label("kcat"), fw.NeedsLocal, func() {
	BeforeAll(requireKcat)
	c := fw.NewCluster(fw.Setup{Manifests: fw.Samples})
	var k kcat
	var startMillis []int64 // by codec: a time between its first record and the record before
	BeforeAll(func(ctx SpecContext) { k.seeds = fw.Must(c.Local.Seeds(ctx)) })

	It("lists the metadata that the status shows", func(ctx SpecContext) {
		var listed listing
		Expect(json.Unmarshal([]byte(fw.Must(k.run(ctx, "", "-L", "-J"))), &listed)).To(Succeed())
		Expect(listed.Brokers).To(ConsistOf(withField("Name", k.seeds)))
		var topic listedTopic
		Expect(listed.Topics).To(ContainElement(HaveField("Topic", fw.Topic), &topic))
		status := c.Partition(ctx, fw.Topic).Status
		Expect(topic.Partitions).To(ConsistOf(And(
			HaveField("Leader", *status.Leader),
			HaveField("ISRs", ConsistOf(withField("ID", status.ISR))),
			HaveField("Replicas", ConsistOf(withField("ID", status.Assignment))))))
	})

	It("produces with every codec, and the broker stores the batches as sent", func(ctx SpecContext) {
		random := rand.New(rand.NewPCG(1, 2))
		for _, codec := range codecs {
			startMillis = append(startMillis, time.Now().UnixMilli())
			var records []record
			for i := range recordsPerCodec {
				value := strings.Repeat(fmt.Sprintf("%s %d;", codec, random.IntN(1000)), i%97) // includes empty values
				records = append(records, record{fmt.Sprintf("%s-%d", codec, i), value})
			}
			k.produceRecords(ctx, records, "-z", codec, "-X", "linger.ms=50")
			fw.Delay(ctx, 50*time.Millisecond) // separates the timestamps
		}
		stored := fw.Must(workload.ReadAll(ctx, k.seeds, fw.Topic))
		Expect(stored).To(HaveLen(len(k.written)))
		for i, codec := range codecs {
			var used []string
			for _, r := range stored[i*recordsPerCodec:][:recordsPerCodec] {
				used = append(used, codecs[r.Attrs.CompressionType()])
			}
			// librdkafka sends a batch uncompressed if compression does not shrink it.
			Expect(slices.Compact(used)).To(And(ContainElement(codec), HaveEach(BeElementOf(codec, "none"))))
		}
	})

	It("consumes by offset", func(ctx SpecContext) {
		end := len(k.written)
		k.expectRange(ctx, 0, end, "-o", "beginning")
		k.expectRange(ctx, end/2+7, end, "-o", strconv.Itoa(end/2+7))
		k.expectRange(ctx, end-25, end, "-o", "-25")
		k.expectRange(ctx, 3, 13, "-o", "3", "-c", "10")
		k.expectRange(ctx, end, end, "-o", "end")
	})

	It("consumes by timestamp", func(ctx SpecContext) {
		for i, millis := range startMillis {
			k.expectRange(ctx, i*recordsPerCodec, len(k.written), "-o", fmt.Sprintf("s@%d", millis))
		}
		k.expectRange(ctx, recordsPerCodec, 3*recordsPerCodec, "-o", fmt.Sprintf("s@%d", startMillis[1]), "-o", fmt.Sprintf("e@%d", startMillis[3]))
	})

	It("produces idempotently", func(ctx SpecContext) {
		from := len(k.written)
		var records []record
		for i := range 1000 {
			records = append(records, record{strconv.Itoa(i), "idempotent " + strconv.Itoa(i)})
		}
		k.produceRecords(ctx, records, "-X", "enable.idempotence=true", "-X", "batch.num.messages=50")
		k.expectRange(ctx, from, len(k.written), "-o", strconv.Itoa(from))
		Expect(fw.Must(workload.ReadAll(ctx, k.seeds, fw.Topic))[from:]).To(HaveEach(HaveField("ProducerID", BeNumerically(">=", 0))))
	})

	It("round-trips 900,000 random bytes with headers", func(ctx SpecContext) {
		value, file := make([]byte, 900_000), filepath.Join(GinkgoT().TempDir(), "value")
		fw.Must(rand.NewChaCha8([32]byte{1}).Read(value))
		Expect(os.WriteFile(file, value, 0o600)).To(Succeed())
		Expect(k.produce(ctx, "", "-z", "lz4", "-H", "origin=random", "-H", "empty=", file)).To(Succeed())
		Expect(k.consume(ctx, fw.Topic, "-o", strconv.Itoa(len(k.written)), "-f", "%h\n%s")).To(Equal("origin=random,empty=\n" + string(value)))
		k.written = append(k.written, record{value: string(value)})
	})

	It("queries offsets", func(ctx SpecContext) {
		const earliest, latest = -2, -1
		offsets := map[int64]int{earliest: 0, latest: len(k.written), 0: 0}
		for i, millis := range startMillis {
			offsets[millis] = i * recordsPerCodec
		}
		for timestamp, offset := range offsets {
			Expect(k.run(ctx, "", "-Q", "-t", fmt.Sprintf("%s:0:%d", fw.Topic, timestamp))).
				To(Equal(fmt.Sprintf("%s [0] offset %d\n", fw.Topic, offset)), "timestamp %d", timestamp)
		}
	})

	It("receives Kafka's errors for an unknown topic and an oversized record", func(ctx SpecContext) {
		Expect(k.consume(ctx, "no-such-topic")).Error().To(MatchError(MatchRegexp("Unknown (topic or )?partition")))
		Expect(k.produce(ctx, strings.Repeat("x", 2_000_000), "-X", "message.max.bytes=4000000")).To(MatchError(ContainSubstring("too large")))
		k.expectRange(ctx, 0, len(k.written), "-o", "beginning")
	})
})

// withField returns one HaveField matcher per value.
func withField[T any](field string, values []T) (matchers []OmegaMatcher) {
	for _, value := range values {
		matchers = append(matchers, HaveField(field, value))
	}
	return matchers
}
