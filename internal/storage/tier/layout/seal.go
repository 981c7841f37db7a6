package layout

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
)

func header(magic string, body []byte) []byte {
	return fmt.Appendf(nil, "%s %08x\n", magic, crc32.Checksum(body, Castagnoli))
}

// Seal returns a line with the format and the checksum, followed by the JSON of a value whose type always encodes.
func Seal[T any](magic string, value T) []byte {
	body, _ := json.Marshal(value)
	return append(header(magic, body), body...)
}

// Unseal decodes what Seal returns. It limits the elements, because empty ones decode to many times their size.
func Unseal[T any](magic string, data []byte, maxElements int) (value T, err error) {
	_, body, _ := bytes.Cut(data, []byte("\n"))
	switch {
	case !bytes.HasPrefix(data, []byte(magic+" ")):
		return value, invalidf("it does not begin with %q; it is another object, or a later release has written it", magic)
	case !bytes.HasPrefix(data, header(magic, body)):
		return value, invalidf("wrong checksum")
	case bytes.Count(body, []byte(",")) > maxElements:
		return value, invalidf("too many elements")
	case json.Unmarshal(body, &value) != nil:
		return value, invalidf("malformed JSON")
	}
	return value, nil
}

// IsLaterVersion reports whether data has the format of a magic, which is a name and a version, in a higher version.
func IsLaterVersion(magic string, data []byte) bool {
	name, text, _ := strings.Cut(magic, " ")
	known, _ := strconv.Atoi(text)
	var version int
	_, err := fmt.Fscanf(bytes.NewReader(data), name+" %d", &version)
	return err == nil && version > known
}
