package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// accessHandler describes ACLs, SCRAM credentials and client quotas. The controller serves the APIs that change them.
type accessHandler struct {
	image func() *metadata.Image
}

// describeScramCredentials handles DescribeUserScramCredentials from the broker's metadata.
func (h *accessHandler) describeScramCredentials(req *wire.Request) {
	body, image := req.Body.(*kmsg.DescribeUserSCRAMCredentialsRequest), h.image()
	if len(body.Users) == 0 { // otherwise the cost of the request covers the response
		if _, err := req.ReserveResponse(int64(image.NumScramCredentials()) * (describedEntryBytes + access.MaxUserNameBytes)); err != nil {
			req.Fail(err)
			return
		}
	}
	req.Reply(access.DescribeCredentials(image, body))
}

// describeClientQuotas handles DescribeClientQuotas from the broker's metadata.
func (h *accessHandler) describeClientQuotas(req *wire.Request) {
	image := h.image()
	if _, err := req.ReserveResponse(int64(image.NumQuotaEntities()) * (describedEntryBytes + 2*access.MaxEntityNameBytes)); err != nil {
		req.Fail(err)
		return
	}
	req.Reply(access.DescribeQuotas(image, req.Body.(*kmsg.DescribeClientQuotasRequest)))
}
