// Package textfile decodes text as editors and shells save it. It removes a leading byte order mark, and converts UTF-16
// that has one, which PowerShell writes, to UTF-8. All other bytes pass through unchanged.
package textfile

import (
	"bytes"
	"errors"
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

// ErrOnlyCR is for readers that would take a text with HasOnlyCR for a single line.
var ErrOnlyCR = errors.New(`the lines end in carriage returns without line feeds; convert them with tr '\r' '\n'`)

// HasOnlyCR reports whether a text has several lines, all separated by carriage returns alone.
func HasOnlyCR(text []byte) bool {
	return !bytes.Contains(text, []byte("\n")) && bytes.Contains(bytes.TrimSuffix(text, []byte("\r")), []byte("\r"))
}

func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }
