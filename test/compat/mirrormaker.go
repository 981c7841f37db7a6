package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	migrationGuide = "docs/migrating.md"
	mirroredTopic  = "orders"
	mirroredGroup  = "billing"
	// mirrorMakerGroup is the group of MirrorMaker's own workers on the target.
	mirrorMakerGroup = "kafka-mm2"
)

// mirrorTrial follows the migration guide, from an Apache Kafka node to the trial's cluster.
type mirrorTrial struct {
	*trial
	source      *trial
	mirrorMaker *process
	first, end  int // the range of the records that the source retains
}

func runMirrorMaker(t *trial) {
	t.version = t.kafkaVersion()
	m := &mirrorTrial{trial: t}
	defer func() {
		if m.source != nil {
			m.source.stop()
		}
	}()
	t.step("mirror records from Apache Kafka", func() error { return inOrder(m.startSource, m.startMirrorMaker, m.mirrorBatch) })
	t.step("mirror topic configs", m.awaitConfig)
	t.step("failover", func() error { return t.failover(mirrorMakerGroup, m.mirrorBatch) })
	t.step("translate group offsets", func() error { return inOrder(m.mirrorBatch, m.consumeOnSource, m.awaitTranslation) })
	t.step("resume the group on the target", m.cutOver)
	t.step("create no topic on the source", func() error {
		topics, err := m.source.admin.ListTopics(t.ctx)
		if len(topics) > 1 {
			return fmt.Errorf("the source has the topics %v", topics.Names())
		}
		return err
	})
}

// startSource starts a Kafka whose topic no longer has its first records, so that its offsets differ from the target's.
func (m *mirrorTrial) startSource() error {
	kafka, err := startKafka(m.ctx, m.dir+"/source", 1, false)
	if err != nil {
		return err
	}
	m.source = &trial{cluster: kafka, ctx: m.ctx, dir: m.dir, installed: m.installed, jvm: m.jvm}
	m.first, m.end = batchSize, batchSize
	var deleted kadm.Offsets
	for p := range int32(partitions) {
		deleted.AddOffset(mirroredTopic, p, batchSize/partitions, -1)
	}
	return inOrder(
		m.source.tool("kafka-topics @ --create --topic orders --partitions 3 --config retention.ms=86400000", "Created topic"),
		func() error { return m.source.write(m.ctx, mirroredTopic, numbers(0, m.first)) },
		func() error {
			responses, err := m.source.admin.DeleteRecords(m.ctx, deleted)
			return errors.Join(err, responses.Error())
		})
}

// startMirrorMaker runs the guide's configuration, with the addresses of the test's clusters.
func (m *mirrorTrial) startMirrorMaker() error {
	guide, err := os.ReadFile(migrationGuide)
	if err != nil {
		return err
	}
	block := regexp.MustCompile("(?s)```properties\n(.*?)```").FindSubmatch(guide)
	if block == nil {
		return fmt.Errorf("%s has no properties block", migrationGuide)
	}
	properties := strings.NewReplacer(
		"KAFKA_ADDRESSES", m.source.bootstrap(), "HIGHWATER_ADDRESSES", m.bootstrap(),
		"factor = 3", fmt.Sprintf("factor = %d", len(m.brokers)),
	).Replace(string(block[1]))
	m.mirrorMaker, err = m.start("mirrormaker", m.java("org.apache.kafka.connect.mirror.MirrorMaker", m.file("mm2.properties", properties), "--clusters", "highwater")...)
	return err
}

func (m *mirrorTrial) mirrorBatch() error {
	m.end += batchSize
	if err := m.source.write(m.ctx, mirroredTopic, numbers(m.end-batchSize, m.end)); err != nil {
		return err
	}
	return m.await("the mirrored records", func(ctx context.Context) error {
		mirrored, err := m.read(ctx, mirroredTopic)
		return errors.Join(err, containsAll(mirrored, numbers(m.first, m.end)))
	})
}

func (m *mirrorTrial) awaitConfig() error {
	return m.query("kafka-configs @ --entity-type topics --entity-name orders --describe", "retention.ms=86400000")()
}

func (m *mirrorTrial) consumeOnSource() error {
	count := m.end - m.first
	return m.source.tool(fmt.Sprintf("kafka-console-consumer @ --topic orders --group billing --from-beginning --max-messages %d", count),
		fmt.Sprintf(`^(\d+\n){%d}$`, count))()
}

func (m *mirrorTrial) awaitTranslation() error { return m.awaitCommit(mirroredGroup, mirroredTopic) }

// cutOver stops MirrorMaker. The group must then receive exactly the records produced to the target.
func (m *mirrorTrial) cutOver() error {
	values := numbers(m.end, m.end+batchSize)
	if err := errors.Join(m.mirrorMaker.stop(), m.write(m.ctx, mirroredTopic, values)); err != nil {
		return err
	}
	output, err := m.execute("", m.toolCommand(fmt.Sprintf("kafka-console-consumer @ --topic orders --group billing --from-beginning --max-messages %d", batchSize))...)
	return errors.Join(err, containsExactly(strings.Fields(output), values))
}
