package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	archiveTopic = "archive"
	// archiveRecords of 4 KiB, half of each compressible, fill several 1 MiB segments.
	archiveRecords = 2000
	// recordsPerStage must be acknowledged by each mix of versions.
	recordsPerStage = 200
)

func (u *upgrade) startClients(ctx context.Context) error {
	options, err := u.connect(ctx, producerUser)
	if err != nil {
		return err
	}
	client, err := workload.NewClient(nil, options...)
	if err != nil {
		return err
	}
	u.producer = workload.Run(client, workload.Config{Topic: devcluster.SamplePartition, Interval: 5 * time.Millisecond})
	if options, err = u.connect(ctx, adminUser); err != nil {
		return err
	}
	if u.consumer, err = workload.StartConsumerWith(devcluster.SamplePartition, options...); err != nil {
		return err
	}
	return u.awaitServing(ctx)
}

// awaitServing waits until the cluster has acknowledged and served further records, and every replica is in sync.
func (u *upgrade) awaitServing(ctx context.Context) error {
	if u.consumer == nil { // The clients are stopped.
		return u.Eventually(ctx, waitTimeout, u.Healthy)
	}
	before, _ := u.producer.Acked()
	return u.Eventually(ctx, waitTimeout, func(ctx context.Context) error {
		if acked, _ := u.producer.Acked(); acked-before < recordsPerStage {
			return fmt.Errorf("%d of %d records were acknowledged", acked-before, recordsPerStage)
		}
		if read := u.consumer.Next(); read < int64(before) {
			return errors.Join(fmt.Errorf("the consumer has read %d of %d records", read, before), u.consumer.LastError())
		}
		return u.Healthy(ctx)
	})
}

// stopClients verifies that the running consumer has read every record.
func (u *upgrade) stopClients(ctx context.Context) error {
	if err := u.producer.Stop(ctx); err != nil {
		return err
	}
	produced, err := u.readProduced(ctx)
	if err != nil {
		return err
	}
	read, err := u.consumer.Stop(produced)
	u.consumer = nil
	u.Say("  the running consumer read %d", read)
	return err
}

func (u *upgrade) verifyProduced(ctx context.Context) error {
	_, err := u.readProduced(ctx)
	return err
}

// readProduced fails if a write has failed, or if the partition differs from what was acknowledged.
func (u *upgrade) readProduced(ctx context.Context) ([]*kgo.Record, error) {
	options, err := u.connect(ctx, adminUser)
	if err != nil {
		return nil, err
	}
	report, err := u.producer.VerifyWith(ctx, options...)
	if err != nil {
		return nil, err
	}
	u.Say("  %s", report)
	return report.Records, errors.Join(report.Err(), report.Failed)
}

// archive returns the same records on every call.
func archive() []*kgo.Record {
	random := rand.NewChaCha8([32]byte{})
	records := make([]*kgo.Record, archiveRecords)
	for i := range records {
		value := make([]byte, 4<<10)
		_, _ = random.Read(value[:len(value)/2]) // never fails
		records[i] = &kgo.Record{Topic: archiveTopic, Offset: int64(i), Value: value}
	}
	return records
}

// writeArchive writes an equal share of the archive with each codec.
func (u *upgrade) writeArchive(ctx context.Context) error {
	options, err := u.connect(ctx, adminUser)
	if err != nil {
		return err
	}
	return workload.WriteWithEachCodec(ctx, archive(), options...)
}

// verifyArchive makes each broker the leader in turn and reads its replica.
func (u *upgrade) verifyArchive(ctx context.Context) error {
	options, err := u.connect(ctx, adminUser)
	if err != nil {
		return err
	}
	for i, id := range brokers {
		if err := u.moveArchiveLeader(ctx, slices.Concat(brokers[i:], brokers[:i])); err != nil {
			return err
		}
		got, err := workload.ReadPartition(ctx, archiveTopic, 0, options...)
		if err != nil {
			return err
		}
		if !slices.EqualFunc(got, archive(), func(a, b *kgo.Record) bool { return a.Offset == b.Offset && bytes.Equal(a.Value, b.Value) }) {
			return fmt.Errorf("the %d records on broker %d differ from the %d that were written", len(got), id, archiveRecords)
		}
		u.Say("  broker %d serves all %d records unchanged", id, len(got))
	}
	return nil
}

// moveArchiveLeader reorders the archive's replicas and elects the first.
func (u *upgrade) moveArchiveLeader(ctx context.Context, assignment []int32) error {
	spec, err := json.Marshal(map[string]any{"replicationFactor": nil, "assignment": assignment})
	if err != nil {
		return err
	}
	if err := u.patchSpec(ctx, "hwp/"+archiveTopic, string(spec)); err != nil {
		return err
	}
	return u.awaitAdmin(ctx, func(ctx context.Context, admin *kadm.Client) error {
		if _, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{archiveTopic: {0: {}}}); err != nil {
			return err
		}
		p, err := u.Partition(ctx, archiveTopic)
		if err == nil && (p.Status.Leader == nil || *p.Status.Leader != assignment[0]) {
			err = fmt.Errorf("broker %d does not lead %s", assignment[0], archiveTopic)
		}
		return err
	})
}
