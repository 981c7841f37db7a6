package workload

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Every monitored partition has these settings.
const (
	ReplicationFactor = 3
	MinISR            = 2
)

// Start creates this topic through the Kafka API, so that it has no Partition objects.
const (
	UnmanagedTopic      = "unmanaged"
	UnmanagedPartitions = 7
)

// MonitorConfig locates the cluster.
type MonitorConfig struct {
	// Bootstrap is the producers' seed broker, and Dial connects them. A nil Dial uses the network directly.
	Bootstrap string
	Dial      func(ctx context.Context, network, address string) (net.Conn, error)
	// Seeds returns broker addresses that work without Dial.
	Seeds func(context.Context) ([]string, error)
	// Voters has the addresses of the CONTROLLER listeners, and a dialer for them.
	Voters observer.Config
}

// MonitorCommand is a request to a Monitor.
type MonitorCommand string

const (
	// Status only returns the report.
	Status MonitorCommand = "status"
	// Reset starts a new measurement of the gap and the metadata changes.
	Reset MonitorCommand = "reset"
	// Verify also reads every partition and compares it with the acknowledged records.
	Verify MonitorCommand = "verify"
)

// MonitorReport is the state of the cluster and of the producers.
type MonitorReport struct {
	// Partitions and Racks are the committed metadata up to Offset. Racks has an entry for every registered broker.
	Partitions []MonitoredPartition
	Racks      map[int32]string
	Offset     ident.Offset
	// Changes counts the committed partition changes since Reset, and BelowMinISR lists those that left a partition
	// without a leader or below MinISR.
	Changes     int
	BelowMinISR []string
	// Acked is the number of acknowledged records, by partition.
	Acked map[string]int
	// Gap is the longest wait for an acknowledgement since Reset.
	Gap Gap
	// Failures lists records that failed, an unreadable metadata log and, for Verify, records that are lost,
	// duplicated or out of order.
	Failures []string
}

// Monitor is safe for concurrent use.
type Monitor struct {
	config    MonitorConfig
	log       *metadataLog
	producers []*producer
}

// StartMonitor creates UnmanagedTopic and produces to all partitions until Stop. ctx limits only the startup.
func StartMonitor(ctx context.Context, config MonitorConfig) (_ *Monitor, err error) {
	m := &Monitor{config: config}
	if err := m.createTopic(ctx); err != nil {
		return nil, fmt.Errorf("create topic %s: %w", UnmanagedTopic, err)
	}
	if m.log, err = followMetadata(ctx, config.Voters); err != nil {
		return nil, err
	}
	var report MonitorReport
	m.log.report(&report)
	for _, partition := range report.Partitions {
		p, err := startProducer(partition, m.clientOptions())
		if err != nil {
			m.Stop()
			return nil, err
		}
		m.producers = append(m.producers, p)
	}
	return m, nil
}

func (m *Monitor) clientOptions() []kgo.Opt {
	options := []kgo.Opt{kgo.SeedBrokers(m.config.Bootstrap)}
	dial := m.config.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	// A cached DNS record can point to an address that no longer responds.
	return append(options, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		return dial(ctx, network, address)
	}))
}

func (m *Monitor) createTopic(ctx context.Context) error {
	client, err := kgo.NewClient(m.clientOptions()...)
	if err != nil {
		return err
	}
	defer client.Close()
	configs := map[string]*string{"min.insync.replicas": new(fmt.Sprint(MinISR))}
	_, err = kadm.NewClient(client).CreateTopic(ctx, UnmanagedPartitions, ReplicationFactor, configs, UnmanagedTopic)
	return err
}

// Stop aborts the producers and stops following the metadata.
func (m *Monitor) Stop() {
	for _, p := range m.producers {
		p.Abort()
	}
	m.log.Stop()
}

// Do runs a command. An error means that it can be retried.
func (m *Monitor) Do(ctx context.Context, command MonitorCommand) (report MonitorReport, err error) {
	switch command {
	case Status:
	case Reset:
		m.log.reset()
		for _, p := range m.producers {
			p.reset()
		}
	case Verify:
		if report.Failures, err = m.verify(ctx); err != nil {
			return MonitorReport{}, err
		}
	default:
		return MonitorReport{}, fmt.Errorf("unknown command %q; use %s, %s or %s", command, Status, Reset, Verify)
	}
	m.log.report(&report)
	report.Acked = map[string]int{}
	for _, p := range m.producers {
		p.report(&report)
	}
	return report, nil
}

func (m *Monitor) verify(ctx context.Context) (failures []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	seeds, err := m.config.Seeds(ctx)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var readers sync.WaitGroup
	for _, p := range m.producers {
		readers.Go(func() {
			read, readErr := p.Verify(ctx, seeds)
			mu.Lock()
			defer mu.Unlock()
			if readErr != nil {
				err = errors.Join(err, fmt.Errorf("read %s: %w", p.name, readErr))
			} else if read.Err() != nil {
				failures = append(failures, fmt.Sprintf("%s: %s", p.name, read))
			}
		})
	}
	readers.Wait()
	return failures, err
}
