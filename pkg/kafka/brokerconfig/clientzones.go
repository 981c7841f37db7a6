package brokerconfig

import (
	"fmt"
	"math"

	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ClientZones is the cluster's clientzone.Map. The operator sets it from ClientZonesField, so spec.config cannot.
const (
	ClientZones      = "highwater.client.zones"
	ClientZonesField = "spec.rack.clientZones"
)

func checkClientZones(value string) error {
	if len(value) > math.MaxInt16 { // Only padding can make a valid map that long.
		return fmt.Errorf("invalid value for configuration %s: must be at most %d bytes long", ClientZones, math.MaxInt16)
	}
	if _, err := clientzone.Parse(value); err != nil {
		return fmt.Errorf("invalid value for configuration %s: %w", ClientZones, err)
	}
	return nil
}

func clientZonesText(image *metadata.Image) string {
	value, _ := image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get(ClientZones)
	return value
}

// ClientZonesOf returns the cluster's map. It is empty if another program has stored an invalid one.
func ClientZonesOf(image *metadata.Image) clientzone.Map {
	m, _ := clientzone.Parse(clientZonesText(image))
	return m
}

// SameClientZones reports whether 2 images have the same map.
func SameClientZones(a, b *metadata.Image) bool { return clientZonesText(a) == clientZonesText(b) }
