package archive

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/archive/ownership"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// knownFiles returns the empty files in the cache of which each says that the target's location has had an archive.
func (a *Archive) knownFiles() (paths []string) {
	if a.options.Cache == "" {
		return nil
	}
	for _, location := range target.Aliases(a.target) {
		sum := sha256.Sum256([]byte(location))
		paths = append(paths, filepath.Join(a.options.Cache, "targets", hex.EncodeToString(sum[:8])))
	}
	return paths
}

// remember ignores errors: a listing needs no cache, and the other operations report one that is unusable.
func (a *Archive) remember() {
	for _, path := range a.knownFiles() {
		if ownership.MkdirAll(filepath.Dir(path)) != nil {
			return
		}
		if file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			_ = file.Close()
			ownership.Inherit(path)
		}
	}
}

// checkUnknown keeps a second archive from starting on the mount point of an absent disk.
func (a *Archive) checkUnknown() error {
	var found []string
	for _, path := range a.knownFiles() {
		if _, err := os.Stat(path); err == nil {
			found = append(found, path)
		}
	}
	if len(found) > 0 {
		return fmt.Errorf("%s had a backup and is now empty; check that its disk is mounted. To start a new backup there, delete the file %s",
			a.target, strings.Join(found, " and the file "))
	}
	return nil
}
