package wire

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/kafka/apitable"
)

// Listener names one of a node's listeners. Each has its own version table and its own trust.
type Listener string

// The listeners, by the names that Kafka configurations usually give them.
const (
	// Controller carries the metadata quorum and what data nodes ask of the active controller.
	Controller Listener = "CONTROLLER"
	// Internal carries replica fetches and the operator's calls between trusted parties.
	Internal Listener = "INTERNAL"
	// External is for clients.
	External Listener = "EXTERNAL"
	// HTTP is not Kafka's: probes, metrics and facts. It stands here because a HostTable names it like the others.
	HTTP Listener = "HTTP"
)

// KeyVersions says which versions of one api key a listener serves.
type KeyVersions struct {
	Key      int16
	Min, Max int16
	// AdvertisedMin is what ApiVersions says instead of Min. It differs only for Produce: older librdkafka
	// takes the compression types it may use from the advertised range and fails when 0 is missing
	// (KAFKA-18659), although bodies below Min are refused.
	AdvertisedMin int16
}

// VersionTable lists the keys of a listener in ascending order of key. It is not changed after it is made.
type VersionTable []KeyVersions

// Lookup returns the row of key.
func (t VersionTable) Lookup(key int16) (KeyVersions, bool) {
	i, ok := slices.BinarySearchFunc(t, key, func(row KeyVersions, key int16) int { return int(row.Key) - int(key) })
	if !ok {
		return KeyVersions{}, false
	}
	return t[i], true
}

// Without returns a table without the given keys: a listener must not list a key that nobody serves.
func (t VersionTable) Without(keys ...int16) VersionTable {
	return slices.DeleteFunc(slices.Clone(t), func(row KeyVersions) bool { return slices.Contains(keys, row.Key) })
}

// NewVersionTable sorts rows by key.
func NewVersionTable(rows ...KeyVersions) VersionTable {
	t := slices.Clone(rows)
	slices.SortFunc(t, func(a, b KeyVersions) int { return int(a.Key) - int(b.Key) })
	return t
}

var (
	externalTable   = servedOn(apitable.External)
	internalTable   = servedOn(apitable.Internal)
	controllerTable = servedOn(apitable.Controller)
)

func servedOn(listener apitable.Listeners) VersionTable {
	var rows []KeyVersions
	for key, api := range apitable.Served {
		if api.On&listener == 0 {
			continue
		}
		row := KeyVersions{Key: key.Int16(), Min: api.Request.MinVersion, Max: api.Request.MaxVersion}
		if listener != apitable.External {
			row.Min = max(row.Min, api.PeerMinVersion)
		}
		if !api.AdvertiseFromZero {
			row.AdvertisedMin = row.Min
		}
		rows = append(rows, row)
	}
	return NewVersionTable(rows...)
}

// TableFor returns the keys that a listener may serve, nil for an unknown name. External has no key
// of the quorum or the controller's brokers. A node that doesn't implement a key yet takes it out by Without.
func TableFor(l Listener) VersionTable {
	switch l {
	case Controller:
		return controllerTable
	case Internal:
		return internalTable
	case External:
		return externalTable
	}
	return nil
}
