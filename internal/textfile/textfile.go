// Package textfile decodes text as editors and shells save it. It removes a leading byte order mark, and converts UTF-16
// that has one, which PowerShell writes, to UTF-8. All other bytes pass through unchanged.
package textfile

import (
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader decodes a stream.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, decoder()) }

// Decode decodes a whole file.
func Decode(data []byte) []byte {
	text, _, _ := transform.Bytes(decoder(), data) // The decoder replaces invalid UTF-16, and does not fail.
	return text
}

func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }
