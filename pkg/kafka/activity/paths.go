package activity

// Paths divides bytes of records by whether they crossed zones, and why. It omits the bytes for which either zone is unknown.
type Paths struct {
	// Local bytes stayed in the broker's zone.
	Local int64 `json:"local,omitempty"`
	// Avoidable bytes crossed although the client's zone has a broker to produce to, or an in-sync replica to consume from.
	Avoidable int64 `json:"avoidable,omitempty"`
	// NoReplica bytes went to a consumer whose zone has a broker, but no in-sync replica of the partition.
	NoReplica int64 `json:"noReplica,omitempty"`
	// NoBroker bytes are those of a client whose zone has no broker.
	NoBroker int64 `json:"noBroker,omitempty"`
	// Required bytes can come only from the leader: those for followers, share groups and Mirrors, and uploaded records.
	Required int64 `json:"required,omitempty"`
	// Relayed bytes went to a follower through the bucket, so they did not cross.
	Relayed int64 `json:"relayed,omitempty"`
}

// Crossed returns the bytes that crossed zones.
func (p *Paths) Crossed() int64 { return p.Avoidable + p.NoReplica + p.NoBroker + p.Required }

func (p *Paths) add(other *Paths) {
	p.Local += other.Local
	p.Avoidable += other.Avoidable
	p.NoReplica += other.NoReplica
	p.NoBroker += other.NoBroker
	p.Required += other.Required
	p.Relayed += other.Relayed
}
