package daemon

import (
	"sync"

	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// namingParts is the state that a peer keeps for owned names.
type namingParts struct {
	once      sync.Once
	directory *naming.Directory
	leader    *naming.Leader
}

// nameDirectory returns the local lookup of owned names. The pinset must be open.
func (d *Daemon) nameDirectory() *naming.Directory {
	d.naming.once.Do(func() { d.naming.directory = naming.NewDirectory(d.state) })
	return d.naming.directory
}

func (d *Daemon) namingDeps() naming.Deps {
	routing, _ := d.node.(naming.Routing)
	return naming.Deps{Cluster: d.cluster, Pinset: d.state, Records: d.records(), Directory: d.nameDirectory(), Routing: routing,
		Watcher: d.cluster.Watcher(), Wall: d.now, Logger: d.loggerFor("names")}
}

// ownedNames returns the service for owned names. The cluster must be open.
func (d *Daemon) ownedNames() naming.Service {
	return naming.NewService(d.namingDeps(), d.cluster.Operations())
}

// openOwnedNames builds the leader's part of owned names, and returns all their operations.
func (d *Daemon) openOwnedNames() []operation.Binding {
	d.naming.leader = naming.NewLeader(d.namingDeps())
	d.alertSources = append(d.alertSources, d.naming.leader.Conditions)
	return append(d.ownedNames().Bindings(), d.naming.leader.Bindings()...)
}
