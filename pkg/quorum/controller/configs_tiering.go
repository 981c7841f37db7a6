package controller

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// checkTieringSwitch validates a change that turns a topic's tiering on or off. A topic that stays tiered needs no bucket, so
// that its other configs remain alterable.
func (c *Config) checkTieringSwitch(topic string, before, after topicconfig.Set) error {
	switch {
	case c.TopicDefaults.Tiered(before) || !c.TopicDefaults.Tiered(after):
		return c.TopicDefaults.ValidateUntiering(before, after)
	case topicname.IsInternal(topic):
		return fmt.Errorf("the internal topic %s cannot have %s=true", topic, topicconfig.RemoteStorageEnable)
	case !c.TieredStorage:
		return fmt.Errorf("%s=true needs a bucket; set spec.tieredStorage in the ReplicaSet and wait until its nodes have restarted", topicconfig.RemoteStorageEnable)
	}
	return nil
}
