package partition

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// namedObject returns the Partition with a name, or nil if there is none.
func namedObject(ctx context.Context, s *session.Session, name string) (*hwv1alpha1.Partition, error) {
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return nil, nil
	}
	kube, err := s.Client()
	if err != nil {
		return nil, err
	}
	namespace, err := s.Namespace()
	if err != nil {
		return nil, err
	}
	p := &hwv1alpha1.Partition{}
	switch err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, p); {
	case apierrors.IsNotFound(err) || meta.IsNoMatchError(err) || apierrors.IsForbidden(err): // The name may be that of a topic.
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read Partition %s: %w", name, err)
	}
	return p, nil
}

// parseKey interprets an argument that is not the name of an object. image may be nil.
func parseKey(arg string, image *metadata.Image) (partitionstate.Key, error) {
	if image != nil {
		if topic, found := image.Topic(arg); found {
			if n := topic.NumPartitions(); n > 1 {
				return partitionstate.Key{}, session.Usagef("topic %s has %d partitions; choose one of %s/0 to %s/%d", arg, n, arg, arg, n-1)
			}
			return partitionstate.Key{Topic: arg}, nil
		}
	}
	separator := strings.Index(arg, "/")
	explicit := separator >= 0
	if !explicit {
		separator = strings.LastIndex(arg, "-")
	}
	index, err := strconv.ParseUint(arg[separator+1:], 10, 31)
	switch {
	case err == nil && separator > 0:
		return partitionstate.Key{Topic: arg[:separator], Index: int32(index)}, nil
	case explicit || arg == "":
		return partitionstate.Key{}, session.Usagef("%q is not a partition; use the name of a Partition, or TOPIC/INDEX such as orders/0", arg)
	default:
		return partitionstate.Key{}, fmt.Errorf("found no Partition or topic %q; list them with kubectl get hwp, or use TOPIC/INDEX", arg)
	}
}

// topicOf returns the Topic that manages a partition, or nil. Without an image, it cannot compare the topic ID.
func topicOf(topics []hwv1alpha1.Topic, key partitionstate.Key, image *metadata.Image) *hwv1alpha1.Topic {
	for i := range topics {
		t := &topics[i]
		if t.EffectiveTopic() != key.Topic || t.Status.TopicID == "" {
			continue
		}
		if image == nil {
			return t
		}
		if topic, found := image.Topic(key.Topic); found && topic.ID.String() == t.Status.TopicID {
			return t
		}
	}
	return nil
}

// objectOf returns the Partition that manages a partition, or nil.
func objectOf(partitions []hwv1alpha1.Partition, key partitionstate.Key) *hwv1alpha1.Partition {
	for i := range partitions {
		if p := &partitions[i]; partitionstate.KeyOf(p) == key && !partitionstate.Outbid(p) {
			return p
		}
	}
	return nil
}
