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
)

// Trim removes a UTF-8 byte order mark and final line breaks. It keeps spaces, which can be part of a password.
func Trim(value []byte) []byte {
	return bytes.TrimRight(bytes.TrimPrefix(value, []byte("\ufeff")), "\r\n")
}

// Check returns an error unless a key has a value that may be text.
func Check[V string | []byte](data map[string]V, key string) error {
	value := []byte(data[key])
	switch {
	case len(data) == 0:
		return errors.New("is missing or empty")
	case len(Trim(value)) == 0:
		keys := strings.Join(slices.Sorted(maps.Keys(data)), ", ")
		return fmt.Errorf("is missing or empty; the Secret has the keys %.200s", keys)
	case isUTF16(value):
		return errUTF16
	}
	return nil
}

var errUTF16 = errors.New("is in UTF-16; save the file as UTF-8")

func isUTF16(value []byte) bool {
	return bytes.HasPrefix(value, []byte{0xff, 0xfe}) || bytes.HasPrefix(value, []byte{0xfe, 0xff})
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
	decoded, _ := base64.StdEncoding.DecodeString(string(Trim(value))) // A part is enough.
	switch {
	case isUTF16(value):
		return errUTF16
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
