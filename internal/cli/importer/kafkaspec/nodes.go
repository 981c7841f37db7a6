package kafkaspec

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// Limits of the ReplicaSet CRD.
const maxBrokers, maxVoters = 1000, 9

// nodeGroup is a KafkaNodePool, or the Kafka or ZooKeeper nodes of a cluster without pools.
type nodeGroup struct {
	// name is the middle part of the pods' names.
	name string
	// inherited is spec.kafka for a pool, and otherwise own.
	own, inherited     field
	replicas           int32
	broker, controller bool
}

// setting returns a field that a pool inherits unless it has its own.
func (g nodeGroup) setting(path ...string) field {
	own, inherited := g.own.at(path...), g.inherited.at(path...)
	if own.isSet() && own.doc != inherited.doc {
		inherited.doc.overridden[inherited.path] = true
	} else {
		inherited.doc.inherited[inherited.path] = true
	}
	return own.or(inherited)
}

// convertNodes sets the numbers, roles, volumes and pods of the nodes. It returns the group whose settings the brokers get.
func (c *converter) convertNodes(pools []nodeGroup, zookeeper field) (nodeGroup, error) {
	groups, err := c.nodeGroups(pools, zookeeper)
	if err != nil {
		return nodeGroup{}, err
	}
	var brokers, dedicated []nodeGroup
	var voters int32
	for _, g := range groups {
		if g.broker {
			brokers, c.spec.Replicas = append(brokers, g), c.spec.Replicas+g.replicas
		} else {
			dedicated = append(dedicated, g)
		}
		if g.controller {
			voters += g.replicas
		}
	}
	switch {
	case len(brokers) == 0 || voters == 0:
		return nodeGroup{}, errors.New("it has no brokers, or neither controllers nor ZooKeeper; add all of its KafkaNodePools to the input")
	case c.spec.Replicas > maxBrokers:
		return nodeGroup{}, fmt.Errorf("%d brokers exceed the limit of %d", c.spec.Replicas, maxBrokers)
	}
	c.spec.Quorum = hwv1alpha1.QuorumSpec{Voters: min(voters-1+voters%2, maxVoters), Mode: hwv1alpha1.QuorumCombined}
	if c.spec.Quorum.Voters != voters {
		c.kafka.report(true, "changed the quorum from %d to %d voters, because their number is odd and at most %d", voters, c.spec.Quorum.Voters, maxVoters)
	}
	if c.spec.Storage, err = convertStorage(brokers); err != nil {
		return nodeGroup{}, err
	}
	broker := representative(brokers)
	c.spec.Resources, c.spec.Pods = convertResources(broker), c.convertPods(broker)
	c.spec.Storage.Metadata = volumeMetadata(broker)
	if len(dedicated) > 0 {
		err = c.convertVoters(dedicated, broker)
	}
	return broker, err
}

// nodeGroups returns the groups that have nodes, the largest first.
func (c *converter) nodeGroups(pools []nodeGroup, zookeeper field) ([]nodeGroup, error) {
	groups := slices.Clone(pools)
	for i := range groups {
		roles, err := parse[[]string](groups[i].own.at("roles"))
		groups[i].broker, groups[i].controller = slices.Contains(roles, "broker"), slices.Contains(roles, "controller")
		if err != nil || !groups[i].broker && !groups[i].controller {
			return nil, fmt.Errorf("spec.roles of KafkaNodePool %s must list broker or controller", groups[i].name)
		}
	}
	switch hasController := slices.ContainsFunc(groups, func(g nodeGroup) bool { return g.controller }); {
	case hasController:
		zookeeper.drop(false, "the node pools have controllers")
	case zookeeper.isSet():
		groups = append(groups, nodeGroup{name: "zookeeper", own: zookeeper, inherited: zookeeper, controller: true})
	}
	if len(pools) > 0 {
		c.kafka.at("replicas").drop(false, "Strimzi uses the node pools instead")
		c.kafka.at("storage").drop(false, "Strimzi uses the node pools instead")
	} else if c.kafka.at("replicas").isSet() {
		groups = append(groups, nodeGroup{name: "kafka", own: c.kafka, inherited: c.kafka, broker: true, controller: !zookeeper.isSet()})
	}
	for i := range groups {
		g := &groups[i]
		var err error
		if g.replicas, err = parse[int32](g.own.at("replicas")); err != nil || g.replicas < 0 || g.replicas > maxBrokers {
			return nil, fmt.Errorf("replicas of the nodes %s must be a number from 0 to %d", g.name, maxBrokers)
		}
		if g.replicas == 0 {
			g.own.drop(false, "it has no replicas")
		}
	}
	groups = slices.DeleteFunc(groups, func(g nodeGroup) bool { return g.replicas == 0 })
	slices.SortStableFunc(groups, func(a, b nodeGroup) int {
		return cmp.Or(cmp.Compare(b.replicas, a.replicas), cmp.Compare(a.name, b.name))
	})
	return groups, nil
}

// representative returns the first of the groups with one role, and reports where the others differ from it.
func representative(groups []nodeGroup) nodeGroup {
	first := groups[0]
	for _, g := range groups[1:] {
		for _, name := range []string{"resources", "template"} {
			own, kept := g.own.at(name), first.own.at(name)
			if own.skip(); !reflect.DeepEqual(own.or(g.inherited.at(name)).value, kept.or(first.inherited.at(name)).value) {
				own.warn("differs from that of KafkaNodePool %s, which applies to all nodes of this role", first.name)
			}
		}
	}
	return first
}

// convertVoters sets what dedicated voters would otherwise inherit from the brokers.
func (c *converter) convertVoters(groups []nodeGroup, broker nodeGroup) error {
	quorum := &c.spec.Quorum
	quorum.Mode = hwv1alpha1.QuorumDedicated
	storage, err := convertStorage(groups)
	if err != nil {
		return err
	}
	quorum.Storage = &hwv1alpha1.QuorumStorageSpec{Size: storage.Size, StorageClassName: storage.StorageClassName}
	if storage.StorageClassName == nil && c.spec.Storage.StorageClassName != nil {
		groups[0].own.at("storage").warn("has no class, so the voters use that of the brokers")
	}
	if storage.Retention == nil && c.spec.Storage.Retention != nil { // One setting applies to all volumes.
		c.spec.Storage.Retention = nil
		groups[0].own.at("storage").note("is kept when the cluster is deleted, so the brokers' volumes are too")
	}
	voter := representative(groups)
	if quorum.Resources = convertResources(voter); quorum.Resources == nil && c.spec.Resources != nil {
		quorum.Resources = &hwv1alpha1.Resources{}
	}
	for _, name := range []string{"metadata", "securityContext", "imagePullSecrets", "terminationGracePeriodSeconds"} {
		own := voter.setting("template", "pod").at(name)
		switch brokers := broker.setting("template", "pod").at(name); {
		case own.doc == brokers.doc && own.path == brokers.path: // Converted for the brokers.
		case reflect.DeepEqual(own.value, brokers.value):
			own.skip()
		case own.isSet():
			own.drop(true, "voters have the brokers' pod settings, apart from resources and scheduling")
		default:
			brokers.warn("also applies to the voters")
		}
	}
	scheduling := c.convertScheduling(voter)
	if brokers := cmp.Or(c.spec.Pods, &hwv1alpha1.PodsSpec{}); !reflect.DeepEqual(scheduling, schedulingOf(brokers)) {
		quorum.Scheduling = &scheduling
	}
	return nil
}
