package floor

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// session is the state of one connection.
type session struct {
	config    Config
	socket    *os.File
	followers []*os.File
	files     map[partition]*os.File
	response  []byte
}

// keyOffset is the position of the request key in a frame.
const keyOffset = 4

func (s *session) handle(frame []byte) error {
	header := kbin.Reader{Src: frame[keyOffset:]}
	key, version, correlationID := header.Int16(), header.Int16(), header.Int32()
	header.UnsafeNullableString() // client id
	if err := header.Complete(); err != nil {
		return err
	}
	var response kmsg.Response
	var err error
	switch key {
	case keyReplicate:
		if _, err = s.append(header.Src); err == nil {
			_, err = s.socket.Write([]byte{0})
		}
		return err
	case keySendFiles:
		return s.sendFiles(string(header.Src))
	case kmsg.Produce.Int16():
		response, err = s.produce(frame, header.Src)
	case kmsg.ApiVersions.Int16():
		response = apiVersions()
	case kmsg.Metadata.Int16():
		response, err = metadata(header.Src, s.config)
	case kmsg.InitProducerID.Int16():
		response = &kmsg.InitProducerIDResponse{ProducerID: 1}
	default:
		err = fmt.Errorf("request key %d is not supported", key)
	}
	if err != nil {
		return err
	}
	response.SetVersion(version)
	s.response = response.AppendTo(kbin.AppendInt32(kbin.AppendInt32(s.response[:0], 0), correlationID))
	binary.BigEndian.PutUint32(s.response, uint32(len(s.response)-4))
	_, err = s.socket.Write(s.response)
	return err
}

func (s *session) produce(frame, body []byte) (kmsg.Response, error) {
	if err := s.connectFollowers(); err != nil {
		return nil, err
	}
	response, err := s.append(body)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint16(frame[keyOffset:], keyReplicate)
	for _, follower := range s.followers {
		if _, err := follower.Write(frame); err != nil {
			return nil, err
		}
	}
	var ack [1]byte
	for _, follower := range s.followers {
		if _, err := follower.Read(ack[:]); err != nil {
			return nil, fmt.Errorf("read a follower's acknowledgement: %w", err)
		}
	}
	return response, nil
}

// append writes the batches of a Produce request to their files.
func (s *session) append(body []byte) (*kmsg.ProduceResponse, error) {
	request := kmsg.ProduceRequest{Version: produceVersion}
	if err := request.ReadFrom(body); err != nil {
		return nil, err
	}
	response := &kmsg.ProduceResponse{}
	for _, topic := range request.Topics {
		result := kmsg.ProduceResponseTopic{Topic: topic.Topic, Partitions: make([]kmsg.ProduceResponseTopicPartition, len(topic.Partitions))}
		for i, p := range topic.Partitions {
			file, err := s.file(partition{topic.Topic, p.Partition})
			if err != nil {
				return nil, err
			}
			if _, err := file.Write(p.Records); err != nil {
				return nil, err
			}
			result.Partitions[i].Partition = p.Partition
		}
		response.Topics = append(response.Topics, result)
	}
	return response, nil
}

func (s *session) file(p partition) (*os.File, error) {
	if file, open := s.files[p]; open {
		return file, nil
	}
	file, err := os.OpenFile(p.path(s.config.Dir), os.O_RDWR|os.O_APPEND, 0)
	if err == nil {
		s.files[p] = file
	}
	return file, err
}

func (s *session) connectFollowers() error {
	count := len(s.config.Addresses)
	for len(s.followers) < count-1 {
		conn, err := net.Dial("tcp", s.config.Addresses[(s.config.ID+1+len(s.followers))%count])
		if err != nil {
			return err
		}
		socket, err := blocking(conn)
		if err != nil {
			return err
		}
		s.followers = append(s.followers, socket)
	}
	return nil
}

func (s *session) close() {
	s.socket.Close()
	for _, follower := range s.followers {
		follower.Close()
	}
	for _, file := range s.files {
		file.Close()
	}
}
