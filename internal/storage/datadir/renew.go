package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// formerDir holds what Renew has put aside: enough for 'state export'. There may be more
// of them, with a number behind the name.
const formerDir = "former"

// Former are the folders in which Renew has put aside what a peer had of a cluster.
func Former(dir, clusterID string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("look for former peers: %w", err)
	}
	var out []string
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if !strings.HasPrefix(entry.Name(), formerDir) {
			continue
		}
		if info, err := LoadClusterInfo(path); err == nil && info.ID == clusterID {
			out = append(out, path)
		}
	}
	return out, nil
}

// Renew makes the peer of a folder another one, which has joined no cluster yet: with a
// key of its own, and without the log and the pinset of the first, by which it could
// vote a second time. These are put aside, for they may be the last list of what a cluster
// keeps. The blocks stay, and so does the record of them: it lets go of those that others
// have by now. cluster.json stays, too, until the new peer was admitted, so that a start in
// between goes on here: by the same key, then.
func Renew(dir string) (Identity, error) {
	var old []string
	for _, name := range []string{"raft", "state"} {
		if is, err := exists(filepath.Join(dir, name)); err != nil {
			return Identity{}, fmt.Errorf("look into the peer's folder: %w", err)
		} else if is {
			old = append(old, name)
		}
	}
	if len(old) == 0 {
		return LoadIdentity(dir)
	}
	identity, err := NewIdentity()
	if err != nil {
		return Identity{}, err
	}
	former, err := aside(dir, old)
	if err != nil {
		return Identity{}, fmt.Errorf("put aside what the former peer has left: %w", err)
	}
	if err := identity.Save(dir); err != nil { // before its log goes: with the old key and no log it could vote twice
		return Identity{}, err
	}
	for _, name := range old {
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(former, name)); err != nil {
			return Identity{}, fmt.Errorf("put aside what the former peer has left: %w", err)
		}
	}
	return identity, errors.Join(atomicfile.SyncDir(vfs.Default, former), atomicfile.SyncDir(vfs.Default, dir))
}

// aside makes the folder for what is put aside, with the files that say whose it is. One
// that was begun before is taken again.
func aside(dir string, names []string) (string, error) {
	former := filepath.Join(dir, formerDir)
	for n := 2; ; n++ {
		taken := false
		for _, name := range names {
			is, err := exists(filepath.Join(former, name))
			if err != nil {
				return "", err
			}
			taken = taken || is
		}
		if !taken {
			break
		}
		former = filepath.Join(dir, fmt.Sprintf("%s-%d", formerDir, n))
	}
	if err := os.MkdirAll(former, 0o700); err != nil {
		return "", err
	}
	for _, name := range []string{formatFile, identityFile, clusterFile, ConfigFile} {
		if is, err := exists(filepath.Join(former, name)); is || err != nil {
			if err != nil {
				return "", err
			}
			continue
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err == nil {
			err = atomicfile.ReplacePrivate(filepath.Join(former, name), data)
		}
		if err != nil {
			return "", err
		}
	}
	return former, nil
}

func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
