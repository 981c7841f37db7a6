package mirrors

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxNameBytes is that of a topic. A longer group id is cut.
const maxNameBytes = 249

// Omitted lists the source's topics and groups that a Mirror does not copy.
func (s *Service) Omitted(ctx context.Context, name string) (o nodeapi.MirrorOmitted) {
	w, problem := s.workerOf(name)
	if problem != nil {
		return nodeapi.MirrorOmitted{Problem: problem}
	}
	cluster := w.client.Cluster()
	defer cluster.Close()
	var m source.Metadata
	m, o.Topics, o.Problem = w.listTopics(ctx, cluster, s.options.Replicas.Image(), nodeapi.MaxOmittedNames)
	if o.Problem == nil {
		o.Groups, o.Problem = w.omittedGroups(ctx, m, nodeapi.MaxOmittedNames)
	}
	return o
}

// ACLs lists the ACLs of a Mirror's source, which it does not copy either.
func (s *Service) ACLs(ctx context.Context, name string) nodeapi.MirrorACLs {
	w, problem := s.workerOf(name)
	if problem != nil {
		return nodeapi.MirrorACLs{Problem: problem}
	}
	cluster := w.client.Cluster()
	defer cluster.Close()
	return cluster.ACLs(ctx)
}

func (s *Service) workerOf(name string) (*worker, *nodeapi.MirrorProblem) {
	if _, workers := s.current(); workers[name] != nil {
		return workers[name], nil
	}
	return nil, nodeapi.Problemf(nodeapi.MirrorPending, "the broker has no configuration for the Mirror yet")
}

// listTopics returns the topics that the Mirror selects or still copies, and up to limit names that it has never copied.
func (w *worker) listTopics(
	ctx context.Context, cluster *source.Cluster, image *metadata.Image, limit int,
) (source.Metadata, nodeapi.Omitted, *nodeapi.MirrorProblem) {
	names := newTally(w.config.Topics, limit)
	m, problem := cluster.Metadata(ctx, nil, func(topic string) bool {
		link := mirrorlink.Of(image, topic)
		selected, linked := w.selectsTopic(topic), link.Mirror == w.config.Name
		names.add(topic, selected || linked)
		return selected || linked && link.ReadOnly()
	})
	if problem != nil {
		return m, nodeapi.Omitted{}, problem
	}
	return m, names.result(), nil
}

// omittedGroups needs a response from every broker of the source, unless the Mirror selects all groups.
func (w *worker) omittedGroups(ctx context.Context, m source.Metadata, limit int) (nodeapi.Omitted, *nodeapi.MirrorProblem) {
	selector := w.config.Groups
	if slices.Equal(selector.Include, []string{".*"}) && len(selector.Exclude) == 0 {
		return nodeapi.Omitted{}, nil
	}
	names := newTally(selector, limit)
	for _, address := range slices.Sorted(maps.Values(m.Brokers)) {
		conn := w.client.Conn(address)
		_, problem := source.ListGroups(ctx, conn, func(id string) bool {
			names.add(id, w.groups.selects(id))
			return false
		})
		conn.Close()
		if problem != nil {
			return nodeapi.Omitted{}, problem
		}
	}
	return names.result(), nil
}

// tally compares names with a selector, in memory that does not depend on their number.
type tally struct {
	omitted   nodeapi.Omitted
	limit     int
	unmatched map[string]func(name string) bool
}

func newTally(selector nodeapi.Selector, limit int) *tally {
	t := &tally{limit: limit, unmatched: map[string]func(string) bool{}}
	for _, pattern := range slices.Concat(selector.Include, selector.Exclude) {
		t.unmatched[pattern], _ = nodeapi.Selector{Include: []string{pattern}}.Compile() // newWorker has validated it.
	}
	return t
}

func (t *tally) add(name string, copied bool) {
	maps.DeleteFunc(t.unmatched, func(_ string, matches func(string) bool) bool { return matches(name) })
	if copied {
		return
	}
	t.omitted.Count++
	t.omitted.Names = append(t.omitted.Names, strings.Clone(name[:min(len(name), maxNameBytes)]))
	if len(t.omitted.Names) >= 2*t.limit {
		t.trim()
	}
}

func (t *tally) trim() {
	slices.Sort(t.omitted.Names)
	t.omitted.Names = t.omitted.Names[:min(len(t.omitted.Names), t.limit)]
}

func (t *tally) result() nodeapi.Omitted {
	t.trim()
	t.omitted.Unmatched = slices.Sorted(maps.Keys(t.unmatched))
	return t.omitted
}
