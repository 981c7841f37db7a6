package main

import "github.com/twmb/franz-go/pkg/kmsg"

const sessionTimeout, heartbeatInterval = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"

func groupConfigValues(s *session) {
	g := s.name("g")
	for _, config := range []string{
		sessionTimeout + "=44999", sessionTimeout + "=45000", sessionTimeout + "= 60000 ", sessionTimeout + "=60001", sessionTimeout + "=x", sessionTimeout + "=",
		heartbeatInterval + "=4999", heartbeatInterval + "=15000", heartbeatInterval + "=15001", sessionTimeout, "unknown=1", "retention.ms=1",
	} {
		s.alter(config, validateOnly(incrementalAlter(groupResource, g, change(config))))
	}
	s.alter("empty group name", validateOnly(incrementalAlter(groupResource, "", set(sessionTimeout, "50000"))))
	s.check("append to a group config", incrementalAlter(groupResource, g, configChange{Name: sessionTimeout, Op: kmsg.IncrementalAlterConfigOpAppend, Value: new("50000")}))
}

// groupConfigs configures a group before it exists, and follows the interval in its member's heartbeats.
func groupConfigs(s *session) {
	t, g := s.topic("t", 1), s.name("g")
	member := s.consumer(g, "a", t.name)
	show := func(label string) {
		s.settle()
		s.check("group "+label, withSynonyms(describeConfigs(groupResource, g, sessionTimeout, heartbeatInterval)))
	}
	s.alter("group configs set", incrementalAlter(groupResource, g, set(sessionTimeout, "60000"), set(heartbeatInterval, "7000")))
	show("with configs")
	s.check("configured groups", &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(groupResource)}})
	member.join("join with group configs")
	s.alter("group config changed", incrementalAlter(groupResource, g, set(heartbeatInterval, "9000")))
	show("with a changed config")
	member.ack("heartbeat with a changed group config")
	s.check("group configs removed", incrementalAlter(groupResource, g, remove(sessionTimeout), remove(heartbeatInterval)))
	show("without configs")
	member.heartbeat("heartbeat without group configs")
	member.leave("leave without group configs", -1)
}
