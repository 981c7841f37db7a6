package nodeconfig

import (
	"encoding/json"
	"slices"
	"time"
)

const (
	// issuerOverlap is how long brokers accept a replaced issuer. A kubelet renews every token within 24 hours.
	issuerOverlap      = 25 * time.Hour
	maxPreviousIssuers = 4
)

// keyFile is the content of specs.ServiceAccountKeysFile.
type keyFile struct {
	Issuer string          `json:"issuer"`
	Keys   json.RawMessage `json:"keys"`
	// Previous starts with the issuer that was replaced last.
	Previous []previousIssuer `json:"previousIssuers,omitempty"`
}

type previousIssuer struct {
	Issuer     string    `json:"issuer"`
	ReplacedAt time.Time `json:"replacedAt"`
}

// withPreviousIssuers returns the current key file with those issuers of the stored one whose tokens may still be in
// use. The API server can accept several issuers, but publishes only the one of new tokens. No key is carried over.
func withPreviousIssuers(current, stored string, now time.Time) string {
	var file, before keyFile
	if json.Unmarshal([]byte(current), &file) != nil || json.Unmarshal([]byte(stored), &before) != nil {
		return current
	}
	previous := slices.Insert(before.Previous, 0, previousIssuer{before.Issuer, now.UTC().Truncate(time.Second)})
	previous = slices.DeleteFunc(previous, func(p previousIssuer) bool {
		// Abs keeps a clock that was far ahead from extending the overlap indefinitely.
		return p.Issuer == "" || p.Issuer == file.Issuer || now.Sub(p.ReplacedAt).Abs() >= issuerOverlap
	})
	file.Previous = previous[:min(len(previous), maxPreviousIssuers)]
	text, err := json.Marshal(file)
	if err != nil {
		return current
	}
	return string(text)
}
