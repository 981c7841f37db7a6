package cluster

import (
	"context"
	"net/url"
	"sync"

	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
)

// TrafficReports returns the traffic of the brokers that respond within AdminTimeout.
func (l *live) TrafficReports(ctx context.Context, brokers []int32) map[ident.NodeID]nodeapi.Traffic {
	ctx, cancel := context.WithTimeout(ctx, AdminTimeout)
	defer cancel()
	reports := map[ident.NodeID]nodeapi.Traffic{}
	var mu sync.Mutex
	var requests sync.WaitGroup
	for _, id := range brokers {
		l.mu.Lock()
		node := l.tellers[ident.NodeID(id)]
		l.mu.Unlock()
		if node == nil {
			continue
		}
		requests.Go(func() {
			var report nodeapi.Traffic
			if err := l.getJSON(ctx, url.URL{Host: node.address, Path: nodeapi.TrafficPath}, maxViewBytes, &report); err != nil {
				l.log.V(1).Info("failed to read a broker's traffic", "address", node.address, "error", err.Error())
				return
			}
			mu.Lock()
			defer mu.Unlock()
			reports[ident.NodeID(id)] = report
		})
	}
	requests.Wait()
	return reports
}
