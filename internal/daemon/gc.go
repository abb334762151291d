package daemon

import (
	"context"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/gc"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func (d *Daemon) gcOperations() []operation.Binding {
	return []operation.Binding{ops.LastGC.Bind(func(context.Context, operation.None) (ops.GCRun, error) { return d.lastGC(), nil })}
}

func (d *Daemon) lastGC() (run ops.GCRun) {
	if d.localNode.LastGC != nil { // an external node has no runs to report
		run.Number, run.Outcome = d.localNode.LastGC()
	}
	return run
}

func (d *Daemon) addGCOutcomes(ctx context.Context, steps iter.Seq2[api.RepoGCStep, error]) iter.Seq2[api.RepoGCStep, error] {
	return gc.LastRun(func(ctx context.Context, member peer.ID) (_ uint64, _ api.GCOutcome, err error) {
		run := d.lastGC()
		if member != d.ID() {
			run, err = ops.LastGC.CallAt(caller.Self(ctx), d.cluster.Operations(), member, operation.None{})
		}
		return run.Number, run.Outcome, err
	}).AddOutcomes(ctx, steps)
}

func (d *Daemon) noteKept() {
	if d.localNode.Kept != nil {
		d.localNode.Kept()
	}
}
