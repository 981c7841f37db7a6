package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/workload"
)

// recordsPerMember of the archive are read each time that a group resumes.
const recordsPerMember = 200

// resumeGroups lets a group of each protocol continue in the archive at the offset that it last committed.
func (u *upgrade) resumeGroups(ctx context.Context) error {
	for _, protocol := range []workload.Protocol{workload.ClassicProtocol, workload.ConsumerProtocol} {
		if err := u.resumeGroup(ctx, workload.Member{Group: string(protocol), Topic: archiveTopic, Protocol: protocol}); err != nil {
			return err
		}
	}
	u.committed += recordsPerMember
	return u.awaitAdmin(ctx, func(ctx context.Context, admin *kadm.Client) error {
		// A client that asks for an unsupported KIP-848 falls back to the classic protocol.
		listed, err := admin.ListGroupsByType(ctx, []string{string(workload.ConsumerProtocol)})
		if err != nil || !slices.Equal(listed.Groups(), []string{string(workload.ConsumerProtocol)}) {
			return errors.Join(fmt.Errorf("the groups that use KIP-848 are %v", listed.Groups()), err)
		}
		topics, err := admin.ListTopicsWithInternal(ctx, group.OffsetsTopic)
		if n := topics[group.OffsetsTopic].Partitions.NumReplicas(); err != nil || n != len(brokers) {
			return errors.Join(fmt.Errorf("%s has %d replicas, want %d", group.OffsetsTopic, n, len(brokers)), err)
		}
		return u.Healthy(ctx)
	})
}

func (u *upgrade) resumeGroup(ctx context.Context, m workload.Member) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(2*waitTimeout))
	defer cancel()
	options, err := u.connect(ctx, consumerUser)
	if err != nil {
		return err
	}
	from, to := u.committed, u.committed+recordsPerMember
	read, err := m.ConsumeWith(ctx, from, to, options...)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(read, archive()[from:to], func(a, b *kgo.Record) bool { return bytes.Equal(a.Value, b.Value) }) {
		return fmt.Errorf("the records that group %s read differ from the archive", m.Group)
	}
	u.Say("  the %s group read from offset %d and committed %d", m.Protocol, from, to)
	return u.awaitLag(ctx, m, float64(archiveRecords-to))
}

func (u *upgrade) awaitLag(ctx context.Context, m workload.Member, want float64) error {
	return u.Eventually(ctx, waitTimeout, func(ctx context.Context) error {
		var lags []float64
		for _, id := range brokers {
			if lag, err := u.Metric(ctx, devcluster.SamplePod(id), m.LagSeries()); err == nil {
				lags = append(lags, lag)
			}
		}
		if !slices.Equal(lags, []float64{want}) {
			return fmt.Errorf("the brokers export %v as %s, want 1 to export %v", lags, m.LagSeries(), want)
		}
		return nil
	})
}
