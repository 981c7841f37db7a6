package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// describedACLBytes is the memory of an ACL in a response under construction, without its text.
const describedACLBytes = 256

// securityDisabled rejects a request to an ACL API.
func securityDisabled(body kmsg.Request) kmsg.Response {
	message := new("authorization is off; set spec.authorization of the ReplicaSet to use ACLs")
	resp := errorResponse(body, kerr.SecurityDisabled)
	switch resp := resp.(type) {
	case *kmsg.DescribeACLsResponse:
		resp.ErrorMessage = message
	case *kmsg.CreateACLsResponse:
		for i := range resp.Results {
			resp.Results[i].ErrorMessage = message
		}
	case *kmsg.DeleteACLsResponse:
		for i := range resp.Results {
			resp.Results[i].ErrorMessage = message
		}
	}
	return resp
}

// describeACLs handles DescribeAcls from the broker's metadata, as Kafka does.
func (h *accessHandler) describeACLs(req *wire.Request) {
	image := h.image()
	count, textBytes := image.ACLSize()
	if _, err := req.ReserveResponse(int64(1+count)*describedACLBytes + textBytes); err != nil {
		req.Fail(err)
		return
	}
	req.Reply(access.DescribeACLs(image, req.Body.(*kmsg.DescribeACLsRequest)))
}
