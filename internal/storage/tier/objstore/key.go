package objstore

import (
	"fmt"
	"io/fs"
	"strings"
	"unicode"
)

// maxKeyBytes is the limit of all 3 clouds.
const maxKeyBytes = 1024

// CheckKey rejects a key that some store would resolve to a different object: one with an empty, "." or ".." segment, a
// backslash or a control character.
func CheckKey(key string) error {
	if len(key) > maxKeyBytes || key == "." || !fs.ValidPath(key) ||
		strings.ContainsFunc(key, func(r rune) bool { return r == '\\' || unicode.IsControl(r) }) {
		return fmt.Errorf("invalid object key %.200q", key)
	}
	return nil
}

// CheckPrefix rejects a prefix of List that no valid key extends.
func CheckPrefix(prefix string) error {
	if CheckKey(prefix) != nil && CheckKey(prefix+"x") != nil {
		return fmt.Errorf("invalid key prefix %.200q", prefix)
	}
	return nil
}

// CheckDirPrefix rejects a prefix that Dirs does not accept.
func CheckDirPrefix(prefix string) error {
	if prefix != "" && !strings.HasSuffix(prefix, "/") {
		return fmt.Errorf("key prefix %.200q does not end with a slash", prefix)
	}
	return CheckPrefix(prefix)
}
