package group

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// Matching runs under the shard's lock, so it is metered in the steps of a RegexMatcher. A heartbeat spends at most
// about heartbeatSteps, from its principal's allowance, and later heartbeats continue from there.
const (
	heartbeatSteps = 2_000_000
	// listSteps is the cost of listing a topic, and permissionSteps that of checking its ACLs.
	listSteps, permissionSteps = 4, 20
)

// regex is a regular expression of a group's members.
type regex struct {
	expression string
	// members counts its subscribers, and mixed those that also subscribe by name.
	members, mixed int

	// topics are the sorted matches. They are valid if stored is set, as of the shard's topicsVersion in version.
	topics  []string
	stored  bool
	version int
	scan    *regexScan // in progress, or nil
	// matches and matchBytes measure the larger of topics and the matches of scan.
	matches, matchBytes int64
	// withheld is the memory that the latest scan lacked, or 0.
	withheld int64
}

// regexScan visits the topics in the order of their names, so it can continue after they have changed.
type regexScan struct {
	version int // at its start
	last    string
	matches []string
}

func (c *consumerGroup) regexOf(expression string) *regex {
	if c.regexes[expression] == nil {
		c.regexes[expression] = &regex{expression: expression, version: -1}
	}
	return c.regexes[expression]
}

// bytes includes the list of topics that the assignor needs for each member that also subscribes by name.
func (r *regex) bytes() int64 {
	return regexOverhead + int64(len(r.expression)) + r.matchBytes + int64(r.mixed)*r.matches*topicIndexBytes
}

// measure updates the size of the regex for the matches of a scan.
func (r *regex) measure(found []string) {
	r.matches = int64(max(len(r.topics), len(found)))
	r.matchBytes = max(nameBytes(r.topics), nameBytes(found))
}

func (c *consumerGroup) dropUnusedRegexes(g *group) {
	for _, r := range c.selectRegexes(func(r *regex) bool { return r.members == 0 }) {
		delete(c.regexes, r.expression)
		g.resized()
		if r.stored {
			g.erase(record.Regex, r.expression)
		}
	}
}

// selectRegexes returns the regexes that match, starting with those that were resolved longest ago.
func (c *consumerGroup) selectRegexes(match func(*regex) bool) (list []*regex) {
	for _, r := range c.regexes {
		if match(r) {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, func(a, b *regex) int {
		return cmp.Or(cmp.Compare(a.version, b.version), cmp.Compare(a.expression, b.expression))
	})
	return list
}

// resolveRegexes continues matching new expressions, and all expressions if the topics have changed. It reports whether
// any now matches other topics. As in Kafka, the permissions are those of the member that happens to trigger it.
func (c *consumerGroup) resolveRegexes(g *group, client Client) (changed bool) {
	c.dropUnusedRegexes(g)
	c.matching = false
	outdated := c.selectRegexes(func(r *regex) bool { return r.version != g.env.topicsVersion || r.withheld > 0 })
	if len(outdated) == 0 {
		return false
	}
	budget, spent := min(heartbeatSteps, g.env.tenants.steps(client.Principal, g.env.now.Monotonic)), 0
	for _, r := range outdated {
		waitsForMemory := r.scan == nil && r.version == g.env.topicsVersion && !g.matchesFit(r.withheld)
		if !waitsForMemory && spent < budget {
			steps, done := r.continueScan(g.env, client, budget-spent)
			spent += steps
			rematched := c.applyScan(g, r, done)
			changed = changed || rematched
		}
		c.matching = c.matching || r.scan != nil || r.version != g.env.topicsVersion
		c.withheld = max(c.withheld, r.withheld)
	}
	g.env.tenants.spend(client.Principal, g.env.now.Monotonic, spent)
	return changed
}

// continueScan matches at least one more topic, and then stops when it has spent the budget. It checks permissions
// first, so that the time it takes reveals nothing about the names of other topics.
func (r *regex) continueScan(e *env, client Client, budget int) (steps int, done bool) {
	if r.scan == nil {
		r.scan = &regexScan{version: e.topicsVersion}
	}
	matcher, err := CompileRegex(r.expression)
	if err != nil {
		r.scan.matches = r.topics // stored by Apache Kafka, which has no size limit
		return 0, true
	}
	var names []string
	for topic := range e.topics.All() {
		steps += listSteps
		if topic.Name > r.scan.last {
			names = append(names, topic.Name)
		}
	}
	slices.Sort(names)
	budget += steps + matcher.Steps() // preparing must not use up every budget
	for len(names) > 0 && steps+matcher.Steps() < budget {
		r.scan.last, names = names[0], names[1:]
		steps += permissionSteps
		if (client.CanDescribe == nil || client.CanDescribe(r.scan.last)) && matcher.Match(r.scan.last) {
			r.scan.matches = append(r.scan.matches, r.scan.last)
		}
	}
	return steps + matcher.Steps(), len(names) == 0
}

// applyScan accounts for the matches so far, and stores them once they are complete. If they do not fit, the previous
// ones stay in effect. It reports whether the topics changed.
func (c *consumerGroup) applyScan(g *group, r *regex, done bool) (changed bool) {
	g.resized()
	g.charge()
	scan, grown := r.scan, *r
	grown.measure(scan.matches)
	switch fits := g.matchesFit(grown.bytes() - r.bytes()); {
	case !fits:
		r.measure(nil)
		r.scan = nil
		r.version = scan.version
		r.withheld = grown.bytes() - r.bytes()
	case !done:
		r.measure(scan.matches)
	default:
		changed = !r.stored || !slices.Equal(scan.matches, r.topics)
		if changed {
			r.topics, r.stored = scan.matches, true
			g.store(record.Regex, r.expression, record.Encode(&record.RegexValue{
				Topics: r.topics, TimestampMillis: g.env.now.WallMillis,
			}))
		}
		r.measure(nil)
		r.scan, r.version, r.withheld = nil, scan.version, 0
	}
	g.resized()
	g.charge()
	return changed
}
