package expiry

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
	"github.com/holdfast-ipfs/holdfast/state"
)

// redateMaintenance makes the windows that a wrong clock has dated in the future begin now. They would otherwise
// hold back repair until that date.
func (e *Expirer) redateMaintenance(ctx context.Context, now time.Time) error {
	members, err := e.State.Members()
	if err != nil {
		return err
	}
	windows := []state.SetMaintenanceCommand{{Span: e.State.Maintenance()}}
	for _, member := range members {
		windows = append(windows, state.SetMaintenanceCommand{ID: member.ID, Span: member.Maintenance})
	}
	now = now.UTC().Truncate(time.Second)
	for _, window := range windows {
		if !walltime.Misdated(window.Span.Since, now) {
			continue
		}
		window.Span = api.Span{Since: now, Until: now.Add(window.Span.Until.Sub(window.Span.Since))}
		if _, err := e.Agreement.Propose(ctx, window); err != nil {
			return fmt.Errorf("correct the dates of a maintenance: %w", err)
		}
		e.Logger.Warn("a wrong clock had dated a maintenance in the future", "peer", window.ID, "until", window.Span.Until)
	}
	return nil
}
