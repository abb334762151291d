package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// Folder is the files of a peer that exist before it runs.
type Folder struct {
	Dir      string
	Identity Identity
	Cluster  ClusterInfo
}

// Found makes a new peer that begins a cluster of its own: identity and
// secret. It refuses a folder that already belongs to a cluster.
func Found(dir string) (Folder, error) {
	if err := mayFound(dir); err != nil {
		return Folder{}, err
	}
	identity, err := EnsureIdentity(dir)
	if err != nil {
		return Folder{}, err
	}
	info := NewClusterInfo()
	return Folder{Dir: dir, Identity: identity, Cluster: info}, info.Save(dir)
}

// EnsureIdentity makes the folder and its identity if they are missing.
func EnsureIdentity(dir string) (Identity, error) {
	if err := EnsureDir(dir); err != nil {
		return Identity{}, err
	}
	if err := CheckWhole(dir); err != nil {
		return Identity{}, err
	}
	identity, err := LoadIdentity(dir)
	if !errors.Is(err, os.ErrNotExist) {
		return identity, err
	}
	if identity, err = NewIdentity(); err != nil {
		return Identity{}, err
	}
	return identity, identity.Save(dir)
}

// EnsureDir makes a peer's folder, for its owner only.
func EnsureDir(dir string) error {
	if info, err := os.Stat(dir); err == nil && info.IsDir() {
		return nil // the folder above it may not be ours to read
	}
	if err := atomicfile.MakeDir(vfs.Default, dir); err != nil {
		return fmt.Errorf("make the peer's folder: %w", err)
	}
	return nil
}

// CheckWhole refuses a folder that a peer has used and that has lost what the
// peer is: with a new identity, or in a new cluster, it would go on with the log
// and the pinset of another one.
func CheckWhole(dir string) error {
	there := func(name string) (bool, error) {
		_, err := os.Lstat(filepath.Join(dir, name))
		if errors.Is(err, os.ErrNotExist) {
			return false, nil
		}
		return err == nil, err
	}
	needs := []struct {
		name  string
		shown []string // what is there only once the file is
	}{{clusterFile, []string{"raft", "state", "tracker"}}, {identityFile, []string{clusterFile, "raft", "state", "tracker"}}}
	for _, need := range needs {
		is, err := there(need.name)
		if err != nil {
			return fmt.Errorf("look into the peer's folder: %w", err)
		}
		for _, name := range need.shown {
			shown, err := there(name)
			if err != nil {
				return fmt.Errorf("look into the peer's folder: %w", err)
			}
			if shown && !is {
				return api.Errorf(api.CodeInternal, "%s is gone, and %s shows that a peer was here: %s",
					filepath.Join(dir, need.name), filepath.Join(dir, name), restoreOrJoin(dir))
			}
		}
	}
	return nil
}

// Load reads a peer's files.
func Load(dir string) (Folder, error) {
	if err := CheckWhole(dir); err != nil {
		return Folder{}, err
	}
	identity, err := LoadIdentity(dir)
	if errors.Is(err, os.ErrNotExist) {
		return Folder{}, api.Errorf(api.CodeNotFound, "%s holds no peer yet; run 'cluster-service init' to begin a cluster, or 'cluster-service join TOKEN' to join one", dir)
	}
	if err != nil {
		return Folder{}, err
	}
	info, err := LoadClusterInfo(dir)
	if errors.Is(err, os.ErrNotExist) {
		return Folder{}, api.Errorf(api.CodeNotFound, "the peer in %s belongs to no cluster yet; run 'cluster-service init' to begin one, or 'cluster-service join TOKEN' to join one", dir)
	}
	if err == nil && info.Settings {
		path := filepath.Join(dir, ConfigFile)
		if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
			return Folder{}, api.Errorf(api.CodeInvalid, "the settings in %s are gone: restore the file from a backup, or write the settings again; {} means the defaults, with which the IPFS node is public and the APIs have no users", path)
		}
	}
	return Folder{Dir: dir, Identity: identity, Cluster: info}, err
}

// Removed is the error of a command that a peer cannot carry out whose cluster has
// removed it.
func Removed(dir string) error {
	return api.Errorf(api.CodeForbidden, "this peer was removed from its cluster; %s", JoinAgain(dir))
}

// JoinAgain says what a peer does that is no member any more.
func JoinAgain(dir string) string {
	return fmt.Sprintf("to join again, stop it, move %s away, and do as at its first start: 'cluster-service join TOKEN', or 'daemon --init'", dir)
}

// mayFound refuses a folder whose peer has a cluster.
func mayFound(dir string) error {
	if err := CheckWhole(dir); err != nil {
		return err
	}
	_, err := LoadClusterInfo(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return api.Errorf(api.CodeInvalid, "%s already holds a peer of a cluster; choose another folder with --dir", dir)
}

// MayJoin refuses a folder whose peer has taken part in a cluster already. One
// that was only initialised may still join another.
func MayJoin(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "raft")); err == nil {
		return api.Errorf(api.CodeInvalid, "the peer in %s has already run in a cluster; join with a new folder (--dir)", dir)
	} else if !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("look into the peer's folder: %w", err)
	}
	return nil
}

// WriteSettings writes service.json with what differs from the defaults.
func WriteSettings(dir string, settings map[string]any) error {
	return WriteJSON(filepath.Join(dir, ConfigFile), config.Nest(settings))
}
