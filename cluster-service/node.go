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

func nodeElsewhere() cli.Flag {
	return &cli.StringFlag{Name: nodeFlag, Usage: "use the IPFS node at `URL` instead of one of the peer's own: a Kubo, such as http://127.0.0.1:5001 or unix:///run/ipfs/api.sock, or the IPFS API proxy of another cluster. Its credentials, if it wants any, come from " + config.Variable("ipfs.node_auth") + " or the file that " + config.Variable("ipfs.node_auth") + "_FILE names"}
}

// reachNode looks at the IPFS node that the new peer is to use, and returns the settings
// for it.
func (p program) reachNode(c *cli.Context) (map[string]any, error) {
	at, dir := c.String(nodeFlag), c.String("dir")
	if c.String(ipfsRepoFlag) != "" {
		return nil, fmt.Errorf("--%s and --%s exclude one another: a peer has one IPFS node", nodeFlag, ipfsRepoFlag)
	}
	if err := unsettled(dir, "ipfs.node"); err != nil {
		return nil, err
	}
	var owner peer.ID // that of a peer whose making was interrupted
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
	fmt.Fprintf(p.out, "IPFS node %s at %s (Kubo %s) keeps the blocks of this peer. Its own pins stay as they are.\n", id, at, version)
	fmt.Fprintln(p.out, "The peer counts as full once the node holds its Datastore.StorageMax, which is 10GB by default: check it with 'ipfs config Datastore.StorageMax'.")
	if settings.IPFSNodeAuth != "" {
		fmt.Fprintf(p.out, "Its credentials are not written down: give the daemon %s, too, or set ipfs.node_auth.\n", config.Variable("ipfs.node_auth"))
	}
	return map[string]any{"ipfs.node": at}, nil
}

// unsettled is an error if a folder has settings: nothing is added to them.
func unsettled(dir, key string) error {
	file := filepath.Join(dir, datadir.ConfigFile)
	if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) {
		return errors.Join(fmt.Errorf("%s is there already: name what is to be used in it, as %s, or choose another folder with --dir", file, key), err)
	}
	return nil
}
