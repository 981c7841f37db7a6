package floor

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

type partition struct {
	topic string
	index int32
}

func (p partition) path(dir string) string {
	return filepath.Join(dir, fmt.Sprintf("%s-%d", filepath.Base(p.topic), p.index))
}

func (p partition) leader(config Config) int32 { return p.index % int32(len(config.Addresses)) }

func partitionsOf(dir, topic string) []partition {
	var all []partition
	for p := (partition{topic: topic}); ; p.index++ {
		if _, err := os.Stat(p.path(dir)); err != nil {
			return all
		}
		all = append(all, p)
	}
}

// CreateTopic creates the files of a topic in a node's directory.
func CreateTopic(dir, topic string, partitions int32) error {
	for index := range partitions {
		if err := os.WriteFile(partition{topic, index}.path(dir), nil, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// DeleteTopic removes the files of a topic from a node's directory.
func DeleteTopic(dir, topic string) error {
	for _, p := range partitionsOf(dir, topic) {
		if err := os.Remove(p.path(dir)); err != nil {
			return err
		}
	}
	return nil
}

// Stored returns the records and bytes of a topic in a node's directory.
func Stored(dir, topic string) (records, bytes int64, err error) {
	for _, p := range partitionsOf(dir, topic) {
		r, b, err := scanBatches(p.path(dir))
		if err != nil {
			return 0, 0, err
		}
		records, bytes = records+r, bytes+b
	}
	return records, bytes, nil
}

func scanBatches(path string) (records, bytes int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, 0, err
	}
	defer file.Close()
	// Positions in the header of a record batch. The length counts the bytes after it.
	const lengthAt, lengthEnd, countAt, headerBytes = 8, 12, 57, 61
	var header [headerBytes]byte
	for {
		if _, err := file.ReadAt(header[:], bytes); errors.Is(err, io.EOF) {
			return records, bytes, nil
		} else if err != nil {
			return 0, 0, err
		}
		records += int64(binary.BigEndian.Uint32(header[countAt:]))
		bytes += lengthEnd + int64(binary.BigEndian.Uint32(header[lengthAt:]))
	}
}
