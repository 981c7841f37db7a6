// Package brokerquery carries questions that Kafka's protocol has no API for, such as a broker's load by client.
//
// A query is JSON in a tagged field of a DescribeCluster request, and its result in the same field of the response. It
// therefore travels on a client's authenticated connection, and the broker limits the result to what that principal may
// see. A broker that does not know the field or the query responds without a result.
package brokerquery

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// tag is far above Kafka's tags, which count from 0.
const tag = 18530

// maxQueryBytes limits what a broker decodes.
const maxQueryBytes = 64 << 10

// ErrUnsupported means that the broker has ignored a query.
var ErrUnsupported = errors.New("the broker's release does not support this query; upgrade the cluster")

// Kind names a query with arguments A and result R.
type Kind[A, R any] string

// Query is a query as a broker receives it.
type Query struct {
	Kind      string          `json:"kind"`
	Arguments json.RawMessage `json:"arguments"`
}

// Request returns the request for a query.
func (k Kind[A, R]) Request(arguments A) (*kmsg.DescribeClusterRequest, error) {
	encoded, err := json.Marshal(arguments)
	if err == nil {
		encoded, err = json.Marshal(Query{Kind: string(k), Arguments: encoded})
	}
	request := kmsg.NewPtrDescribeClusterRequest()
	request.UnknownTags.Set(tag, encoded)
	return request, err
}

// Result returns the result in a response, or the broker's error.
func (k Kind[A, R]) Result(response *kmsg.DescribeClusterResponse) (result R, err error) {
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		if message := response.ErrorMessage; message != nil && *message != err.Error() {
			err = fmt.Errorf("%s: %w", strings.TrimSuffix(*message, ": "+err.Error()), err)
		}
		return result, err
	}
	encoded := field(&response.UnknownTags)
	if encoded == nil {
		return result, ErrUnsupported
	}
	err = json.Unmarshal(encoded, &result)
	return result, err
}

// Parse returns the query in a request, or false if it has none that is well-formed.
func Parse(request *kmsg.DescribeClusterRequest) (query Query, ok bool) {
	encoded := field(&request.UnknownTags)
	ok = encoded != nil && len(encoded) <= maxQueryBytes && json.Unmarshal(encoded, &query) == nil
	return query, ok
}

// Respond returns the response to a query of this kind. An error of run should wrap a *kerr.Error.
func (k Kind[A, R]) Respond(query Query, run func(A) (R, error)) *kmsg.DescribeClusterResponse {
	response := kmsg.NewPtrDescribeClusterResponse()
	encoded, err := k.run(query, run)
	if err != nil {
		response.ErrorCode, response.ErrorMessage = kerr.InvalidRequest.Code, new(err.Error())
		if code, ok := errors.AsType[*kerr.Error](err); ok {
			response.ErrorCode = code.Code
		}
		return response
	}
	response.UnknownTags.Set(tag, encoded)
	return response
}

func (k Kind[A, R]) run(query Query, run func(A) (R, error)) ([]byte, error) {
	var arguments A
	if err := json.Unmarshal(query.Arguments, &arguments); err != nil {
		return nil, fmt.Errorf("invalid arguments of query %s: %w", k, err)
	}
	result, err := run(arguments)
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}

func field(tags *kmsg.Tags) (found []byte) {
	tags.Each(func(key uint32, value []byte) {
		if key == tag {
			found = value
		}
	})
	return found
}
