package daemon

import (
	"context"
	"iter"
	"strings"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/content/versions"
	"github.com/holdfast-ipfs/holdfast/internal/http/tenancy"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/state"
)

func (d *Daemon) syncOperations() []operation.Binding {
	reader := sync.OnceValue(func() *content.Reader { // its sources are opened after the operations
		return d.contentReader(tenancy.New(tenancy.Deps{Cluster: d.cluster, Pinset: d.state, Wall: d.now}))
	})
	service := versions.Service{Cluster: d.cluster, Pinset: d.state, Records: d.records(), Wall: d.now, Adder: func(options api.PinOptions, pin versions.PinFunc) versions.Adder {
		return measuredAdder{d.newAdder(syncCluster{d.cluster, options, pin}), d.metrics}
	}}
	service.Verify = d.reusePeers().Verify
	return append(service.Bindings(), ops.SyncLinks.Bind(func(ctx context.Context, r ops.SyncLinksRequest) iter.Seq2[api.BlockLinks, error] {
		return reader().Links(ctx, r.Root, strings.Fields(string(r.Positions)))
	}))
}

// syncCluster is the cluster as the add of one sync upload sees it.
type syncCluster struct {
	*cluster.Cluster
	options api.PinOptions
	pin     versions.PinFunc
}

func (c syncCluster) Pin(ctx context.Context, req api.PinRequest) (api.PinResult, error) {
	return c.pin(ctx, req)
}

// AllocationIn shows the updated pin with the options of the upload, so that the add inherits only its holders.
func (c syncCluster) AllocationIn(ctx context.Context, namespace string, id api.Cid) (api.Pin, error) {
	pin, err := c.Cluster.AllocationIn(ctx, namespace, id)
	if id == c.options.PinUpdate {
		c.options.Mode = pin.Mode
		pin.PinOptions = c.options
	}
	return pin, err
}

// isUnusedRecord reports whether a record may go with a namespace that has no pins.
func isUnusedRecord(stored state.Record) bool {
	return naming.IsUnused(stored) || versions.IsOptions(stored)
}
