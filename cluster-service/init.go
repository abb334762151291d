package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

func initCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "init",
		Usage: "make a new peer that begins a cluster of its own",
		Description: "Writes service.json (settings that differ from the defaults), identity.json (the peer's key)\n" +
			"and cluster.json (the cluster's secret), readable by you only. An existing peer is never changed.",
		Flags: []cli.Flag{
			dirFlag(),
			&cli.StringFlag{Name: "peername", Usage: "`NAME` of the peer, for people; default: the host's name"},
			&cli.BoolFlag{Name: "private", Usage: "keep the IPFS node out of the public network: it talks to the cluster's own nodes only"},
			fromIPFSCluster(), ipfsRepo(), nodeElsewhere(),
		},
		Action: func(c *cli.Context) error {
			if err := noArguments(c); err != nil {
				return err
			}
			taken, err := p.takeOver(c)
			if err != nil {
				return err
			}
			founded, err := datadir.Found(c.String("dir"))
			if err != nil {
				return err
			}
			if err := writeSettings(c, taken.Settings); err != nil {
				return err
			}
			if err := p.tellTaken(c, taken); err != nil {
				return err
			}
			if settings, err := p.settings(c); err == nil { // else the daemon says why
				p.tellCramped(c, settings.Config)
			}
			fmt.Fprintf(p.out, "peer %s\nin   %s\n\nStart it with: cluster-service daemon%s\n", founded.Identity.ID, founded.Dir, dirHint(c))
			return nil
		},
	}
}

// tellCramped warns of disks that are too small for the new peer, which would start and take nothing.
func (p program) tellCramped(c *cli.Context, settings config.Config) {
	for _, text := range daemon.Cramped(settings, c.String("dir")) {
		fmt.Fprintln(p.err, "warning:", text)
	}
}

// writeSettings writes service.json from what was taken over and the flags,
// unless there is one.
func writeSettings(c *cli.Context, taken map[string]any) error {
	dir := c.String("dir")
	if _, err := os.Stat(filepath.Join(dir, datadir.ConfigFile)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	settings := map[string]any{}
	maps.Copy(settings, taken)
	if name := c.String("peername"); name != "" {
		settings["peername"] = name
	}
	if c.Bool("private") {
		settings["ipfs.public"] = false // it listens all the same: the nodes of other machines' peers dial it
	}
	return datadir.WriteSettings(dir, settings)
}

// dirHint repeats --dir in a command that is suggested.
func dirHint(c *cli.Context) string {
	if !c.IsSet("dir") {
		return ""
	}
	return " --dir " + c.String("dir")
}
