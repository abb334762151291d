package daemon

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// openPinset opens the pinset. A corrupt database is moved away and rebuilt from the snapshots and
// the Raft log; if those are insufficient, the log fails at startup and names the fix.
func (d *Daemon) openPinset() (*state.Pinset, error) {
	dir := filepath.Join(d.opts.Dir, "state")
	open := func() (*state.Pinset, error) { return state.OpenKnowing(d.seams.FS, dir, d.seams.CommandVersion) }
	pinset, err := open()
	if !errors.Is(err, state.ErrDamaged) {
		if code := api.CodeOf(err); err != nil && code != api.CodeInvalid && code != api.CodeNoSpace { // in these two cases the database is intact
			err = fmt.Errorf("%w; if the disk is readable, move %s away to rebuild it from the snapshots and the Raft log; "+
				"if that fails, restore the data directory or join again (docs/operations/recovery.md)", err, dir)
		}
		return pinset, err
	}
	kept, problem := state.StartOver(d.seams.FS, dir)
	if problem != nil {
		return nil, errors.Join(err, problem)
	}
	d.logger.Error("the pinset is corrupt and is being rebuilt from the snapshots and the Raft log; check the disk. "+
		"The corrupt copy is kept and can be removed",
		"folder", kept, "error", err)
	d.corruptPinset = kept
	return open()
}
