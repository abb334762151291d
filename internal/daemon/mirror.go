package daemon

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/mirror"
)

func (d *Daemon) mirrorDeps() mirror.Deps {
	return mirror.Deps{Cluster: d.cluster, Pinset: d.state, Records: d.records(), Node: d.node, Watcher: d.cluster.Watcher(),
		Wall: d.now, Logger: d.loggerFor("mirror")}
}

// publicationConditions returns the leader's alerts about published pinsets.
func (d *Daemon) publicationConditions() []api.Condition {
	// Until then no key can be replaced, and an older peer would not know the alert.
	if leader, _ := d.log.Leader(); leader != d.ID() || d.state.Version() < api.AdministrationSince {
		return nil
	}
	return d.publisher().Conditions()
}

// publisher returns a Publisher of pinsets. It keeps no state between calls, so the routes and the leader
// each have their own.
func (d *Daemon) publisher() *mirror.Publisher {
	names, _ := d.node.(mirror.Names)
	first := func() []byte { return d.secrets.First() } // d.secrets may not be set yet
	return mirror.NewPublisher(d.mirrorDeps(), d.ownedNames().ManagedBy(mirror.Manager), names, first)
}
