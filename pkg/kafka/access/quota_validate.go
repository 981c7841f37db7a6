package access

import (
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// The entity types. Quotas of an IP cannot be set, but metadata that Kafka wrote may have some to describe and remove.
const (
	UserEntity     = "user"
	ClientIDEntity = "client-id"
	IPEntity       = "ip"
)

// The quotas that are enforced.
const (
	// ProducerByteRate and ConsumerByteRate are in bytes per second and broker.
	ProducerByteRate = "producer_byte_rate"
	ConsumerByteRate = "consumer_byte_rate"
	// RequestPercentage is in percent of one CPU core on each broker (KIP-124).
	RequestPercentage = "request_percentage"
	// ControllerMutationRate is in partitions created or deleted per second in the cluster (KIP-599).
	ControllerMutationRate = "controller_mutation_rate"
)

// Limits of quotas.
const (
	// MaxEntityNameBytes bounds the user name and the client ID of an entity.
	MaxEntityNameBytes = 512
	// MaxQuotaEntities is per cluster.
	MaxQuotaEntities = 10_000
)

// CheckQuotaEntity validates the entity of an alteration.
func CheckQuotaEntity(entity []metadata.QuotaEntity) error {
	if len(entity) == 0 {
		return errors.New("the entity is empty; name a user, a client-id or both")
	}
	var types typeSet
	for _, part := range entity {
		if err := types.add(part.EntityType); err != nil {
			return err
		}
		if part.EntityName != nil && *part.EntityName == "" {
			return fmt.Errorf("the name of the %s is empty; use null for the default", part.EntityType)
		}
	}
	return types.checkCombination()
}

// CheckQuota validates a quota to be set for a valid entity. It rejects the quotas of Kafka that brokers would not enforce.
func CheckQuota(entity []metadata.QuotaEntity, key string, value float64) error {
	for _, part := range entity {
		if part.EntityType == IPEntity {
			return errors.New("quotas of an ip are not enforced by Highwater; set quotas for a user or a client-id")
		}
		if name := part.EntityName; name != nil && (len(*name) > MaxEntityNameBytes || !utf8.ValidString(*name)) {
			return fmt.Errorf("the name of the %s must be UTF-8 text of at most %d bytes", part.EntityType, MaxEntityNameBytes)
		}
	}
	switch key {
	case ProducerByteRate, ConsumerByteRate:
		return checkByteRate(key, value)
	case RequestPercentage, ControllerMutationRate:
		if value > 0 && !math.IsInf(value, 1) {
			return nil
		}
		return fmt.Errorf("%s is %v; use a finite number above 0, or delete the quota", key, value)
	}
	return fmt.Errorf("the quota %.64q is not enforced by Highwater; use %s, %s, %s or %s",
		key, ProducerByteRate, ConsumerByteRate, RequestPercentage, ControllerMutationRate)
}

func checkByteRate(key string, value float64) error {
	// The protocol carries a double. Kafka takes one within this distance of a 64-bit integer.
	const tolerance = 1e-6
	if whole := math.Round(value); whole >= 1 && whole <= math.MaxInt64 && math.Abs(value-whole) <= tolerance {
		return nil
	}
	return fmt.Errorf("%s is %v; use a whole number of bytes per second from 1 to 2^63, or delete the quota", key, value)
}

var errUnknownType = errors.New("unknown entity type")

// typeSet collects the entity types of an entity or a filter.
type typeSet struct{ user, clientID, ip bool }

func (s *typeSet) add(entityType string) error {
	var seen *bool
	switch entityType {
	case UserEntity:
		seen = &s.user
	case ClientIDEntity:
		seen = &s.clientID
	case IPEntity:
		seen = &s.ip
	default:
		return fmt.Errorf("%w %.64q; use %s or %s", errUnknownType, entityType, UserEntity, ClientIDEntity)
	}
	if *seen {
		return fmt.Errorf("the entity type %s appears more than once", entityType)
	}
	*seen = true
	return nil
}

func (s *typeSet) checkCombination() error {
	if s.ip && (s.user || s.clientID) {
		return errors.New("an ip cannot be combined with a user or a client-id")
	}
	return nil
}
