package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxDeletions limits the deletions that await their Kubernetes events. Further ones remain in the audit trail only.
const maxDeletions = 4096

// Deletion is a client's deletion that a node has reported.
type Deletion struct {
	nodeapi.Deletion
	// ID is the same whenever the node's event is read.
	ID   string
	Node ident.NodeID
	Time time.Time
}

// addDeletion keeps a nodeapi.ClientDeleted. The lock is held.
func (b *FactBook) addDeletion(node ident.NodeID, incarnation ident.UUID, f nodeapi.Fact) bool {
	if len(b.deletions) >= maxDeletions {
		return false
	}
	b.deletions = append(b.deletions, Deletion{Deletion: f.Deletion, ID: fmt.Sprint(node, "/", incarnation, "/", f.Seq), Node: node, Time: f.Time})
	return true
}

// Deletions returns the deletions that await their Kubernetes events, oldest first.
func (b *FactBook) Deletions() []Deletion {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.deletions)
}

// DeletionRecorded removes a result of Deletions.
func (b *FactBook) DeletionRecorded(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.deletions = slices.DeleteFunc(b.deletions, func(d Deletion) bool { return d.ID == id })
}
