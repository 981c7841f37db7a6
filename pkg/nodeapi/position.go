package nodeapi

import (
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
)

// Position returns the log position that the replica would report to the controller.
func (r *Replica) Position() logposition.Position {
	epochs := make([]epoch.Entry, len(r.Epochs))
	for i, e := range r.Epochs {
		epochs[i] = epoch.Entry{Epoch: e.Epoch, Start: e.Offset}
	}
	return logposition.New(r.LogEndOffset-ident.Offset(r.CorruptTail), r.CorruptOffsets, epochs)
}
