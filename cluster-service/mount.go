package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
)

func mountCommand(p program) *cli.Command {
	return &cli.Command{
		Name:      "mount",
		Usage:     "Mount the running peer's content as a file system (FUSE)",
		ArgsUsage: "[DIR]",
		Description: "Mounts three subdirectories of DIR, each of which must be empty or absent: 'ipfs' (content by CID), 'ipns' (content by " +
			"name) and 'mfs' (the writable file tree of 'ipfs files'). DIR defaults to the setting ipfs.mount, or to / as with " +
			"'ipfs mount'.\n\n" +
			"The mount lasts until 'cluster-service unmount' or until the peer stops; set ipfs.mount to mount at every start. " +
			"Only the peer's user has access, unless ipfs.mount_allow_other is set.\n\nExample:\n  cluster-service mount /mnt/cluster",
		Flags: []cli.Flag{dirFlag(), encFlag()},
		Action: func(c *cli.Context) error {
			enc, at := c.String("enc"), c.Args().First()
			switch {
			case c.Args().Len() > 1:
				return fmt.Errorf("%s takes one directory, got the extra argument %q", c.Command.Name, c.Args().Get(1))
			case at != "":
				var err error
				if at, err = filepath.Abs(at); err != nil {
					return err
				}
			}
			mounts, err := admin.Mount(c.Context, c.String("dir"), at)
			if err != nil {
				return err
			}
			if enc == "json" {
				return json.NewEncoder(p.out).Encode(mounts)
			}
			_, err = fmt.Fprintf(p.out, "IPFS mounted at: %s\nIPNS mounted at: %s\nMFS  mounted at: %s\n", mounts.IPFS, mounts.IPNS, mounts.MFS)
			return err
		},
	}
}

func unmountCommand() *cli.Command {
	return &cli.Command{
		Name:        "unmount",
		Usage:       "Unmount the running peer's file system",
		Description: "Programs that still use the mount get errors.",
		Flags:       []cli.Flag{dirFlag()},
		Action: func(c *cli.Context) error {
			return admin.Unmount(c.Context, c.String("dir"))
		},
	}
}
