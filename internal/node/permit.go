package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/node/httpapi"
	"github.com/highwater-io/highwater/internal/node/logdir"
)

// permitPoll is how often a voter looks whether its permit to format was withdrawn.
const permitPoll = 100 * time.Millisecond

// awaitWithdrawal holds a formatted voter back while its permit stands. With a permit, the loss of the volume would go
// unnoticed: the next start would format it again under the same identity, and the voter would have forgotten its votes
// and what it said that it holds. So it gives no vote and counts for nothing before that can't happen any more. It
// answers its probes meanwhile, alive and not ready, and tells at /facts which directory it has formatted. False means
// that ctx ended.
func (n *Node) awaitWithdrawal(ctx context.Context) (bool, error) {
	held := func() error {
		permitted, err := logdir.ReadFormatPermit(n.cfg.FormatPermitFile)
		if err == nil && permitted == n.cfg.DirectoryID {
			err = fmt.Errorf("directory %s is formatted; this voter joins the quorum once its format permit (%s) is withdrawn", n.cfg.DirectoryID, n.cfg.FormatPermitFile)
		}
		return err
	}
	why := held()
	if why == nil {
		return true, nil
	}
	n.logger.Info("waiting for the permit to be withdrawn", "reason", why)
	notReady := func() error { return cmp.Or(held(), errors.New("the node is starting")) }
	stop, err := n.serveProbes(ctx, httpapi.New(n.live, notReady, n.facts, n.metrics.registry))
	if err != nil {
		return false, err
	}
	defer stop()
	ticker := time.NewTicker(permitPoll)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return false, nil
		case <-ticker.C:
		}
		if held() == nil {
			return true, nil
		}
	}
}
