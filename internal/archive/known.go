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

// knownFiles returns the files in the cache of which each says that the target's location has had an archive. They
// contain the mount point of a directory, if that is known.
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
	mount := mountPoint(a.target.String())
	for _, path := range a.knownFiles() {
		if known, err := os.ReadFile(path); err == nil && string(known) == mount {
			continue
		}
		if ownership.MkdirAll(filepath.Dir(path)) != nil {
			return
		}
		_ = os.Remove(path)
		if file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			_, _ = file.WriteString(mount)
			_ = file.Close()
			ownership.Inherit(path)
		}
	}
}

// checkEmptied reports whether an empty target had an archive. It fails if that was on a disk which is not mounted:
// a new archive would fill another disk, and be hidden when the first returns.
func (a *Archive) checkEmptied() (hadArchive bool, _ error) {
	var absent string
	var records []string
	onLocalDisk := mountPoint("/") != "" && !strings.Contains(a.target.String(), "://")
	for _, path := range a.knownFiles() {
		mount, err := os.ReadFile(path)
		switch hadArchive = hadArchive || err == nil; {
		case len(mount) > 0 && mountPoint(string(mount)) != string(mount):
			absent, records = fmt.Sprintf("on the disk at %s, which is not mounted; mount it", mount), append(records, path)
		case err == nil && len(mount) == 0 && onLocalDisk: // release 0.5 recorded no mount point
			absent, records = "and is now empty; check that its disk is mounted", append(records, path)
		}
	}
	if absent != "" {
		return true, fmt.Errorf("%s had a backup %s. To start a new backup there, delete the file %s",
			a.target, absent, strings.Join(records, " and the file "))
	}
	return hadArchive, nil
}
