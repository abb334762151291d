package daemon

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// setStage records the current startup stage for Readiness.
func (d *Daemon) setStage(stage string) { d.stage.Store(&stage) }

// Readiness reports whether this peer can accept writes. It may be called at any time; startup
// errors are returned by Run.
func (d *Daemon) Readiness(ctx context.Context) api.Readiness {
	if outside := d.membership.Conditions(); len(outside) > 0 {
		return api.NotReady(outside...)
	}
	select {
	case <-d.ready:
		return d.cluster.Readiness(ctx)
	default:
	}
	stage := "locking the data directory"
	if now := d.stage.Load(); now != nil {
		stage = *now
	}
	out := api.NotReady(api.Condition{Name: api.AlertStarting, Message: "this peer is starting: " + stage + "; try again shortly"})
	out.Stage = stage
	return out
}
