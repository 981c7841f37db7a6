package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
)

// toolCommand expands a command line. In it, @ stands for "--bootstrap-server ADDRESSES".
func (t *trial) toolCommand(line string) []string {
	words := strings.Fields(strings.Replace(line, "@", "--bootstrap-server "+t.bootstrap(), 1))
	class := kafkacluster.ToolClasses[words[0]]
	if words[0] == "kafka-configs" && strings.HasPrefix(t.kafkaVersion(), "4.1.") {
		class = "kafka.admin.ConfigCommand"
	}
	return t.java(class, words[1:]...)
}

// tool returns an action that runs a command line once and matches its output with a regular expression. Many tools
// report errors with exit code 0.
func (t *trial) tool(line, want string) func() error {
	return func() error {
		output, err := t.execute("", t.toolCommand(line)...)
		if err == nil && !regexp.MustCompile("(?s)"+want).MatchString(output) {
			return fmt.Errorf("the output of %s does not match %q:\n%s", line, want, tail(output))
		}
		return err
	}
}

// query is tool for a command that reads what an earlier one changed, which may not have reached every broker yet.
func (t *trial) query(line, want string) func() error {
	return func() (err error) {
		for range 3 {
			if err = t.tool(line, want)(); err == nil {
				break
			}
		}
		return err
	}
}

// follow is tool for a command that does not end by itself: it stops the command once its output matches.
func (t *trial) follow(line, want string) func() error {
	return func() error {
		p, err := t.start("tool", t.toolCommand(line)...)
		if err != nil {
			return err
		}
		defer p.kill()
		return t.await(line, func(context.Context) error {
			if output := p.output(); !regexp.MustCompile(want).MatchString(output) {
				return fmt.Errorf("the output does not match %q:\n%s", want, tail(output))
			}
			return nil
		})
	}
}

// file writes a file into the trial's directory. A failure surfaces in the program that reads the file.
func (t *trial) file(name, content string) string {
	path := filepath.Join(t.dir, name)
	if err := appendFile(path, content); err != nil {
		fmt.Println(err)
	}
	return path
}

func runTools(t *trial) {
	t.version = t.kafkaVersion()
	check := func(name string, actions ...func() error) { t.check(name, func() error { return inOrder(actions...) }) }
	const (
		groups   = "kafka-consumer-groups @ --group shell "
		topic    = "kafka-configs @ --entity-type topics --entity-name shell "
		defaults = "kafka-configs @ --entity-type brokers --entity-default "
		internal = "kafka-console-consumer @ --topic __consumer_offsets --from-beginning --formatter org.apache.kafka.tools.consumer."
	)

	check("kafka-topics --create, --list, --describe, --alter",
		t.tool(fmt.Sprintf("kafka-topics @ --create --topic shell --partitions 2 --replication-factor %d", len(t.brokers)), "Created topic shell"),
		t.query("kafka-topics @ --list", `\bshell\n`),
		t.tool("kafka-topics @ --alter --topic shell --partitions 3", "^$"),
		t.query("kafka-topics @ --describe --topic shell", `PartitionCount: 3.*Partition: 2\s+Leader: \d`))
	check("kafka-console-producer", func() error {
		values := numbers(0, batchSize)
		var input strings.Builder
		for _, value := range values {
			fmt.Fprintf(&input, "%s\t%[1]s\n", value)
		}
		if _, err := t.execute(input.String(), t.toolCommand("kafka-console-producer @ --topic shell --property parse.key=true")...); err != nil {
			return err
		}
		return t.await("the records to be stored", func(ctx context.Context) error {
			stored, err := t.read(ctx, "shell")
			return errors.Join(err, containsExactly(stored, values))
		})
	})
	check("kafka-console-consumer",
		t.tool("kafka-console-consumer @ --topic shell --group shell --from-beginning --max-messages 60", `^(\d+\n){60}$`),
		func() error { return t.awaitCommit("shell", "shell") })
	check("kafka-console-consumer on __consumer_offsets",
		t.follow(internal+"OffsetsMessageFormatter", `"group":"shell","topic":"shell","partition":2}},[^}]*"offset":[1-9]`),
		t.follow(internal+"GroupMetadataMessageFormatter", `"group":"shell"}},[^}]*"protocolType":"consumer"[^}]*"clientId":"console-consumer"`))
	check("kafka-get-offsets", t.tool("kafka-get-offsets @ --topic shell", `^(shell:\d:[1-9]\d*\n){3}$`))
	check("kafka-groups", t.tool("kafka-groups @ --list", `\nshell\s+Classic\s+consumer`))
	check("kafka-consumer-groups --list, --describe",
		t.tool("kafka-consumer-groups @ --list --state", `\nshell\s+Empty`),
		t.tool(groups+"--describe", `(shell\s+shell\s+\d\s+\d+\s+\d+\s+0\s.*){3}`))
	check("kafka-consumer-groups --reset-offsets, --delete-offsets, --delete",
		t.tool(groups+"--reset-offsets --topic shell --to-offset 5 --execute", `(shell\s+shell\s+\d\s+5\s.*){3}`),
		t.tool(groups+"--delete-offsets --topic shell:0", `shell\s+0\s+Successful`),
		func() error {
			committed, err := t.committed(t.ctx, "shell", "shell")
			if want := (offsets{0, 5, 5}); err == nil && committed != want {
				return fmt.Errorf("the committed offsets are %v instead of %v", committed, want)
			}
			return err
		},
		t.tool(groups+"--delete", "was successful"),
		func() error { return t.awaitGroup("shell", "") })
	check("kafka-consumer-groups --members with the consumer protocol", func() error {
		consumer, err := t.start("consumer", t.toolCommand("kafka-verifiable-consumer @ --topic shell --group-id live --group-protocol consumer")...)
		if err != nil {
			return err
		}
		return errors.Join(inOrder(
			func() error { return t.awaitCommit("live", "shell") },
			t.tool("kafka-consumer-groups @ --group live --describe --members --verbose", `\nlive\s[^\n]*shell:0,1,2`),
			t.tool("kafka-consumer-groups @ --group live --describe --state", `uniform\s+Stable\s+1`)), consumer.stop())
	})
	check("kafka-configs for topics",
		t.tool(topic+"--alter --add-config retention.ms=86400000,compression.type=zstd", "Completed updating"),
		t.query(topic+"--describe", "compression.type=zstd.*retention.ms=86400000"))
	check("kafka-configs for brokers",
		t.tool(defaults+"--alter --add-config log.retention.ms=172800000", "Completed updating"),
		t.query(defaults+"--describe", "log.retention.ms=172800000"),
		t.query("kafka-configs @ --entity-type brokers --entity-name 1 --describe --all", " log.retention.ms=172800000"))
	check("kafka-log-dirs", t.tool("kafka-log-dirs @ --describe --topic-list shell", `"partition":"shell-0","size":[1-9]`))
	check("kafka-transactions describe-producers",
		t.tool("kafka-transactions @ describe-producers --topic shell --partition 0", `ProducerId[^\n]*\n\d+\s+0\s`))
	check("kafka-delete-records", t.tool("kafka-delete-records @ --offset-json-file "+
		t.file("delete.json", `{"version":1,"partitions":[{"topic":"shell","partition":0,"offset":3}]}`), `shell-0\s+low_watermark: 3`))
	check("kafka-producer-perf-test, kafka-consumer-perf-test",
		t.tool("kafka-producer-perf-test --topic shell --num-records 1000 --record-size 100 --throughput -1 --producer-props bootstrap.servers="+t.bootstrap(), "1000 records sent"),
		t.tool("kafka-consumer-perf-test @ --topic shell --messages 1057 --timeout 120000", ", 1057, "))
	t.check("kafka-reassign-partitions --throttle, --list, --verify, --cancel; kafka-leader-election", t.reassign)
	check("kafka-cluster, kafka-features, kafka-metadata-quorum, kafka-broker-api-versions",
		t.tool("kafka-cluster cluster-id @", `Cluster ID: \S{22}`),
		t.tool("kafka-features @ describe", `group.version[^\n]*FinalizedVersionLevel: 1`),
		t.tool("kafka-metadata-quorum @ describe --status", `LeaderId:\s+\d`),
		t.tool("kafka-broker-api-versions @", `ConsumerGroupHeartbeat\(68\): 0 to 1`))
	check("kafka-topics --delete",
		t.tool("kafka-topics @ --delete --topic shell", "^$"),
		t.query("kafka-topics @ --list --topic shell", `^\s*$`))
}
