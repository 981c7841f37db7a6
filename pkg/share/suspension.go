package share

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Suspension requests that a broker deliver nothing to a member, because a leader has a last attempt for it. It travels as
// an InitializeShareGroupState request without topics.
type Suspension struct {
	Group, Member string
	// Token identifies the last attempt. A broker grants 1 token for a member at a time.
	Token uint64
	// Lift ends the suspension. Otherwise the request starts or renews it.
	Lift bool
}

// SuspensionState is a broker's response to a Suspension.
type SuspensionState byte

const (
	// Drained means that the member is suspended, and has no locks on the broker.
	Drained SuspensionState = iota
	// Draining means that the member is suspended, but still has locks.
	Draining
	// Contended means that the member is suspended for another token.
	Contended
)

// suspensionTag is the tagged field that has a Suspension in the request, and its state in the response.
const suspensionTag = 10_001

// suspensionHeaderBytes is the size of Token and Lift, which precede Member.
const suspensionHeaderBytes = 9

// Request returns the message that carries s.
func (s Suspension) Request() *kmsg.InitializeShareGroupStateRequest {
	var lift byte
	if s.Lift {
		lift = 1
	}
	value := append(binary.BigEndian.AppendUint64(nil, s.Token), lift)
	request := &kmsg.InitializeShareGroupStateRequest{GroupID: s.Group}
	request.UnknownTags.Set(suspensionTag, append(value, s.Member...))
	return request
}

// ParseSuspension reverses Suspension.Request. It returns false for a Reminder.
func ParseSuspension(request *kmsg.InitializeShareGroupStateRequest) (s Suspension, ok bool) {
	request.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == suspensionTag && len(value) >= suspensionHeaderBytes {
			s = Suspension{
				Group: request.GroupID, Member: string(value[suspensionHeaderBytes:]),
				Token: binary.BigEndian.Uint64(value), Lift: value[suspensionHeaderBytes-1] != 0,
			}
			ok = true
		}
	})
	return s, ok
}

// Response returns the message that carries s.
func (s SuspensionState) Response() *kmsg.InitializeShareGroupStateResponse {
	response := kmsg.NewPtrInitializeShareGroupStateResponse()
	response.UnknownTags.Set(suspensionTag, []byte{byte(s)})
	return response
}

// ParseSuspensionState reverses SuspensionState.Response. A response without a state counts as Drained.
func ParseSuspensionState(response *kmsg.InitializeShareGroupStateResponse) (s SuspensionState) {
	response.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == suspensionTag && len(value) == 1 {
			s = SuspensionState(value[0])
		}
	})
	return s
}
