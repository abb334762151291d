package daemon

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// namingParts is the state that a peer keeps for owned names.
type namingParts struct {
	once      sync.Once
	directory *naming.Directory
	leader    *naming.Leader
	nodeKeys  atomic.Pointer[[]api.NodeKey] // for the reports
}

// nameDirectory returns the local lookup of owned names. The pinset must be open.
func (d *Daemon) nameDirectory() *naming.Directory {
	d.naming.once.Do(func() { d.naming.directory = naming.NewDirectory(d.state) })
	return d.naming.directory
}

func (d *Daemon) namingDeps() naming.Deps {
	routing, _ := d.node.(naming.Routing)
	if embedded, ok := d.node.(*node.Node); ok {
		routing = checkedRouting{embedded}
	}
	return naming.Deps{Cluster: d.cluster, Pinset: d.state, Records: d.records(), Directory: d.nameDirectory(), Routing: routing,
		Watcher: d.cluster.Watcher(), Wall: d.now, Logger: d.loggerFor("names")}
}

// checkedRouting counts a record that stays inside a public cluster as a failure.
type checkedRouting struct{ *node.Node }

func (r checkedRouting) PutNameRecord(ctx context.Context, name string, record []byte) error {
	return r.DistributeNameRecord(ctx, name, record)
}

// ownedNames returns the service for owned names. The cluster must be open.
func (d *Daemon) ownedNames() naming.Service {
	return naming.NewService(d.namingDeps(), d.cluster.Operations())
}

// maxTargetLookups limits the paths of names that the leader looks up at once.
const maxTargetLookups = 32

// openOwnedNames builds the leader's part of owned names, and returns all their operations.
func (d *Daemon) openOwnedNames() []operation.Binding {
	deps := d.namingDeps()
	deps.ManagerOf = func(namespace, name string) (string, error) { return d.publisher().ManagerOf(namespace, name) }
	deps.Content = content.New(content.Deps{Node: d.node, MaxConcurrent: maxTargetLookups,
		Peers:  func() contract.Reading { return d.blockSources().NewSession() },
		Permit: func(context.Context, api.Cid) (api.PinMode, error) { return api.ModeRecursive, nil }})
	d.naming.leader = naming.NewLeader(deps)
	d.alertSources = append(d.alertSources, d.naming.leader.Conditions, d.publicationConditions)
	return append(d.ownedNames().Bindings(), d.naming.leader.Bindings()...)
}
