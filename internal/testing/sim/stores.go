package sim

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// CopyFiles copies the peer's files at one instant, as a snapshot of a volume does. putBack replaces a directory of
// the stopped peer with its copy.
func (p *Peer) CopyFiles() (putBack func(path string)) {
	saved := p.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: p.world.newRand()})
	return func(path string) {
		p.EmptyDir(path)
		_, err := vfs.Clone(saved, p.fs, path, path, vfs.CloneSync)
		p.world.must(err)
	}
}

// EmptyDir empties a directory of the stopped peer, as if its file system were not mounted.
func (p *Peer) EmptyDir(path string) {
	p.world.must(errors.Join(p.fs.RemoveAll(path), atomicfile.MakeDir(p.fs, path), atomicfile.SyncDir(p.fs, p.fs.PathDir(path))))
}
