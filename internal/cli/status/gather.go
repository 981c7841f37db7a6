package status

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/cli/transactions"
)

const (
	// slowInterval is how long a Reader reuses what is expensive to read: the Partitions and Topics, of which there can
	// be thousands, and the disk usage, uploads and overdue transactions, which take a tunnel per broker.
	slowInterval = 15 * time.Second
)

// observed is the input of evaluate.
type observed struct {
	now time.Time
	rs  *resolved.ReplicaSet

	pods    []corev1.Pod
	podsErr error

	// metadata is nil if metadataErr is set, or if the cluster is hibernated.
	metadata    *session.Metadata
	metadataErr error

	slow
	tenantObserved
}

type slow struct {
	readAt     time.Time
	partitions []hwv1alpha1.Partition
	topics     []hwv1alpha1.Topic
	objectsErr error
	mirrors    []hwv1alpha1.Mirror
	mirrorsErr error
	disks      map[int32]session.NodeResult[*Disk]
	uploads    session.Uploads
	overdue    transactions.Findings
}

// Reader reads the state of a cluster, once or repeatedly. It is not safe for concurrent use.
type Reader struct {
	cluster *session.Cluster
	slow    slow
	// nextSlow is set while a goroutine rereads slow, so that a broker that hangs does not delay the rest.
	nextSlow chan slow
	// readAt is the time of the previous Read.
	readAt time.Time
}

// NewReader returns a Reader that updates c and reads its metadata, which nothing else may then do.
func NewReader(c *session.Cluster) *Reader { return &Reader{cluster: c} }

// Read fails only if the ReplicaSet cannot be read. Other errors become notes of the report.
func (r *Reader) Read(ctx context.Context) (*Snapshot, error) {
	o, err := r.gather(ctx)
	if err != nil {
		return nil, err
	}
	return snapshotOf(o), nil
}

func (r *Reader) gather(ctx context.Context) (*observed, error) {
	c := r.cluster
	if c.Tenant() != "" {
		return gatherAsTenant(ctx, c)
	}
	o := &observed{}
	if !session.Hibernated(c.ReplicaSet) {
		o.metadata, o.metadataErr = c.Metadata(ctx)
	}
	// The ReplicaSet is read after the metadata, which gives the operator time to report the same state.
	var stored hwv1alpha1.ReplicaSet
	if err := c.Kube.Get(ctx, c.ReplicaSet.Key(), &stored); err != nil {
		return nil, fmt.Errorf("read ReplicaSet %s: %w", c.ReplicaSet.Name, err)
	}
	c.Update(omission.InForce(&stored))
	o.rs = c.ReplicaSet
	o.pods, o.podsErr = session.Pods(ctx, c.Kube, o.rs)
	r.refreshSlow(ctx, *o)
	o.slow, o.now = r.slow, time.Now().UTC().Truncate(time.Second)
	return o, nil
}

// refreshSlow rereads in the background only while Read is called often enough to collect the result soon.
func (r *Reader) refreshSlow(ctx context.Context, o observed) {
	defer func() { r.readAt = time.Now() }()
	if time.Since(r.readAt) >= slowInterval {
		r.slow, r.nextSlow = readSlow(ctx, r.cluster, &o), nil
		return
	}
	select {
	case r.slow = <-r.nextSlow:
		r.nextSlow = nil
	default:
	}
	if time.Since(r.slow.readAt) >= slowInterval && r.nextSlow == nil {
		next := make(chan slow, 1)
		r.nextSlow = next
		go func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), session.DefaultTimeout)
			defer cancel()
			next <- readSlow(ctx, r.cluster, &o)
		}()
	}
}

func readSlow(ctx context.Context, c *session.Cluster, o *observed) slow {
	s := slow{readAt: time.Now()}
	var partitionsErr, topicsErr error
	s.partitions, partitionsErr = session.Partitions(ctx, c.Kube, o.rs)
	s.topics, topicsErr = session.Topics(ctx, c.Kube, o.rs)
	s.objectsErr = errors.Join(partitionsErr, topicsErr)
	s.mirrors, s.mirrorsErr = session.Mirrors(ctx, c.Kube, o.rs)
	if o.metadata == nil {
		return s
	}
	var active []int32
	for broker := range o.metadata.Image.Brokers() {
		if broker.Active() {
			active = append(active, int32(broker.ID))
		}
	}
	s.disks = session.EachNode(ctx, active, func(ctx context.Context, id int32) (*Disk, error) { return readDisk(ctx, c, id) })
	// A broker that hangs delays the command only once.
	responsive := slices.DeleteFunc(active, func(id int32) bool { return s.disks[id].Err != nil })
	s.overdue = transactions.Find(ctx, c, o.metadata.Image, responsive, nil)
	if specs.Bucket(o.rs) != nil {
		s.uploads = c.Uploads(ctx, o.metadata.Image, responsive)
	}
	return s
}

// readDisk returns nil if the broker does not know the size of its volume.
func readDisk(ctx context.Context, c *session.Cluster, broker int32) (*Disk, error) {
	conn, err := c.Dialer.Dial(ctx, c.Address(broker, specs.PortInternal))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	request := kmsg.NewPtrDescribeLogDirsRequest()
	request.Topics = []kmsg.DescribeLogDirsRequestTopic{} // Null would select all partitions.
	response, err := request.RequestWith(ctx, conn)
	if err != nil || len(response.Dirs) == 0 || response.Dirs[0].TotalBytes <= 0 {
		return nil, err
	}
	dir := response.Dirs[0]
	return &Disk{UsedBytes: dir.TotalBytes - dir.UsableBytes, TotalBytes: dir.TotalBytes}, nil
}
