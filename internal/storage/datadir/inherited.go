package datadir

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/holdfast-ipfs/holdfast/api"
)

// inheritedFile holds the cluster's restrictions at the time this peer joined, and whether the peer has
// been private since. It is a separate file for the same reasons as restrictedFile.
const inheritedFile = "inherited.json"

// SaveInherited records the restrictions that LoadSettings applies. It must precede the saving of
// the ClusterInfo, so that no crash leaves a member without them.
func SaveInherited(dir string, cluster api.Restrictions) error {
	return WriteJSON(filepath.Join(dir, inheritedFile), cluster)
}

// LoadInherited returns what SaveInherited recorded, or no restrictions.
func LoadInherited(dir string) (cluster api.Restrictions, err error) {
	path := filepath.Join(dir, inheritedFile)
	if err := ReadJSON(path, &cluster); err != nil && !errors.Is(err, os.ErrNotExist) {
		return cluster, api.Errorf(api.CodeInternal,
			"%s cannot be used: %w; set ipfs.public and ipfs.gateway_auth as on the other peers, then remove the file", path, err)
	}
	return cluster, nil
}

// rememberPrivate makes private the default of the peer in dir, so that the loss of its settings does not
// publish its content.
func rememberPrivate(dir string) error {
	restrictions, err := LoadInherited(dir)
	if err != nil || restrictions.Private {
		return err
	}
	restrictions.Private = true
	return SaveInherited(dir, restrictions)
}
