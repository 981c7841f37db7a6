package kafkaapi

import (
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/membudget/ledger"
	"github.com/highwater-io/highwater/pkg/metadata"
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
	principal, bytes := req.Principal, groupConfigGrowth(metadata.Empty(), groups)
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

// checkGroupShare fails if the configs that are new or grow exceed the principal's share.
func (r *Router) checkGroupShare(req *wire.Request, groups []groupChange, undecided int64) error {
	image := r.backends.Controller.DecidedImage()
	added := groupConfigGrowth(image, groups)
	if added == 0 {
		return nil
	}
	held, free := undecided+added, r.backends.MaxGroupConfigBytes-undecided-added
	for name := range configuredGroups(image) {
		bytes := brokerconfig.GroupBytes(name, image.Config(metadata.ResourceGroup, name))
		if free -= bytes; req.Permits(wire.OpAlterConfigs, groupResource(name)) {
			held += bytes
		}
	}
	if held > free {
		return fmt.Errorf("the configs of the groups that this principal may alter would take %d bytes, more than the %d that remain for others; "+
			"remove those of unused groups or raise the nodes' memory limit", held, max(free, 0))
	}
	return nil
}

// groupChange has the configs that a request sets for a group.
type groupChange struct {
	group  string
	values map[string]string
}

// groupsToConfigure returns the groups for which a request sets a config.
func groupsToConfigure(body kmsg.Request) (changes []groupChange) {
	add := func(group string, values map[string]string) {
		if len(values) > 0 {
			changes = append(changes, groupChange{group, values})
		}
	}
	switch body := body.(type) {
	case *kmsg.AlterConfigsRequest:
		for _, r := range body.Resources {
			add(r.ResourceName, replacedGroupConfigs(r))
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, r := range body.Resources {
			add(r.ResourceName, changedGroupConfigs(r))
		}
	}
	return changes
}

// replacedGroupConfigs returns the values that an entry sets, or nil unless it is a group's. The controller rejects an
// entry that repeats a name.
func replacedGroupConfigs(r kmsg.AlterConfigsRequestResource) map[string]string {
	if r.ResourceType != kmsg.ConfigResourceTypeGroupConfig {
		return nil
	}
	values := map[string]string{}
	for _, c := range r.Configs {
		if c.Value != nil {
			values[c.Name] = *c.Value
		}
	}
	return values
}

// changedGroupConfigs is replacedGroupConfigs for IncrementalAlterConfigs.
func changedGroupConfigs(r kmsg.IncrementalAlterConfigsRequestResource) map[string]string {
	if r.ResourceType != kmsg.ConfigResourceTypeGroupConfig {
		return nil
	}
	values := map[string]string{}
	for _, c := range r.Configs {
		if c.Value != nil && c.Op != kmsg.IncrementalAlterConfigOpDelete {
			values[c.Name] = *c.Value
		}
	}
	return values
}

// groupConfigGrowth returns the most that changes add to the brokerconfig.GroupBytes of an image.
func groupConfigGrowth(image *metadata.Image, changes []groupChange) (n int64) {
	for _, c := range changes {
		current := image.Config(metadata.ResourceGroup, c.group)
		if current.Len() == 0 {
			n += brokerconfig.GroupBaseBytes(c.group)
		}
		for name, value := range c.values {
			bytes := brokerconfig.GroupConfigBytes(name, value)
			if old, set := current.Get(name); set {
				bytes -= brokerconfig.GroupConfigBytes(name, old)
			}
			n += max(bytes, 0)
		}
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
