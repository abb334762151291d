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

// Peer is a data directory with the identity and cluster that it holds.
type Peer struct {
	Dir      string
	Identity Identity
	Cluster  ClusterInfo
}

// Bootstrap creates the identity and secret of the first peer of a new cluster. It fails if dir
// already belongs to a cluster.
func Bootstrap(dir string) (Peer, error) {
	if err := mayBootstrap(dir); err != nil {
		return Peer{}, err
	}
	identity, err := EnsureIdentity(dir)
	if err == nil {
		err = SaveKuboDefaults(dir, true)
	}
	if err != nil {
		return Peer{}, err
	}
	info := NewClusterInfo()
	return Peer{Dir: dir, Identity: identity, Cluster: info}, info.Save(dir)
}

// EnsureIdentity creates the data directory and its identity if they are missing.
func EnsureIdentity(dir string) (Identity, error) {
	if err := EnsureDir(dir); err != nil {
		return Identity{}, err
	}
	if err := CheckComplete(dir); err != nil {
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

// EnsureDir creates the data directory, accessible only to its owner.
func EnsureDir(dir string) error {
	if info, err := os.Stat(dir); err == nil && info.IsDir() {
		return nil // the parent directory may be unreadable
	}
	if err := atomicfile.MakeDir(vfs.Default, dir); err != nil {
		return fmt.Errorf("create the data directory: %w", err)
	}
	return nil
}

// CheckComplete rejects a used data directory that has lost its identity or cluster file. A new
// identity or cluster must not continue with the old Raft log and pinset.
func CheckComplete(dir string) error {
	if isMoving(dir) {
		return api.Errorf(api.CodeInternal, "%s is missing, and %s shows that this data directory was moved, or is an unfinished copy: "+
			"finish the move and start the peer from the new directory (docs/operations/disks.md). "+
			"Do not restore the identity in the old one, because its Raft log must not be used again", filepath.Join(dir, identityFile), movingFile)
	}
	needs := []struct {
		name     string
		evidence []string // files whose presence shows that this file once existed
	}{{clusterFile, []string{"raft", "state", "tracker"}}, {identityFile, []string{clusterFile, "raft", "state", "tracker"}}}
	for _, need := range needs {
		is, err := exists(filepath.Join(dir, need.name))
		if err != nil {
			return fmt.Errorf("read the data directory: %w", err)
		}
		for _, name := range need.evidence {
			present, err := exists(filepath.Join(dir, name))
			if err != nil {
				return fmt.Errorf("read the data directory: %w", err)
			}
			if present && !is {
				return api.Errorf(api.CodeInternal, "%s is missing, but %s shows that a peer has used this directory: %s",
					filepath.Join(dir, need.name), filepath.Join(dir, name), restoreOrJoin(dir))
			}
		}
	}
	return nil
}

// isMoving reports whether the identity was set aside to move the directory.
func isMoving(dir string) bool {
	_, moving := os.Stat(filepath.Join(dir, movingFile))
	_, identity := os.Stat(filepath.Join(dir, identityFile))
	return moving == nil && errors.Is(identity, os.ErrNotExist)
}

// Load reads the identity and cluster of the peer in dir. It fails with not_found if there is no
// peer or it has no cluster yet.
func Load(dir string) (Peer, error) {
	if err := CheckComplete(dir); err != nil {
		return Peer{}, err
	}
	identity, err := LoadIdentity(dir)
	if errors.Is(err, os.ErrNotExist) {
		return Peer{}, api.Errorf(api.CodeNotFound, "%s holds no peer yet; "+
			"run 'cluster-service init' to create a cluster, or 'cluster-service join TOKEN' to join one", dir)
	}
	if err != nil {
		return Peer{}, err
	}
	info, err := LoadClusterInfo(dir)
	if errors.Is(err, os.ErrNotExist) {
		return Peer{}, api.Errorf(api.CodeNotFound, "the peer in %s belongs to no cluster yet; "+
			"run 'cluster-service init' to create one, or 'cluster-service join TOKEN' to join one", dir)
	}
	if err == nil && info.Settings {
		path := filepath.Join(dir, ConfigFile)
		if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
			return Peer{}, api.Errorf(api.CodeInvalid, "the settings file %s is missing: restore it from a backup or write it again; "+
				"{} selects the defaults, with a public IPFS node and no API users", path)
		}
	}
	return Peer{Dir: dir, Identity: identity, Cluster: info}, err
}

// Removed returns the error for commands on a peer that its cluster has removed.
func Removed(dir string) error {
	return api.Errorf(api.CodeForbidden, "this peer was removed from its cluster; %s", JoinAgain(dir))
}

// JoinAgain returns instructions for a peer that is no longer a member.
func JoinAgain(dir string) string {
	return fmt.Sprintf("to join again, stop it, move %s away, and repeat its first start: 'cluster-service join TOKEN' or 'daemon --init'. "+
		"With Docker Compose, for a drained peer NAME: 'docker compose rm -sf NAME', 'docker volume rm holdfast_NAME' "+
		"(this deletes its data), and 'docker compose up -d NAME'", dir)
}

// mayBootstrap rejects a data directory that already belongs to a cluster.
func mayBootstrap(dir string) error {
	if err := CheckComplete(dir); err != nil {
		return err
	}
	_, err := LoadClusterInfo(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return api.Errorf(api.CodeInvalid, "%s already holds a peer of a cluster; choose another directory with --dir", dir)
}

// MayJoin rejects a peer that has already run in a cluster. One that was only initialized may join.
func MayJoin(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "raft")); err == nil {
		return api.Errorf(api.CodeInvalid, "the peer in %s has already run in a cluster; join with a new directory (--dir)", dir)
	} else if !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("read the data directory: %w", err)
	}
	return nil
}

// WriteSettings writes the given non-default settings to service.json.
func WriteSettings(dir string, settings map[string]any) error {
	path, err := atomicfile.Resolve(filepath.Join(dir, ConfigFile))
	if err != nil {
		return err
	}
	return WriteJSON(path, config.Nest(settings))
}
