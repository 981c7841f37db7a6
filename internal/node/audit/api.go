package audit

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
)

// API describes the changes that the requests of a Kafka API make. The route table binds it.
type API struct {
	// Key is the API's key.
	Key kmsg.Key
	// exempt, if set, selects the requests that are routine.
	exempt func(*wire.Request) bool
	// describe gets the request as its handler left it, which is without the entries that the handler rejected.
	describe func(kmsg.Request, kmsg.Response, *changes)
}

func describedBy[Q kmsg.Request, R kmsg.Response](describe func(Q, R, *changes)) *API {
	var request Q
	return &API{Key: kmsg.Key(request.Key()), describe: func(q kmsg.Request, r kmsg.Response, c *changes) { describe(q.(Q), r.(R), c) }}
}

func (a *API) except(exempt func(*wire.Request) bool) *API {
	a.exempt = exempt
	return a
}

// covers reports whether a request belongs in the trail. a may be nil.
func (a *API) covers(req *wire.Request) bool { return a != nil && (a.exempt == nil || !a.exempt(req)) }
