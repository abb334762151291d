package daemon

import (
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/sorted"
)

func (d *Daemon) sortOperations() []operation.Binding {
	return []operation.Binding{ops.SortedPins.Bind(sorted.Lister{Pinset: d.state, Cluster: d.cluster}.List)}
}
