package journal

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

const (
	// OwnerTag is the tagged field of a record's value that names the principal which is charged for its memory. Kafka numbers
	// its own fields from 0, and ignores unknown ones (KIP-915).
	OwnerTag = 10_000
	// MaxOwnerBytes limits the result of OwnerName.
	MaxOwnerBytes = 32
)

// OwnerName abbreviates a long principal, such as a certificate's subject, to its start and a hash.
func OwnerName(principal string) string {
	if len(principal) <= MaxOwnerBytes {
		return principal
	}
	const hashBytes = 8
	hash := sha256.Sum256([]byte(principal))
	return fmt.Sprintf("%s#%x", strings.ToValidUTF8(principal[:MaxOwnerBytes-2*hashBytes-1], ""), hash[:hashBytes])
}
