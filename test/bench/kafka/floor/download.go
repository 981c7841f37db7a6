package floor

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kbin"
	"golang.org/x/sys/unix"
)

// chunkBytes is a consumer's default limit for one partition in one Fetch response.
const chunkBytes = 1 << 20

// Download reads and discards the partitions of a topic that a node leads, and returns their size.
func Download(ctx context.Context, address, topic string) (int64, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	frame := make([]byte, 12) // size, key, version and correlation id
	frame = append(kbin.AppendNullableString(frame, nil), topic...)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	binary.BigEndian.PutUint16(frame[keyOffset:], keySendFiles)
	if _, err := conn.Write(frame); err != nil {
		return 0, err
	}
	var total int64
	buffer := make([]byte, chunkBytes)
	for {
		n, err := conn.Read(buffer)
		total += int64(n)
		if errors.Is(err, io.EOF) {
			return total, nil
		} else if err != nil {
			return 0, err
		}
	}
}

// sendFiles serves Download. It returns io.EOF when it has sent everything, which closes the connection.
func (s *session) sendFiles(topic string) error {
	for _, p := range partitionsOf(s.config.Dir, topic) {
		if p.leader(s.config) != int32(s.config.ID) {
			continue
		}
		file, err := s.file(p)
		if err != nil {
			return err
		}
		for position, sent := int64(0), -1; sent != 0; {
			sent, err = unix.Sendfile(int(s.socket.Fd()), int(file.Fd()), &position, chunkBytes)
			if err != nil && !errors.Is(err, unix.EINTR) {
				return err
			}
		}
	}
	return io.EOF
}
