package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	// firstCommit is the number of records that the group reads before the leader is killed.
	firstCommit = 50
	// groupTimeout leaves time for a member whose departure was lost to expire.
	groupTimeout = 2 * time.Minute
)

func member(protocol workload.Protocol) workload.Member {
	return workload.Member{Group: "billing", Topic: partition, Protocol: protocol}
}

// consumeInGroup runs a member until the group has read up to an offset.
func (d *demo) consumeInGroup(ctx context.Context, protocol workload.Protocol, to int) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(groupTimeout))
	defer cancel()
	began, from := time.Now(), len(d.consumed)
	records, err := member(protocol).ConsumeWith(ctx, int64(from), int64(to), d.client()...)
	if err != nil {
		return err
	}
	d.consumed = append(d.consumed, records...)
	program.Logf("  read offsets %d to %d and committed after %.1f s", from, to-1, time.Since(began).Seconds())
	return nil
}

// startGroup commits an offset that must survive the faults that follow.
func (d *demo) startGroup(ctx context.Context) error {
	program.Logf("a consumer joins group billing (classic protocol), reads %d records and leaves", firstCommit)
	return d.consumeInGroup(ctx, workload.ClassicProtocol, firstCommit)
}

// showLag finds the group's lag in the metrics of its coordinator.
func (d *demo) showLag(ctx context.Context) error {
	p, err := d.Partition(ctx, partition)
	if err != nil {
		return err
	}
	series := member(workload.ClassicProtocol).LagSeries()
	return d.wait(ctx, groupTimeout, "the coordinator exports the group's lag", func(ctx context.Context) (string, error) {
		errs := []error{errors.New("no broker reports a positive lag")}
		for _, id := range p.Status.Assignment {
			lag, err := d.Metric(ctx, pod(id), series)
			if err == nil && lag > 0 {
				return fmt.Sprintf("%s %.0f on %s", series, lag, pod(id)), nil
			}
			errs = append(errs, err)
		}
		return "", errors.Join(errs...)
	})
}

// resumeGroup reads the rest through the group, and compares all that the group read with the partition.
func (d *demo) resumeGroup(ctx context.Context) error {
	program.Logf("another consumer joins group billing (KIP-848) and resumes at the committed offset")
	if err := d.consumeInGroup(ctx, workload.ConsumerProtocol, len(d.stored)); err != nil {
		return err
	}
	if !slices.EqualFunc(d.consumed, d.stored, func(a, b *kgo.Record) bool { return bytes.Equal(a.Value, b.Value) }) {
		return errors.New("the records that the group read differ from those in the partition")
	}
	program.Logf("  the group read each of the %d records once", len(d.consumed))
	return nil
}
