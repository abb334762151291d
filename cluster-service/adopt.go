package main

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/daemon"
)

const ipfsRepoFlag = "ipfs-repo"

// adopt inspects the repository named by --ipfs-repo and returns the settings for using it, or nil
// if the flag is not set.
func (p program) adopt(c *cli.Context) (map[string]any, error) {
	path, dir := c.String(ipfsRepoFlag), c.String("dir")
	if path == "" {
		return nil, nil
	}
	if err := requireNoSettings(dir, "ipfs.repo"); err != nil {
		return nil, err
	}
	adopted, err := daemon.Adopt(c.Context, path, p.lookup)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", ipfsRepoFlag, err)
	}
	fmt.Fprintf(p.out, "IPFS node %s keeps its repository %s\n", adopted.ID, adopted.Settings["ipfs.repo"])
	if err := p.printSettings(adopted.Settings); err != nil {
		return nil, err
	}
	if _, private := adopted.Settings["ipfs.public"]; !private && !c.Bool("private") {
		fmt.Fprintln(p.out, "note: like the Kubo node, the peer is public: it announces its pins and serves any IPFS node")
	}
	for _, note := range adopted.Notes {
		fmt.Fprintln(p.out, "note:", note)
	}
	if adopted.Pins > 0 {
		fmt.Fprintf(p.out, "Its pins (%d) are kept. When the peer is running, import them with 'cluster-ctl import-pins --from-node'.\n", adopted.Pins)
	}
	return adopted.Settings, nil
}
