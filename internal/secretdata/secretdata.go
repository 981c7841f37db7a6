// Package secretdata removes what editors and shells add to the values of a Secret, and names the common mistakes in
// them. Its errors continue a sentence about a key, and never quote a value.
package secretdata

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/highwater-io/highwater/internal/textfile"
)

// Trim decodes a value as text, and removes final line breaks. It keeps spaces, which can be part of a password.
func Trim(value []byte) []byte {
	return bytes.TrimRight(textfile.Decode(value), "\r\n")
}

// Check returns an error unless a key has a value.
func Check[V string | []byte](data map[string]V, key string) error {
	switch {
	case len(data) == 0:
		return errors.New("is missing or empty")
	case len(Trim([]byte(data[key]))) == 0:
		keys := strings.Join(slices.Sorted(maps.Keys(data)), ", ")
		return fmt.Errorf("is missing or empty; the Secret has the keys %.200s", keys)
	}
	return nil
}

const pemStart = "-----BEGIN "

var pemMistakes = []struct {
	pattern *regexp.Regexp
	cause   string
}{
	{regexp.MustCompile(`-----\\[rn]`), `has the characters \n in place of line breaks; create it with --from-file`},
	{regexp.MustCompile(`----------BEGIN `), "has 2 PEM blocks on one line; put a line break between them"},
	{regexp.MustCompile(`-----BEGIN [A-Z ]+----- *\w`), "has lost its line breaks; in YAML, start the value with |"},
	{regexp.MustCompile(`(?m)^[ \t"']+-----(BEGIN|END) `), "is indented or quoted; remove what precedes each line"},
	{regexp.MustCompile(`BEGIN ENCRYPTED |4,ENCRYPTED`), "has an encrypted key; decrypt it with openssl pkey"},
	{regexp.MustCompile(`BEGIN PKCS7`), "is in PKCS #7; convert it with openssl pkcs7 -print_certs"},
	{regexp.MustCompile(`BEGIN (NEW )?CERTIFICATE REQUEST`), "is a signing request; use the certificate that the CA issued"},
}

// ExplainPEM returns the likely reason why a PEM parser has rejected a value, or nil if it finds none.
func ExplainPEM(value []byte) error {
	value = Trim(value)
	decoded, _ := base64.StdEncoding.DecodeString(string(value)) // A part is enough.
	switch {
	case bytes.Contains(decoded, []byte(pemStart)):
		return errors.New("is encoded in base64 twice; give stringData or --from-file the PEM text itself")
	case !utf8.Valid(value) && !bytes.Contains(value, []byte(pemStart)):
		return errors.New("is binary, such as DER, PKCS #12 or JKS; convert it to PEM")
	}
	for _, mistake := range pemMistakes {
		if mistake.pattern.Match(value) {
			return errors.New(mistake.cause)
		}
	}
	return nil
}
