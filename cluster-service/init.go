package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/storage/diskmonitor"
)

func initCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "init",
		Usage: "Create the first peer of a new cluster",
		Description: "Writes service.json (settings that differ from the defaults), identity.json (the peer's key) and cluster.json " +
			"(the cluster secret) to the data directory, readable only by you. An existing peer is never changed.\n\n" +
			"Example:\n  cluster-service init --peername peer0 --private",
		Flags: newPeerFlags(dirFlag()),
		Action: func(c *cli.Context) error {
			migrated, err := p.migrate(c)
			if err != nil {
				return err
			}
			founded, err := datadir.Bootstrap(c.String("dir"))
			if err != nil {
				return err
			}
			if err := writeSettings(c, migrated.Settings); err != nil {
				return err
			}
			if err := p.printMigration(c, migrated); err != nil {
				return err
			}
			settings, err := p.settings(c)
			if err != nil { // the peer exists now, and only the daemon needs valid settings
				fmt.Fprintln(p.err, "warning: correct this before starting the peer:", err)
			} else {
				p.warnSmallDisks(c, settings.Config)
			}
			p.notePublic(settings.Config)
			fmt.Fprintf(p.out, "peer %s\nin   %s\n\nStart it with: cluster-service daemon%s\n", founded.Identity.ID, founded.Dir, dirHint(c))
			return nil
		},
	}
}

// newPeerFlags appends the flags that init and join share.
func newPeerFlags(flags ...cli.Flag) []cli.Flag {
	return append(flags,
		&cli.StringFlag{Name: "peername", Usage: "display `NAME` of the peer (default: the host name)"},
		&cli.BoolFlag{Name: "private", Usage: "stay off the public IPFS network: connect only to the cluster's own IPFS nodes"},
		&cli.StringFlag{Name: migrateFlag, Usage: "copy the key, name, addresses, users and other settings from the IPFS Cluster peer in `DIR` " +
			"(such as ~/.ipfs-cluster), which is not modified"},
		&cli.StringFlag{Name: ipfsRepoFlag,
			Usage: "adopt the Kubo repository in `DIR` (such as ~/.ipfs) in place, with its key, blocks, MFS, pins, " +
				"network settings and denylists; stop Kubo first"},
		&cli.StringFlag{Name: nodeFlag,
			Usage: "use the external IPFS node at `URL` instead of an embedded one: Kubo (such as http://127.0.0.1:5001 or " +
				"unix:///run/ipfs/api.sock) or another cluster's IPFS API proxy. Credentials are read from " +
				"$CLUSTER_IPFS_NODE_AUTH or the file $CLUSTER_IPFS_NODE_AUTH_FILE"},
	)
}

// warnSmallDisks warns about disks so small that the new peer would start but accept no pins.
func (p program) warnSmallDisks(c *cli.Context, settings config.Config) {
	for _, text := range diskmonitor.Preflight(settings, c.String("dir")) {
		fmt.Fprintln(p.err, "warning:", text)
	}
}

// notePublic says so if the new peer is public.
func (p program) notePublic(settings config.Config) {
	if settings.IPFSPublic && settings.IPFSNode == "" {
		fmt.Fprintln(p.err, "note:", netconf.PublicNotice(settings.IPFSSwarm, settings.Network().DelegatedRouters), "before the first start")
	}
}

// checkPrivate refuses --private if an existing service.json, which is never overwritten, would
// leave the peer public. A failed join leaves such a file behind.
func (p program) checkPrivate(c *cli.Context) error {
	path := filepath.Join(c.String("dir"), datadir.ConfigFile)
	if _, err := os.Stat(path); err != nil || !c.Bool("private") {
		return nil
	}
	settings, err := p.settings(c)
	if err == nil && settings.IPFSPublic {
		err = fmt.Errorf(`--private has no effect because %s already exists; set "ipfs": {"public": false} there`, path)
	}
	return err
}

// writeSettings creates service.json from the migrated settings and the flags, unless the file exists.
func writeSettings(c *cli.Context, migrated map[string]any) error {
	dir := c.String("dir")
	if _, err := os.Stat(filepath.Join(dir, datadir.ConfigFile)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return datadir.WriteSettings(dir, initialSettings(c, migrated))
}

// initialSettings returns the migrated settings together with those of the flags.
func initialSettings(c *cli.Context, migrated map[string]any) map[string]any {
	settings := map[string]any{}
	maps.Copy(settings, migrated)
	if name := c.String("peername"); name != "" {
		settings["peername"] = name
	}
	if c.Bool("private") {
		settings["ipfs.public"] = false // the swarm still listens, for the nodes of other peers
	}
	return settings
}

// dirHint returns the --dir flag to append to a suggested command, if it was set.
func dirHint(c *cli.Context) string {
	if !c.IsSet("dir") {
		return ""
	}
	return " --dir " + c.String("dir")
}
