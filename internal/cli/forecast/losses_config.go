package forecast

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// compareBrokerConfigs adds the losses of a change of the cluster-wide broker configs. Without the metadata (old is nil), it
// compares the specs, and reports the losses of topics as those of their defaults.
func (l *losses) compareBrokerConfigs(s *simulation, old *metadata.Image) {
	before, after := s.current, s.inForce()
	if before.Status.Quorum == nil || !clusterconfig.Valid(after) {
		return // The cluster has never run, or nothing changes.
	}
	oldConfigs, newConfigs := loss.Specified(before), loss.Specified(after)
	if old != nil {
		oldConfigs, newConfigs = topicconfig.In(old, "").Cluster, topicconfig.In(s.kafka.controller.Image(), "").Cluster
	} else {
		for _, found := range loss.TopicDefaults(after, oldConfigs, newConfigs) {
			l.add(found.Config != topicconfig.FlushMessages, found.Reason, "%s", found.Message)
		}
	}
	was, is := loss.Effective(before, topicconfig.Set{Cluster: oldConfigs}), loss.Effective(after, topicconfig.Set{Cluster: newConfigs})
	reported := specs.Flush(before) == hwv1alpha1.FlushAlways && specs.Flush(after) != hwv1alpha1.FlushAlways // as the policy's change
	l.add(was.FlushMessages == 1 && is.FlushMessages != 1 && !reported, DurabilityLowered, "by default, replicas acknowledge records before fsync")
	l.addAll(loss.Expirations(oldConfigs, newConfigs))
}
