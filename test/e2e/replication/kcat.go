package replication

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/highwater-io/highwater/test/e2e/cluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// requireKcat reports NOT RUN if kcat is missing.
func requireKcat(ctx context.Context) {
	version, err := cluster.Run(ctx, "", "kcat", "-V")
	if err != nil {
		fw.NotRun("%v; install kcat", err)
	}
	fw.Logf("kcat %s", regexp.MustCompile(`(?m)^Version .*`).FindString(version))
}

// kcat runs the client and tracks what the partition must contain.
type kcat struct {
	seeds   []string
	written []record // by offset
}

type record struct{ key, value string }

func (k *kcat) run(ctx context.Context, stdin string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, fw.Seconds(60))
	defer cancel()
	return cluster.Run(ctx, stdin, "kcat", append([]string{"-b", strings.Join(k.seeds, ","), "-m", "20"}, args...)...)
}

func (k *kcat) produce(ctx context.Context, stdin string, args ...string) error {
	_, err := k.run(ctx, stdin, append([]string{"-P", "-t", fw.Topic, "-p", "0", "-X", "acks=all"}, args...)...)
	return err
}

func (k *kcat) produceRecords(ctx context.Context, records []record, args ...string) {
	GinkgoHelper()
	var input strings.Builder
	for _, r := range records {
		fmt.Fprintf(&input, "%s:%s\n", r.key, r.value)
	}
	Expect(k.produce(ctx, input.String(), append(args, "-K", ":")...)).To(Succeed())
	k.written = append(k.written, records...)
}

func (k *kcat) consume(ctx context.Context, topic string, args ...string) (string, error) {
	return k.run(ctx, "", append([]string{"-C", "-t", topic, "-p", "0", "-e", "-q", "-X", "check.crcs=true"}, args...)...)
}

// expectRange checks that consuming with args returns exactly the offsets [from, to).
func (k *kcat) expectRange(ctx context.Context, from, to int, args ...string) {
	GinkgoHelper()
	var want strings.Builder
	for i, r := range k.written[from:to] {
		fmt.Fprintf(&want, "%d %s:%s\n", from+i, r.key, r.value)
	}
	Expect(k.consume(ctx, fw.Topic, append(args, "-f", "%o %k:%s\n")...)).To(Equal(want.String()))
}

// listing is the output of kcat -L -J.
type listing struct {
	Brokers []struct{ Name string }
	Topics  []listedTopic
}

type listedTopic struct {
	Topic      string
	Partitions []struct {
		Leader         int32
		Replicas, ISRs []struct{ ID int32 }
	}
}
