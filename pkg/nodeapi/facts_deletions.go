package nodeapi

import "net/netip"

// ClientDeleted reports that a Kafka client has destroyed data. Fact.Deletion has the details.
const ClientDeleted = "ClientDeleted"

// Deleted is the kind of data that a Deletion destroys.
type Deleted string

// The values of Deleted.
const (
	DeletedTopic   Deleted = "topic"
	DeletedRecords Deleted = "records"
	DeletedGroup   Deleted = "group"
)

// Deletion describes a client's deletion, or counts those that a node has not reported individually.
type Deletion struct {
	Of Deleted `json:"of,omitempty"`
	// Name is that of the topic or the group. It and Principal may have any characters.
	Name      string     `json:"name,omitempty"`
	Principal string     `json:"principal,omitempty"`
	Host      netip.Addr `json:"host,omitzero"`
	// InDoubt means that the node could not confirm the deletion, which may still take effect.
	InDoubt bool `json:"inDoubt,omitempty"`
	// Omitted is set for a count, which has no Name. A count for several principals has no other field.
	Omitted int `json:"omitted,omitempty"`
}
