package gc

import (
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// HorizonFile keeps a Guard's horizon across restarts. An earlier horizon only keeps more, so the file may be stale or
// missing. It must be removed if the pinset is replaced by one with another log. The zero value keeps nothing.
type HorizonFile struct {
	FS   vfs.FS
	Path string
}

// read returns 0 if there is no readable horizon.
func (f HorizonFile) read() uint64 {
	if f.FS == nil {
		return 0
	}
	data, err := atomicfile.Read(f.FS, f.Path)
	if err != nil {
		return 0
	}
	horizon, err := strconv.ParseUint(strings.TrimSpace(string(data)), 10, 64)
	if err != nil {
		return 0
	}
	return horizon
}

func (f HorizonFile) write(horizon uint64) error {
	if f.FS == nil {
		return nil
	}
	return atomicfile.Replace(f.FS, f.Path, []byte(strconv.FormatUint(horizon, 10)+"\n"))
}

// saveHorizon writes the horizon if it differs from the one that was last written, and returns the one in the file.
func (g *Guard) saveHorizon(saved uint64) uint64 {
	horizon := g.horizon()
	if horizon == 0 || horizon == saved {
		return saved
	}
	if err := g.deps.Saved.write(horizon); err != nil {
		g.deps.Logger.Debug("cannot save the horizon of GC", "err", err)
		return saved
	}
	return horizon
}
