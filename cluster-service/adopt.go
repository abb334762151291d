package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/daemon"
)

const ipfsRepoFlag = "ipfs-repo"

func ipfsRepo() cli.Flag {
	return &cli.StringFlag{Name: ipfsRepoFlag, Usage: "use the IPFS repository of a Kubo in `FOLDER` (such as ~/.ipfs) in place, with its key, blocks, files, pins, network settings and denylists; Kubo must not run on it"}
}

// adopt looks at the repository that the new peer is to use, and returns the settings
// for it; none: it has a new one.
func (p program) adopt(c *cli.Context) (map[string]any, error) {
	path, dir := c.String(ipfsRepoFlag), c.String("dir")
	if path == "" {
		return nil, nil
	}
	if err := unsettled(dir, "ipfs.repo"); err != nil {
		return nil, err
	}
	adopted, err := daemon.Adopt(c.Context, path, p.lookup)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", ipfsRepoFlag, err)
	}
	fmt.Fprintf(p.out, "IPFS node %s keeps its repository %s\n", adopted.ID, adopted.Settings["ipfs.repo"])
	for _, key := range slices.Sorted(maps.Keys(adopted.Settings)) {
		value, err := json.Marshal(adopted.Settings[key])
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(p.out, "  %s = %s\n", key, value)
	}
	if _, private := adopted.Settings["ipfs.public"]; !private && !c.Bool("private") {
		fmt.Fprintln(p.out, "note: the peer is public, as Kubo was: it announces its pins and serves any IPFS node")
	}
	for _, note := range adopted.Notes {
		fmt.Fprintln(p.out, "note:", note)
	}
	if adopted.Pins > 0 {
		fmt.Fprintf(p.out, "Its pins (%d) stay. 'cluster-ctl import-pins --from-node' brings them into the cluster when the peer runs.\n", adopted.Pins)
	}
	return adopted.Settings, nil
}
