package main

import (
	"time"

	"github.com/urfave/cli/v2"
)

// now returns the cluster's time. If no peer tells it, now returns this machine's, so that the
// command can still report invalid flags, and otherwise the failure of its own request.
func (p *program) now(c *cli.Context) time.Time {
	if now, err := p.cluster.Now(c.Context); err == nil {
		return now
	}
	return time.Now()
}

// expiryBase returns the time against which the expiry flags are read. Without them it makes no request.
func (p *program) expiryBase(c *cli.Context) time.Time {
	if c.IsSet("expire-in") || c.IsSet("expire-at") {
		return p.now(c)
	}
	return time.Now()
}
