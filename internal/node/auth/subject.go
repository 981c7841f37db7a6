package auth

import (
	"encoding/asn1"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf16"
)

type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// attributeSET is a relative distinguished name. encoding/asn1 requires the suffix.
type attributeSET []attribute

// keywords are the attribute types that RFC 2253 names.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

// distinguishedName formats a DER subject as Java's X500Principal.getName does, which gives Kafka's principal.
// pkix.Name.String would not match existing ACLs: it reorders attributes, and has other keywords and escapes.
func distinguishedName(der []byte) (string, error) {
	var sequence []attributeSET
	if _, err := asn1.Unmarshal(der, &sequence); err != nil {
		return "", err
	}
	var names []string
	for _, set := range slices.Backward(sequence) {
		var parts []string
		for _, a := range set {
			parts = append(parts, a.String())
		}
		names = append(names, strings.Join(parts, "+"))
	}
	return strings.Join(names, ","), nil
}

func (a attribute) String() string {
	keyword, named := keywords[a.Type.String()]
	if !named {
		keyword = a.Type.String()
	} else if text, ok := textOf(a.Value); ok {
		return keyword + "=" + escapeValue(text)
	}
	return keyword + "=#" + hex.EncodeToString(a.Value.FullBytes)
}

func textOf(value asn1.RawValue) (string, bool) {
	if value.Class != asn1.ClassUniversal {
		return "", false
	}
	var units []uint16
	switch value.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagIA5String:
		return string(value.Bytes), true
	case asn1.TagT61String: // read as Latin-1
		for _, b := range value.Bytes {
			units = append(units, uint16(b))
		}
	case asn1.TagBMPString:
		for pair := range slices.Chunk(value.Bytes, 2) {
			if len(pair) < 2 {
				return "", false
			}
			units = append(units, binary.BigEndian.Uint16(pair))
		}
	default:
		return "", false
	}
	return string(utf16.Decode(units)), true
}

func escapeValue(text string) string {
	const padding = " \r"
	start, end := len(text)-len(strings.TrimLeft(text, padding)), len(strings.TrimRight(text, padding))
	var escaped strings.Builder
	for i, c := range []byte(text) {
		switch {
		case c == 0:
			escaped.WriteString(`\00`)
		case i < start || i >= end || strings.IndexByte(`,=+<>#;"\`, c) >= 0:
			escaped.Write([]byte{'\\', c})
		default:
			escaped.WriteByte(c)
		}
	}
	return escaped.String()
}
