package partition

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/visible"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// sampleInterval separates the two samples that show whether a follower is catching up.
const sampleInterval = time.Second

// observed is the input of evaluate.
type observed struct {
	now time.Time
	rs  *resolved.ReplicaSet
	// object is nil if the partition has none.
	object *hwv1alpha1.Partition
	// topic is the Topic that manages the partition. It is read only if object does not belong to one.
	topic *hwv1alpha1.Topic
	// pods is nil if they could not be listed.
	pods []corev1.Pod
	// image is nil if the metadata could not be read.
	image *metadata.Image

	state  partitionstate.State
	source string
	// views is the latest sample. earlier was taken sampleInterval before it, if a replica is outside the ISR.
	views, earlier session.Views

	// history comes from the metadata log. If that could not be read, events has the object's events.
	history history
	events  []eventsv1.Event
	// gaps describe what could not be read.
	gaps []string
	// remedy explains how to grant a permission that was missing.
	remedy string
}

// connect returns the Partition that arg names, which may be nil, and its cluster. The caller must close that.
func connect(ctx context.Context, s *session.Session, arg string) (*hwv1alpha1.Partition, *session.Cluster, error) {
	object, err := namedObject(ctx, s, arg)
	if err != nil {
		return nil, nil, err
	}
	replicaSet := ""
	if object != nil && tenancy.IsTenant(object) {
		c, err := s.ConnectTo(ctx, session.StandIn(object.ReplicaSetKey(), object.Namespace))
		return object, c, err
	} else if object != nil {
		replicaSet = object.Spec.ReplicaSetRef.Name
	}
	c, err := s.Connect(ctx, replicaSet)
	return object, c, err
}

// gather reads everything that the command needs for the partition that arg names.
func gather(ctx context.Context, s *session.Session, arg string) (*observed, error) {
	object, c, err := connect(ctx, s, arg)
	if err != nil {
		return nil, err
	}
	defer c.Close()

	in := session.Inventory{ReplicaSet: c.ReplicaSet}
	if c.Tenant() == "" {
		in.Metadata, in.MetadataErr = c.Metadata(ctx)
		in.Pods, in.PodsErr = session.Pods(ctx, c.Kube, in.ReplicaSet)
	} else if in.Visible, err = c.Visible(ctx); err != nil {
		return nil, err // A Partition's status alone could look healthy while writes fail.
	}
	named := &observed{rs: in.ReplicaSet, object: object, image: in.Image()}
	key, err := named.identify(ctx, c, arg)
	if err != nil {
		return nil, err
	}
	in.Topics, in.ObjectsErr = session.Topics(ctx, c.Kube, in.ReplicaSet)
	return NewReader(c, key).observe(ctx, &in, named.object)
}

// Reader reads one partition, once or repeatedly. Later reads scan only the new records of the metadata log. It is not
// safe for concurrent use, but any number of Readers can share a Cluster.
type Reader struct {
	cluster *session.Cluster
	key     partitionstate.Key
	history history
}

// NewReader returns a Reader of a partition, which need not exist yet.
func NewReader(c *session.Cluster, key partitionstate.Key) *Reader {
	return &Reader{cluster: c, key: key}
}

// Read queries the replicas and the metadata log, and takes the rest from in.
func (r *Reader) Read(ctx context.Context, in *session.Inventory) (*Report, error) {
	o, err := r.observe(ctx, in, objectOf(in.Partitions, r.key))
	if err != nil {
		return nil, err
	}
	return evaluate(o), nil
}

func (r *Reader) observe(ctx context.Context, in *session.Inventory, object *hwv1alpha1.Partition) (*observed, error) {
	o := &observed{rs: in.ReplicaSet, object: object, image: in.Image(), topic: topicOf(in.Topics, r.key, in.Image())}
	if in.ObjectsErr != nil {
		o.noteGap("Its Topic is unknown", in.ObjectsErr)
	}
	err := o.readState(ctx, r.cluster, r.key, in.MetadataErr)
	if err != nil {
		return nil, err
	}
	if in.PodsErr != nil {
		o.noteGap("The state of the pods is unknown", in.PodsErr)
	} else if o.pods = in.Pods; o.pods == nil && !o.asTenant() {
		o.pods = []corev1.Pod{}
	}
	if in.Metadata != nil {
		err = r.history.read(ctx, r.cluster, in.Metadata, r.key)
	} else if o.object != nil && r.history.start.IsZero() {
		o.events, err = readEvents(ctx, r.cluster.Kube, o.object)
	}
	if err != nil {
		o.noteGap("The timeline may be incomplete", err)
	}
	o.history, o.now = r.history, time.Now().UTC().Truncate(time.Second)
	return o, nil
}

// asTenant reports whether the report is for a tenant, which knows neither the pods nor the ReplicaSet's status.
func (o *observed) asTenant() bool { return session.TenantOf(o.rs) != "" }

func (o *observed) noteGap(what string, err error) {
	o.gaps = append(o.gaps, fmt.Sprintf("%s: %v.", what, err))
}

// identify returns the partition that arg refers to, and finds its object if arg is not the name of one.
func (o *observed) identify(ctx context.Context, c *session.Cluster, arg string) (partitionstate.Key, error) {
	if o.object != nil {
		return partitionstate.KeyOf(o.object), nil
	}
	key, err := parseKey(arg, o.image)
	if err != nil {
		return key, err
	}
	partitions, err := session.Partitions(ctx, c.Kube, o.rs)
	if o.object = objectOf(partitions, key); o.asTenant() && apierrors.IsForbidden(err) {
		return key, nil
	}
	return key, err
}

// readState takes the partition's state from the best available source, and samples the replicas.
func (o *observed) readState(ctx context.Context, c *session.Cluster, key partitionstate.Key, metadataErr error) error {
	query := visible.Partition(key)
	if metadataErr == nil {
		topic, found := o.image.Topic(key.Topic)
		if !found || int(key.Index) >= topic.NumPartitions() {
			return o.notFound(key, topic)
		}
		o.state, o.source = partitionstate.OfTopic(o.image, topic, o.rs)[key.Index], SourceMetadata
		o.views = c.PartitionViews(ctx, o.state.Assignment, query)
	} else {
		o.views = c.PartitionViews(ctx, brokers(o.rs), query)
		if o.state, o.source = fallbackState(o.object, o.views); o.source == "" {
			return fmt.Errorf("neither an object nor a broker reports partition %s, and the metadata cannot be read: %w", key, metadataErr)
		}
		o.noteGap("The metadata cannot be read", metadataErr)
		o.remedy = session.Remedy(metadataErr)
	}
	lagging := slices.DeleteFunc(slices.Clone(o.state.Assignment), func(id int32) bool {
		return slices.Contains(o.state.ISR, id) || viewOf(o.views, id) == nil
	})
	if len(lagging) == 0 {
		return nil
	}
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(sampleInterval):
	}
	// Only the brokers that responded are sampled again, so that a hung one delays the command once.
	o.earlier = o.views
	o.views = c.PartitionViews(ctx, slices.DeleteFunc(slices.Clone(o.state.Assignment), func(id int32) bool { return o.earlier[id].Err != nil }), query)
	for id, result := range o.earlier {
		if result.Err != nil {
			o.views[id] = result
		}
	}
	return nil
}

func (o *observed) notFound(key partitionstate.Key, topic *metadata.Topic) error {
	problem := fmt.Sprintf("ReplicaSet %s has no topic %q", o.rs.Name, key.Topic)
	if topic != nil {
		problem = fmt.Sprintf("topic %s has no index %d", key.Topic, key.Index)
	} else if o.asTenant() {
		return fmt.Errorf("%s that your User may Describe; check its ACLs, and list the topics with kubectl get hwt", problem)
	}
	if o.object == nil {
		return fmt.Errorf("%s; list the topics with kubectl get hwt,hwp", problem)
	}
	accepted := meta.FindStatusCondition(o.object.Status.Conditions, hwv1alpha1.PartitionAccepted)
	if accepted == nil || accepted.Status != metav1.ConditionFalse {
		return fmt.Errorf("%s, because the operator has not created Partition %s yet; if that lasts, check that it runs", problem, o.object.Name)
	}
	return fmt.Errorf("%s, because Partition %s is not accepted (%s): %s", problem, o.object.Name, accepted.Reason, accepted.Message)
}

func brokers(rs *resolved.ReplicaSet) []int32 {
	var ids []int32
	for _, node := range rs.Status.Nodes {
		if node.Role.HoldsData() {
			ids = append(ids, node.ID)
		}
	}
	return ids
}

// fallbackState returns the newest state that the object or a replica has. The source is empty if none has any.
func fallbackState(object *hwv1alpha1.Partition, views session.Views) (state partitionstate.State, source string) {
	if object != nil {
		if reported, found := partitionstate.OfObject(object); found {
			state, source = reported, SourceStatus
		}
	}
	for id := range views {
		if view := viewOf(views, id); view != nil && view.PartitionEpoch >= 0 && (source == "" || view.PartitionEpoch > state.PartitionEpoch) {
			state, source = partitionstate.OfReplica(view), SourceReplicas
		}
	}
	return state, source
}

// viewOf returns nil if the broker did not respond or has no such replica.
func viewOf(views session.Views, broker int32) *nodeapi.Replica {
	if replicas := views[broker].Value.Replicas; len(replicas) > 0 {
		return &replicas[0]
	}
	return nil
}

func readEvents(ctx context.Context, kube client.Reader, p *hwv1alpha1.Partition) ([]eventsv1.Event, error) {
	var list eventsv1.EventList
	err := session.List(ctx, kube, &list, client.InNamespace(p.Namespace), client.MatchingFields{"regarding.uid": string(p.UID)})
	return list.Items, err
}
