package datadir

import (
	"errors"
	"os"
	"path/filepath"
)

// ClusterUsers is the data directory in which a peer records that it uses the cluster's users. That fact is
// outside the pinset, so that the APIs stay closed if the pinset is lost or rebuilt.
type ClusterUsers string

func (dir ClusterUsers) path() string { return filepath.Join(string(dir), "cluster-users") }

// InUse reports what Save has stored. In doubt it returns true.
func (dir ClusterUsers) InUse() bool {
	_, err := os.Stat(dir.path())
	return !errors.Is(err, os.ErrNotExist)
}

// Save stores whether the peer uses the cluster's users.
func (dir ClusterUsers) Save(inUse bool) error {
	switch {
	case inUse == dir.InUse():
		return nil
	case inUse:
		return writeFile(dir.path(), []byte("While this file exists, the APIs require credentials even if the pinset has no users.\n"))
	}
	return os.Remove(dir.path())
}
