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

// formerDir is the subdirectory in which Renew archives the old Raft log and pinset, enough for
// 'state export'. Later archives are named former-2, former-3 and so on.
const formerDir = "former"

// Former returns the directories in which Renew archived state of the given cluster.
func Former(dir, clusterID string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("look for the archived state of former peers: %w", err)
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

// Renew gives the peer in dir a new identity, so that it can join again. The old Raft log and
// pinset, with which it could vote twice, are archived: they may be the last copy of the pinset.
// The blocks and the tracker's store stay. So does cluster.json until the new peer is admitted, so
// that an interrupted start resumes here with the same key.
func Renew(dir string) (Identity, error) {
	var old []string
	for _, name := range []string{"raft", "state"} {
		if is, err := exists(filepath.Join(dir, name)); err != nil {
			return Identity{}, fmt.Errorf("read the data directory: %w", err)
		} else if is {
			old = append(old, name)
		}
	}
	if len(old) == 0 {
		return LoadIdentity(dir)
	}
	if err := removeHorizons(dir); err != nil {
		return Identity{}, fmt.Errorf("remove GC's saved horizon: %w", err)
	}
	identity, err := NewIdentity()
	if err != nil {
		return Identity{}, err
	}
	former, err := prepareArchive(dir, old)
	if err != nil {
		return Identity{}, fmt.Errorf("archive the former peer's state: %w", err)
	}
	if err := identity.Save(dir); err != nil { // save the new key first: the old key without its log could vote twice
		return Identity{}, err
	}
	for _, name := range old {
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(former, name)); err != nil {
			return Identity{}, fmt.Errorf("archive the former peer's state: %w", err)
		}
	}
	return identity, errors.Join(atomicfile.SyncDir(vfs.Default, former), atomicfile.SyncDir(vfs.Default, dir))
}

// removeHorizons removes the log indexes that GC has saved. After 'cluster-service recover' the cluster reuses them.
func removeHorizons(dir string) error {
	parent, prefix := filepath.Split(filepath.Join(dir, HorizonFile))
	entries, err := os.ReadDir(parent)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), prefix) {
			err = errors.Join(err, os.Remove(filepath.Join(parent, entry.Name())))
		}
	}
	return errors.Join(err, atomicfile.SyncDir(vfs.Default, parent))
}

// prepareArchive creates an archive directory, or reuses an unfinished one, and copies the
// identifying files into it.
func prepareArchive(dir string, names []string) (string, error) {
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
		if is, err := exists(filepath.Join(former, name)); err != nil {
			return "", err
		} else if is {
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
