package placement

import "github.com/highwater-io/highwater/pkg/metadata"

// Brokers returns the registered brokers in the order of their IDs.
func Brokers(image *metadata.Image) []Broker {
	brokers := make([]Broker, 0, image.NumBrokers())
	for b := range image.Brokers() {
		broker := Broker{ID: b.ID, Live: b.Active()}
		if b.Rack != nil {
			broker.Rack = *b.Rack
		}
		brokers = append(brokers, broker)
	}
	return brokers
}

// AddTopic calls Add for every partition of a topic. Replicas that a reassignment is removing count too.
func (l Load) AddTopic(topic *metadata.Topic, sign int) {
	for _, p := range topic.Partitions() {
		l.Add(p.Replicas, sign)
	}
}
