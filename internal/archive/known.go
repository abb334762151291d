package archive

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdfast-ipfs/holdfast/internal/archive/ownership"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// knownFile returns the empty file in the cache that says that the target's location has had an archive.
func (a *Archive) knownFile() string {
	location := a.target.String()
	if absolute, err := filepath.Abs(location); err == nil && !target.IsS3(location) {
		location = absolute
	}
	sum := sha256.Sum256([]byte(location))
	return filepath.Join(a.options.Cache, "targets", hex.EncodeToString(sum[:8]))
}

// remember ignores errors: a listing needs no cache, and the other operations report one that is unusable.
func (a *Archive) remember() {
	if path := a.knownFile(); a.options.Cache != "" && ownership.MkdirAll(filepath.Dir(path)) == nil {
		if file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			_ = file.Close()
			ownership.Inherit(path)
		}
	}
}

// checkUnknown keeps a second archive from starting on the mount point of an absent disk.
func (a *Archive) checkUnknown() error {
	if _, err := os.Stat(a.knownFile()); err == nil {
		return fmt.Errorf("%s had a backup and is now empty; check that its disk is mounted. To start a new backup there, delete the file %s",
			a.target, a.knownFile())
	}
	return nil
}
