package kafkaapi

import (
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/internal/membudget/ledger"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/wire"
)

// decideConfigs is decide for a request that alters configs. A principal may hold as much of the budget for group configs
// as remains free. The metadata names no creator, so a group counts towards every principal that may alter its configs.
// One that may alter those of all groups has no share, because the groups of others would use it up.
func (r *Router) decideConfigs(req *wire.Request, send exec.Send) {
	groups := groupsToConfigure(req.Body)
	if len(groups) == 0 || r.backends.MaxGroupConfigBytes == 0 || req.Permits(wire.OpAlterConfigs, groupResource(metadata.ACLWildcard)) {
		r.decide(req, send)
		return
	}
	// The reservation precedes reading the image, so the principal's concurrent requests appear in at least one of them.
	principal, bytes := req.Principal, groupConfigBytes(groups)
	undecided := r.undecidedGroups.add(principal, bytes) - bytes
	finish := func(resp kmsg.Response, inDoubt bool) {
		r.undecidedGroups.add(principal, -bytes)
		send(resp, inDoubt)
	}
	if err := r.checkGroupShare(req, groups, undecided); err != nil {
		finish(withErrorMessage(errorResponse(req.Body, kerr.PolicyViolation), err.Error()), false)
		return
	}
	r.decide(req, finish)
}

// checkGroupShare fails if those of the groups that have no configs yet exceed the principal's share.
func (r *Router) checkGroupShare(req *wire.Request, groups []string, undecided int64) error {
	image := r.backends.Controller.DecidedImage()
	added := groupConfigBytes(slices.DeleteFunc(groups, func(name string) bool { return image.Config(metadata.ResourceGroup, name).Len() > 0 }))
	if added == 0 {
		return nil
	}
	held, free := undecided+added, r.backends.MaxGroupConfigBytes-undecided-added
	for name := range configuredGroups(image) {
		if free -= brokerconfig.GroupBytes(name); req.Permits(wire.OpAlterConfigs, groupResource(name)) {
			held += brokerconfig.GroupBytes(name)
		}
	}
	if held > free {
		return fmt.Errorf("the configs of the groups that this principal may alter would take %d bytes, more than the %d that remain for others; "+
			"remove those of unused groups or raise the nodes' memory limit", held, max(free, 0))
	}
	return nil
}

// groupsToConfigure returns the groups for which a request sets a config.
func groupsToConfigure(body kmsg.Request) (names []string) {
	switch body := body.(type) {
	case *kmsg.AlterConfigsRequest:
		for _, r := range body.Resources {
			if r.ResourceType == kmsg.ConfigResourceTypeGroupConfig && len(r.Configs) > 0 {
				names = append(names, r.ResourceName)
			}
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		sets := func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
			return c.Op != kmsg.IncrementalAlterConfigOpDelete
		}
		for _, r := range body.Resources {
			if r.ResourceType == kmsg.ConfigResourceTypeGroupConfig && slices.ContainsFunc(r.Configs, sets) {
				names = append(names, r.ResourceName)
			}
		}
	}
	return names
}

func groupConfigBytes(groups []string) (n int64) {
	for _, name := range groups {
		n += brokerconfig.GroupBytes(name)
	}
	return n
}

// principalBytes is a counter for each principal. The zero value is ready for concurrent use.
type principalBytes struct {
	mu    sync.Mutex
	bytes ledger.Ledger[wire.Principal, ledger.Bytes]
}

// add returns the principal's new count.
func (p *principalBytes) add(principal wire.Principal, bytes int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return int64(p.bytes.Add(principal, ledger.Bytes(bytes)))
}
