package layout

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strconv"
)

// PinsDir has the copies of a partition's manifests that restore points use.
const PinsDir = "pins/"

var contentName = regexp.MustCompile(`^(\d{1,18})-([0-9a-f]{16})$`)

// ContentName names a pin or a restore point, by the number of the catalog that is to list it and by its content. A
// repeated or late write therefore changes nothing.
func ContentName(catalog int64, content []byte) string {
	return fmt.Sprintf("%d-%.8x", catalog, sha256.Sum256(content))
}

// ParseContentName returns the number of the catalog. It returns false for any other name, so a valid one never leaves
// its directory.
func ParseContentName(name string) (catalog int64, ok bool) {
	match := contentName.FindStringSubmatch(name)
	if match == nil {
		return 0, false
	}
	catalog, _ = strconv.ParseInt(match[1], 10, 64) // The pattern allows only numbers that fit.
	return catalog, true
}

// HasContent reports whether ContentName has returned a name for this content.
func HasContent(name string, content []byte) bool {
	catalog, ok := ParseContentName(name)
	return ok && ContentName(catalog, content) == name
}

// Pinned returns the content of the manifest's pin. It omits the fields that concern only the current manifest, so that
// a sweep does not make an idle partition need a new pin.
func (m *Manifest) Pinned() []byte {
	pin := *m
	pin.Sweep, pin.KeepUntilMs, pin.Superseded, pin.DeletedByForeign = 0, 0, "", nil
	return pin.Encode()
}
