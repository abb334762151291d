package datadir

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdfast-ipfs/holdfast/config"
)

// restrictedFile marks a data directory from before ipfs.gateway_auth, when the gateway had
// the same access checks as the APIs. It is a separate file because service.json may be
// read-only and earlier versions refuse unknown fields in cluster.json.
const restrictedFile = "gateway-restricted"

const restrictedText = "This data directory is from a version without the setting ipfs.gateway_auth.\n" +
	"While that is not set, the gateway has the same access checks as the APIs.\n"

// LoadSettings loads the settings of the peer in dir, with the defaults of that directory.
func LoadSettings(dir string, environment func(string) (string, bool), flags map[string]string) (config.Effective, error) {
	settings, err := config.Load(filepath.Join(dir, ConfigFile), environment, flags)
	if err != nil { // the caller may still describe the peer
		return settings, cmp.Or(err, applyKuboDefaults(dir, &settings))
	}
	marker := filepath.Join(dir, restrictedFile)
	marked, err := exists(marker)
	if err != nil {
		return settings, fmt.Errorf("read the data directory: %w", err)
	}
	if nodeRequiresCredentials(dir, settings.Config) {
		settings.RequireUsers()
	}
	gateway := config.GatewayPublic
	if marked || predatesGatewayAuth(dir) {
		gateway = config.GatewayRestricted
	}
	settings.SetGatewayDefault(gateway, marker)
	inherited, err := LoadInherited(dir)
	if err == nil {
		settings.Inherit(inherited, filepath.Join(dir, inheritedFile))
	}
	return settings, cmp.Or(err, applyKuboDefaults(dir, &settings))
}

// nodeRequiresCredentials reports whether the peer has an external node with credentials, or has adopted the
// repository of a Kubo with API.Authorizations.
func nodeRequiresCredentials(dir string, c config.Config) bool {
	if c.IPFSRepo == "" {
		return c.IPFSNodeAuth != ""
	}
	var kubo struct {
		API struct{ Authorizations map[string]json.RawMessage }
	}
	text, err := os.ReadFile(filepath.Join(c.Repository(dir), "config")) // the node reports a file that it cannot use
	return err == nil && json.Unmarshal(text, &kubo) == nil && len(kubo.API.Authorizations) > 0
}

// predatesGatewayAuth reports whether no version with ipfs.gateway_auth has created or run the
// peer in dir. Those versions write a checksum into cluster.json and nodes.json at each start.
func predatesGatewayAuth(dir string) bool {
	var stored clusterJSON
	if ReadJSON(filepath.Join(dir, clusterFile), &stored) != nil || stored.Sum != "" {
		return false // a peer whose cluster.json is unreadable does not start
	}
	return !hasRun(dir)
}

func hasRun(dir string) bool {
	found, _ := exists(filepath.Join(dir, NodesFile)) // on an error, assume that it has not run, which keeps the gateway restricted
	return found
}

// markRestricted writes restrictedFile if predatesGatewayAuth is true. It must run before this
// version rewrites the files that predatesGatewayAuth inspects.
func markRestricted(dir string) error {
	marker := filepath.Join(dir, restrictedFile)
	if marked, err := exists(marker); marked || err != nil || !predatesGatewayAuth(dir) {
		return err
	}
	return writeFile(marker, []byte(restrictedText))
}

// UpgradeWarnings lists what an upgrade changes about access to the data of the peer in dir.
// It is empty except at the first start on a directory from before ipfs.gateway_auth.
func UpgradeWarnings(dir string, c config.Config) []string {
	if marked, _ := exists(filepath.Join(dir, restrictedFile)); !marked && !predatesGatewayAuth(dir) || hasRun(dir) {
		return nil
	}
	var out []string
	add := func(applies bool, text string) {
		if applies {
			out = append(out, "changed by the upgrade: "+text+" (docs/operations/upgrade.md)")
		}
	}
	add(len(c.IPFSGatewayListen) > 0, "the gateway serves the content of all peers, not only that of this one")
	add(len(c.ProxyListen) > 0, "the IPFS API proxy accepts requests from the IPFS Companion browser extension")
	add(c.IPFSKeepFiles, "the files in MFS are pinned and copied to other peers; set ipfs.keep_files to false to keep them on this one")
	add(!c.IPFSPublic, "a private peer refuses IPFS nodes outside the cluster unless ipfs.admit lists them")
	add(c.IPFSStorageMax == 0, "GC removes unpinned blocks automatically when the disk is 90 % full")
	return out
}
