package daemon

import "time"

// now returns the cluster's agreed time, for components that are built before the cluster and run after it.
func (d *Daemon) now() time.Time { return d.cluster.Now() }
