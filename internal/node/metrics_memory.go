package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/wire/admission"
	"github.com/highwater-io/highwater/pkg/membudget"
)

var (
	memoryLimitDesc    = prometheus.NewDesc("highwater_memory_limit_bytes", "Memory limit from which the node derives its budget.", nil, nil)
	memoryCapacityDesc = prometheus.NewDesc("highwater_memory_pool_capacity_bytes", "Capacity of each pool of the memory budget.", []string{"pool"}, nil)
	memoryUsedDesc     = prometheus.NewDesc("highwater_memory_pool_used_bytes", "Bytes reserved in each pool of the memory budget.", []string{"pool"}, nil)
	memoryWaitingDesc  = prometheus.NewDesc("highwater_memory_pool_waiting_requests", "Requests waiting for a pool of the memory budget.", []string{"pool"}, nil)
)

// memoryCollector exports the state of the memory budget.
type memoryCollector struct {
	budget  *membudget.Budget
	clients *admission.Gate
}

// Describe implements prometheus.Collector.
func (memoryCollector) Describe(out chan<- *prometheus.Desc) {
	out <- memoryLimitDesc
	out <- memoryCapacityDesc
	out <- memoryUsedDesc
	out <- memoryWaitingDesc
}

// Collect implements prometheus.Collector.
func (c memoryCollector) Collect(out chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, value int64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), labels...)
	}
	quota := func(name string, q *membudget.Quota) {
		gauge(memoryCapacityDesc, q.Capacity(), name)
		gauge(memoryUsedDesc, q.Used(), name)
	}
	pool := func(name string, p *membudget.Pool, waiting int) {
		gauge(memoryCapacityDesc, p.Capacity(), name)
		gauge(memoryUsedDesc, p.Used(), name)
		gauge(memoryWaitingDesc, int64(waiting), name)
	}
	gauge(memoryLimitDesc, c.budget.Limit)
	for prefix, traffic := range map[string]membudget.Traffic{"client_": c.budget.Clients, "peer_": c.budget.Peers} {
		stage := func(name string, p *membudget.Pool, s admission.Stage) {
			waiting := p.Waiting()
			if prefix == "client_" {
				waiting = c.clients.Waiting(s) // includes the waits for a principal's share
			}
			pool(prefix+name, p, waiting)
		}
		stage("bodies", traffic.Bodies, admission.Body)
		stage("decoded", traffic.Decoded, admission.Decoded)
		stage("fetches", traffic.Fetches, admission.DecodedFetch)
		stage("responses", traffic.Responses, admission.Response)
		quota(prefix+"unsent", traffic.Unsent)
		quota(prefix+"send_buffers", traffic.SendBuffers)
		quota(prefix+"sessions", traffic.Sessions)
	}
	pool("decompression", c.budget.Decompression, c.budget.Decompression.Waiting())
	pool("mirrors", c.budget.Mirrors, c.budget.Mirrors.Waiting())
	quota("remote_reads", c.budget.RemoteReads)
	quota("producer_state", c.budget.ProducerState)
	quota("groups", c.budget.Groups)
	quota("queues", c.budget.Queues)
	quota("transactions", c.budget.Transactions)
}
