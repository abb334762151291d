package daemon

import (
	"github.com/holdfast-ipfs/holdfast/internal/apps/mirror"
)

func (d *Daemon) mirrorDeps() mirror.Deps {
	return mirror.Deps{Cluster: d.cluster, Pinset: d.state, Records: d.records(), Node: d.node, Watcher: d.cluster.Watcher(),
		Wall: d.now, Logger: d.loggerFor("mirror")}
}

// publisher returns a Publisher of pinsets. It keeps no state between calls, so the routes and the leader
// each have their own.
func (d *Daemon) publisher() *mirror.Publisher {
	names, _ := d.node.(mirror.Names)
	first := func() []byte { return d.secrets.First() } // d.secrets may not be set yet
	return mirror.NewPublisher(d.mirrorDeps(), d.ownedNames().ManagedBy(mirror.Manager), names, first)
}
