package cluster

import "time"

// Now returns the time on which most peers agree, which is this peer's clock unless that is wrong.
// Every time that is stored, or compared with a stored one, must come from it (INV-EXPIRY).
func (c *Cluster) Now() time.Time { return c.deps.Wall() }
