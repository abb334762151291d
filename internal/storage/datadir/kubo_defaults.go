package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
)

// kuboDefaultsFile makes true the default of ipfs.kubo_defaults. It is a separate file for the same reasons as
// restrictedFile. Values in service.json would also override the cluster's, and outlast a change to private.
const kuboDefaultsFile = "kubo-defaults"

const kuboDefaultsText = "While this file exists, the default of the setting ipfs.kubo_defaults is true.\n"

// SaveKuboDefaults records the default of ipfs.kubo_defaults: true in a new cluster, and otherwise the value
// of the member that admitted the peer. Like SaveInherited, it must precede the saving of the ClusterInfo.
func SaveKuboDefaults(dir string, on bool) error {
	path := filepath.Join(dir, kuboDefaultsFile)
	if on {
		return writeFile(path, []byte(kuboDefaultsText))
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("record the cluster's defaults: %w", err)
	}
	return nil
}

// applyKuboDefaults gives a public peer Kubo's listeners and sources, for each of those settings that is not set.
func applyKuboDefaults(dir string, settings *config.Effective) error {
	unset := map[string]bool{}
	for _, line := range settings.Lines() {
		unset[line.Key] = line.Source == "default"
	}
	if unset["ipfs.kubo_defaults"] {
		var err error
		if settings.IPFSNetwork.KuboDefaults, err = exists(filepath.Join(dir, kuboDefaultsFile)); err != nil {
			return fmt.Errorf("read the data directory: %w", err)
		}
	}
	if !settings.IPFSNetwork.KuboDefaults || !settings.IPFSPublic || settings.IPFSNode != "" || netconf.OnLoopback(settings.IPFSSwarm) {
		return nil
	}
	if unset["ipfs.swarm"] {
		settings.IPFSSwarm = netconf.KuboSwarm()
	}
	if unset["ipfs.delegated_routers"] {
		settings.IPFSDelegatedRouters = []string{netconf.KuboRouter}
	}
	if unset["ipfs.http_retrieval"] {
		settings.IPFSHTTPRetrieval = true
	}
	return nil
}
