package controller

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/kafka/reserved"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// configTarget is a topic, a group, a broker or the cluster default, with its current configs.
type configTarget struct {
	metadata.ConfigResource
	current  metadata.Config
	image    *metadata.Image
	defaults topicconfig.Defaults
}

// alterConfigs returns the records for a resource's changes, sorted by key.
func (c *Controller) alterConfigs(resource *kmsg.IncrementalAlterConfigsRequestResource, replace bool) ([]metadata.Record, *refusal) {
	image := c.appended.image
	if r, altered := reserved.AlteredBy(resource); altered && !replace {
		return r.Records(image, resource), nil
	}
	target := configTarget{
		ConfigResource: metadata.ConfigResource{Type: int8(resource.ResourceType), Name: resource.ResourceName},
		current:        image.Config(int8(resource.ResourceType), resource.ResourceName), image: image, defaults: c.cfg.TopicDefaults,
	}
	if why := target.check(); why != nil {
		return nil, why
	}
	changes := slices.Clone(resource.Configs)
	if replace {
		for name := range target.current.All() {
			if name != mirrorlink.ConfigName && !slices.ContainsFunc(resource.Configs, func(change configChange) bool { return change.Name == name }) {
				changes = append(changes, configChange{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete})
			}
		}
	}
	slices.SortStableFunc(changes, func(a, b configChange) int { return strings.Compare(a.Name, b.Name) })
	var records []metadata.Record
	changed := map[string]*string{}
	for i, change := range changes {
		if i > 0 && changes[i-1].Name == change.Name {
			return nil, refuse(kerr.InvalidRequest, *text("Error due to duplicate config keys: %.128s", change.Name))
		}
		value, why := target.newValue(change)
		if why != nil {
			return nil, why
		}
		old, set := target.current.Get(change.Name)
		if value == nil && !set || value != nil && set && *value == old {
			continue
		}
		records = append(records, &metadata.ConfigRecord{ResourceType: target.Type, ResourceName: target.Name, Name: change.Name, Value: value})
		changed[change.Name] = value
	}
	if err := target.validateTogether(changed); err != nil {
		return nil, refuse(kerr.InvalidConfig, err.Error())
	}
	if target.Type != metadata.ResourceTopic {
		return records, nil
	}
	if err := c.cfg.checkTieringSwitch(target.Name, target.with(nil), target.with(changed)); err != nil {
		return nil, refuse(kerr.InvalidConfig, err.Error())
	}
	topic, exists := image.Topic(target.Name)
	if !exists { // Kafka checks this last
		return nil, refuse(kerr.UnknownTopicOrPartition, *text("The topic '%s' does not exist.", target.Name))
	}
	isChanged := func(name string) bool {
		_, is := changed[name]
		return is
	}
	if why := violation(c.tenant.CheckConfigs(topic.Name, target.after(changed), isChanged)); why != nil {
		return nil, why
	}
	return append(records, c.tenant.Mark(topic.Name, topic.ID, isChanged)...), nil
}

// validateTogether checks the configs that depend on a changed one. A later cluster default can also cause a conflict, which
// must not block other changes such as throttles or the min ISR.
func (t configTarget) validateTogether(changed map[string]*string) error {
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		var err error
		switch key, ofTopics := t.topicKey(name); {
		case t.Type == metadata.ResourceGroup:
			err = brokerconfig.GroupsIn(t.image).ValidateGroup(t.after(changed))
		case ofTopics:
			err = t.defaults.ValidateChanged(suspension.ResumeCluster(t.with(changed)), func(other string) bool { return other == key.Name })
		case brokerconfig.IsGroupSetting(name):
			err = brokerconfig.Groups{Cluster: t.after(changed)}.Validate()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// check rejects a resource with an invalid name or without alterable configs.
func (t configTarget) check() *refusal {
	switch kind := kmsg.ConfigResourceType(t.Type); {
	case kind == kmsg.ConfigResourceTypeTopic && t.Name == "":
		return refuse(kerr.InvalidRequest, "Default topic resources are not allowed.")
	case kind == kmsg.ConfigResourceTypeTopic:
		return checkTopicName(t.Name)
	case kind == kmsg.ConfigResourceTypeGroupConfig:
		if t.Name == "" || len(t.Name) > brokerconfig.MaxGroupNameBytes && t.current.Len() == 0 {
			return refuse(kerr.InvalidRequest, *text("A group name must have 1 to %d bytes.", brokerconfig.MaxGroupNameBytes))
		}
	case kind != kmsg.ConfigResourceTypeBroker:
		return refuse(kerr.InvalidRequest, brokerconfig.UnsupportedResource(kind))
	case t.Name != metadata.ClusterDefault:
		id, err := brokerconfig.ParseResourceName(t.Name)
		if err != nil {
			return refuse(kerr.InvalidRequest, err.Error())
		}
		// The configs of a removed broker remain alterable, so that they can be deleted before its id is reused.
		if _, registered := t.image.Broker(id); !registered && t.current.Len() == 0 {
			return refuse(kerr.InvalidRequest, *text("Broker %d is not registered.", id))
		}
	}
	return nil
}

// after returns the resource's configs as they would be after the changes; a nil value is a deletion.
func (t configTarget) after(changed map[string]*string) topicconfig.Get {
	return func(name string) (string, bool) {
		switch value, ok := changed[name]; {
		case !ok:
			return t.current.Get(name)
		case value == nil:
			return "", false
		default:
			return *value, true
		}
	}
}

// with returns the sources of topic configs after the changes.
func (t configTarget) with(changed map[string]*string) topicconfig.Set {
	get := t.after(changed)
	set := topicconfig.Set{Cluster: t.image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get}
	switch {
	case t.Type == metadata.ResourceTopic:
		set.Topic = get
	case t.Name == metadata.ClusterDefault:
		set.Cluster = get
	default:
		set.Broker = get
	}
	return set
}

// newValue returns a key's value after a change, or nil if the key is no longer set.
func (t configTarget) newValue(change configChange) (*string, *refusal) {
	if change.Op == kmsg.IncrementalAlterConfigOpDelete {
		if t.Type == metadata.ResourceBroker && t.Name == metadata.ClusterDefault && change.Name == topicconfig.MinInsyncReplicas && t.image.ELR() {
			return nil, refuse(kerr.InvalidConfig, *text("Cluster-wide %s cannot be removed while %s is enabled; set a value for it instead.", change.Name, metadata.FeatureELR))
		}
		if change.Name == mirrorlink.ConfigName {
			return nil, refuse(kerr.InvalidConfig, *text("%s cannot be removed; promote the topic instead.", change.Name))
		}
		// Under the default policy, retention would delete the offsets of live groups.
		if _, set := t.current.Get(change.Name); set && change.Name == topicconfig.CleanupPolicy && topicname.IsInternal(t.Name) {
			return nil, refuse(kerr.InvalidConfig, *text("%s cannot be removed from the internal topic %s; include %s=compact in the request.", change.Name, t.Name, change.Name))
		}
		return nil, nil
	}
	if change.Value == nil {
		return nil, refuse(kerr.InvalidRequest, *text("Null value not supported for: %.128s", change.Name))
	}
	value := *change.Value
	switch change.Op {
	case kmsg.IncrementalAlterConfigOpSet:
	case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
		key, known := t.topicKey(change.Name)
		if !known {
			if why := t.validate(change.Name, value); why != nil {
				return nil, why
			}
		}
		if !key.IsList() {
			return nil, refuse(kerr.InvalidConfig, *text("Can't append to or subtract from key %s because its type is not LIST.", change.Name))
		}
		current, _ := t.defaults.Value(key, t.with(nil))
		value = editList(current, value, change.Op == kmsg.IncrementalAlterConfigOpAppend)
	default:
		return nil, refuse(kerr.InvalidRequest, *text("Unknown config operation %d for: %.128s", change.Op, change.Name))
	}
	return &value, t.validate(change.Name, value)
}

func (t configTarget) topicKey(name string) (topicconfig.Key, bool) {
	switch t.Type {
	case metadata.ResourceTopic:
		return topicconfig.Lookup(name)
	case metadata.ResourceBroker:
		return brokerconfig.TopicKey(name)
	}
	return topicconfig.Key{}, false
}

// validate uses Kafka's codes, which differ between the types of resources.
func (t configTarget) validate(name, value string) *refusal {
	if t.Type != metadata.ResourceBroker {
		check := func(name, value string) error { return validateTopicConfig(t.image, t.Name, name, value) }
		if t.Type == metadata.ResourceGroup {
			check = brokerconfig.GroupsIn(t.image).ValidateGroupConfig
		}
		if err := check(name, value); err != nil {
			return refuse(kerr.InvalidConfig, err.Error())
		}
		return nil
	}
	if err := brokerconfig.Validate(name, value); err != nil {
		return refuse(kerr.InvalidRequest, err.Error())
	}
	if t.Name != metadata.ClusterDefault && brokerconfig.IsGroupSetting(name) {
		return refuse(kerr.InvalidRequest, *text("%s cannot be set for one broker, because groups move between brokers; set it as the cluster default.", name))
	}
	if t.Name != metadata.ClusterDefault && brokerconfig.ClusterOnly(name) {
		return refuse(kerr.InvalidConfig, *text("%s cannot be set for one broker, because the controller elects leaders by it; set it as the cluster default or on topics.", name))
	}
	return nil
}

// editList appends the missing members of operand to list, or subtracts them. It takes linear time, because lists of
// throttled replicas have thousands of members.
func editList(list, operand string, add bool) string {
	members, listed := topicconfig.SplitList(list), map[string]bool{}
	if !add {
		for _, m := range topicconfig.SplitList(operand) {
			listed[m] = true
		}
		return strings.Join(slices.DeleteFunc(members, func(m string) bool { return listed[m] }), ",")
	}
	for _, m := range members {
		listed[m] = true
	}
	for _, m := range topicconfig.SplitList(operand) {
		if !listed[m] {
			members, listed[m] = append(members, m), true
		}
	}
	return strings.Join(members, ",")
}
