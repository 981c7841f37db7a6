package cluster

import (
	"time"

	"github.com/highwater-io/highwater/internal/testkit/delayproxy"
)

// proxy serves an advertised address with a delay proxy, and returns the address that the node must listen on instead.
func (c *Cluster) proxy(advertised string, free func() (string, error)) (string, error) {
	bind, err := free()
	if err != nil {
		return "", err
	}
	p, err := delayproxy.Start(advertised, bind, 0)
	if err != nil {
		return "", err
	}
	c.proxies = append(c.proxies, p)
	return bind, nil
}

// SetRoundTrip sets the delay between the brokers of a cluster with Options.Proxied. It has no effect on others.
func (c *Cluster) SetRoundTrip(roundTrip time.Duration) {
	for _, p := range c.proxies {
		p.SetRoundTrip(roundTrip)
	}
}
