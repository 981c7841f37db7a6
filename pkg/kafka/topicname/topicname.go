// Package topicname has Kafka's rules for topic names.
package topicname

import (
	"errors"
	"fmt"
	"strings"

	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
)

// maxLength leaves room for what a log directory's name adds.
const maxLength = 249

const legalCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

// Check returns the reason why no topic can have a name. Kafka: INVALID_TOPIC_EXCEPTION (17).
func Check(name string) error {
	switch {
	case name == "":
		return errors.New("the empty string is not allowed")
	case name == "." || name == "..":
		return errors.New("'.' or '..' is not allowed")
	case len(name) > maxLength:
		return fmt.Errorf("the length of '%.64s...' is longer than the max allowed length %d", name, maxLength)
	case strings.Trim(name, legalCharacters) != "":
		return fmt.Errorf("'%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
	}
	return nil
}

// IsInternal reports whether a name is reserved for the state of a coordinator. Only brokers write to such a topic.
func IsInternal(name string) bool {
	return coordinatortopic.Of(name).Internal()
}
