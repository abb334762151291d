package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

const nodeFlag = "node"

// probeNode checks the external node named by --node and returns the settings for using it.
func (p program) probeNode(c *cli.Context) (map[string]any, error) {
	at, dir := c.String(nodeFlag), c.String("dir")
	if c.String(ipfsRepoFlag) != "" {
		return nil, fmt.Errorf("--%s cannot be combined with --%s: a peer has one IPFS node", nodeFlag, ipfsRepoFlag)
	}
	if err := requireNoSettings(dir, "ipfs.node"); err != nil {
		return nil, err
	}
	var owner peer.ID // set if an earlier init or join was interrupted
	if identity, err := datadir.LoadIdentity(dir); err == nil {
		owner = identity.ID
	}
	settings, err := config.Load("", p.lookup, map[string]string{"ipfs.node": at})
	if err != nil {
		return nil, err
	}
	id, version, err := daemon.ProbeNode(c.Context, settings.Config, owner)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", nodeFlag, err)
	}
	fmt.Fprintf(p.out, "IPFS node %s at %s (Kubo %s) will store this peer's blocks. Its existing pins are not changed.\n", id, at, version)
	fmt.Fprintln(p.out, "The peer counts as full once the node reaches its Datastore.StorageMax, which is 10GB by default: "+
		"check it with 'ipfs config Datastore.StorageMax'.")
	if settings.IPFSNodeAuth != "" {
		fmt.Fprintf(p.out, "The node's credentials are not saved: set %s for the daemon too, or set ipfs.node_auth.\n", config.Variable("ipfs.node_auth"))
	}
	return map[string]any{"ipfs.node": at}, nil
}

// requireNoSettings returns an error if dir has a service.json, which is never modified.
func requireNoSettings(dir, key string) error {
	file := filepath.Join(dir, datadir.ConfigFile)
	if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) {
		return errors.Join(fmt.Errorf("%s already exists: set %s in it, or choose another data directory with --dir", file, key), err)
	}
	return nil
}
