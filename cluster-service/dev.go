package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/daemon/dev"
	"github.com/holdfast-ipfs/holdfast/internal/util/logging"
)

func devCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "dev",
		Usage: "Run a local test cluster of several peers in one process",
		Description: "Peers listen on loopback. The first uses the default ports (REST API 9094, IPFS proxy 9095, cluster swarm 9096, " +
			"Pinning Service API 9097, gateway 9099, IPFS swarm 4001), and each further peer adds 10. " +
			"A gateway whose port is in use takes a free one. Without --dir, all data is deleted on " +
			"exit. No other machine is contacted unless --public is set.\n\nExamples:\n  cluster-service dev --add docs\n  cluster-service dev --peers 5",
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "peers", Value: 3, Usage: fmt.Sprintf("`NUMBER` of peers, 1 to %d", dev.MaxPeers)},
			&cli.StringSliceFlag{Name: "add", KeepSpace: true, TakesFile: true,
				Usage: "store the file or directory at `PATH` with two copies, without hidden files, and print its gateway link; can be repeated"},
			&cli.StringFlag{Name: "dir", Usage: "keep the peers' data in `DIR` and reuse it on the next run"},
			&cli.BoolFlag{Name: "json", Usage: "when ready, print the addresses and what was added as one line of JSON"},
			&cli.IntFlag{Name: "shift", Usage: "add `N` to every port, to avoid ports that are in use"},
			&cli.BoolFlag{Name: "no-gateway", Usage: "run the peers without HTTP gateways"},
			&cli.BoolFlag{Name: "public", Usage: "connect the IPFS nodes to the public IPFS network"},
			&cli.StringFlag{Name: "log", Value: "error", Usage: "log `LEVEL`: debug, info, warn or error"},
		},
		Action: p.dev,
	}
}

func (p program) dev(c *cli.Context) (err error) {
	if _, err := p.checkVariables(); err != nil {
		return err
	}
	dir := c.String("dir")
	if dir == "" {
		if dir, err = os.MkdirTemp("", "holdfast-dev-"); err != nil {
			return fmt.Errorf("create temporary directory: %w", err)
		}
		defer os.RemoveAll(dir)
	}
	cluster, err := dev.New(dev.Options{Peers: c.Int("peers"), Dir: dir, Public: c.Bool("public"), Shift: c.Int("shift"), Add: c.StringSlice("add"),
		Version: apiVersion(), Logger: logging.New(logging.ParseLevel(c.String("log")), "text", p.err), Environment: p.lookup, Gateway: !c.Bool("no-gateway")})
	if err != nil {
		return err
	}
	if !c.Bool("json") {
		fmt.Fprintf(p.out, "Starting %d peers…\n", c.Int("peers"))
	}
	defer p.tuneGC(c.Int("peers"))()
	ctx, stop := context.WithCancel(c.Context)
	defer stop()
	var printErr error
	err = cluster.Run(ctx, func(peers []dev.Peer) {
		ready := devReady{Peers: peers, Added: cluster.Added()}
		if c.Bool("json") {
			printErr = json.NewEncoder(p.out).Encode(ready)
		} else {
			_, printErr = io.WriteString(p.out, ready.text())
		}
		if printErr != nil {
			stop()
		}
	})
	return errors.Join(printErr, err)
}

// devReady is what dev prints when its cluster is ready.
type devReady struct {
	Peers []dev.Peer  `json:"peers"`
	Added []dev.Added `json:"added,omitempty"`
}

// text has the peers' addresses, some commands to try and what was added.
func (r devReady) text() string {
	var out strings.Builder
	peers := r.Peers
	fmt.Fprintf(&out, "\nReady. %d peers, one cluster:\n", len(peers))
	for _, peer := range peers {
		fmt.Fprintf(&out, "\n  %s  %s\n    REST API        %s\n    IPFS proxy      %s\n    Pinning Service %s\n"+
			"    cluster swarm   %s\n    IPFS swarm      %s\n    data directory  %s\n",
			peer.Name, peer.ID, peer.REST, peer.Proxy, peer.Pinsvc, peer.Cluster, peer.Swarm, peer.Dir)
	}
	if url := peers[0].Dashboard; url != "" {
		fmt.Fprintf(&out, "\nDashboard: %s\n", url)
	}
	if url := peers[0].Gateway; url != "" {
		fmt.Fprintf(&out, "Gateway:   %s/ipfs/CID\n", url)
	}
	fmt.Fprint(&out, "\nTry, in another terminal:\n\n")
	// Also for the default address: a saved login would send the commands to another cluster.
	fmt.Fprintf(&out, "  export CLUSTER_CTL_HOST=%s\n", peers[0].REST)
	fmt.Fprintf(&out, `  %[2]s peers ls
  echo hello | %[2]s add --wait -
  %[2]s pin ls
  ipfs --api %[1]s pin ls
`, peers[0].Proxy, ctlCommand(os.Args[0]))
	for _, added := range r.Added {
		copies := "one copy"
		if added.Copies > 1 {
			copies = fmt.Sprint(added.Copies, " copies")
		}
		fmt.Fprintf(&out, "\nStored %q with %s:\n\n  %s\n", added.Path, copies, cmp.Or(added.Link, added.Cid.String()))
		if added.Warning != "" {
			fmt.Fprintf(&out, "\nWarning: %s\n", added.Warning)
		}
	}
	return out.String() + "\n^C stops the peers.\n"
}

// ctlCommand returns how to run cluster-ctl for a user who started this program as service.
func ctlCommand(service string) string {
	dir, _ := filepath.Split(service)
	if _, err := exec.LookPath(dir + "cluster-ctl"); err == nil && !strings.ContainsAny(dir, " '\"$") {
		return dir + "cluster-ctl"
	}
	if _, err := os.Stat("cluster-ctl/main.go"); err == nil {
		return "go run ./cluster-ctl"
	}
	return "cluster-ctl"
}
