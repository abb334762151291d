package main

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

const takeOverFlag = "from-ipfs-cluster"

func fromIPFSCluster() cli.Flag {
	return &cli.StringFlag{Name: takeOverFlag, Usage: "take over key, name, addresses, users and other settings of the peer of IPFS Cluster in `FOLDER` (such as ~/.ipfs-cluster), which is only read"}
}

// takeOver is what the new peer takes over: from a peer of IPFS Cluster, and the
// repository of a Kubo, or a running node. Nothing is written unless all can be read.
func (p program) takeOver(c *cli.Context) (config.TakenOver, error) {
	look := p.adopt
	if c.String(nodeFlag) != "" {
		look = p.reachNode
	}
	adopted, err := look(c)
	if err != nil {
		return config.TakenOver{}, err
	}
	taken, err := p.takeOverPeer(c)
	if len(adopted) > 0 && taken.Settings == nil {
		taken.Settings = map[string]any{}
	}
	maps.Copy(taken.Settings, adopted)
	if err == nil && c.String(takeOverFlag) != "" && len(adopted) == 0 {
		p.besideKubo(c, &taken)
	}
	return taken, err
}

// besideKubo sets up a new IPFS node that runs beside the old peer's Kubo, to fetch from it.
func (p program) besideKubo(c *cli.Context, taken *config.TakenOver) {
	if _, set := p.lookup(config.Variable("ipfs.swarm")); !set {
		taken.Settings["ipfs.swarm"] = []string{"/ip4/0.0.0.0/tcp/4101", "/ip4/0.0.0.0/udp/4101/quic-v1"}
		taken.Notes = append(taken.Notes, "ipfs.swarm: the peer's IPFS node listens on port 4101, because the old Kubo keeps 4001; open that port between the peers")
	}
	if _, set := p.lookup(config.Variable("ipfs.public")); !set && !c.Bool("private") {
		taken.Notes = append(taken.Notes, "ipfs.public: the peer's IPFS node joins the public network and announces its pins; if the old nodes were private, set ipfs.public to false before the first start")
	}
}

// oldIdentity returns the old peer's key: that of its variables, which override identity.json.
func (p program) oldIdentity(from string) (identity datadir.Identity, err error) {
	if text, _ := p.lookup("CLUSTER_PRIVATEKEY"); text == "" {
		identity, err = datadir.LoadIdentity(from)
	} else if identity, err = parseIdentity(text); err != nil {
		err = fmt.Errorf("CLUSTER_PRIVATEKEY is not a private key as identity.json has it: %w", err)
	}
	if id, _ := p.lookup("CLUSTER_ID"); id != "" && id != identity.ID.String() && (err == nil || errors.Is(err, os.ErrNotExist)) {
		return identity, fmt.Errorf("CLUSTER_ID is %s, and neither CLUSTER_PRIVATEKEY nor identity.json has its key; set the key, or unset CLUSTER_ID", id)
	}
	return identity, err
}

func parseIdentity(privateKey string) (datadir.Identity, error) {
	raw, err := base64.StdEncoding.DecodeString(strings.TrimSpace(privateKey))
	if err != nil {
		return datadir.Identity{}, err
	}
	key, err := crypto.UnmarshalPrivateKey(raw)
	if err != nil {
		return datadir.Identity{}, err
	}
	id, err := peer.IDFromPrivateKey(key)
	return datadir.Identity{ID: id, Key: key}, err
}

// takeOverPeer reads the folder of a peer of IPFS Cluster, if there is one to take
// over, and gives the new peer its key.
func (p program) takeOverPeer(c *cli.Context) (config.TakenOver, error) {
	from, dir := c.String(takeOverFlag), c.String("dir")
	if from == "" {
		return config.TakenOver{}, nil
	}
	if _, err := os.Stat(filepath.Join(dir, datadir.ConfigFile)); !errors.Is(err, os.ErrNotExist) {
		return config.TakenOver{}, errors.Join(fmt.Errorf("%s has settings already. If they were taken over before, go on without --from-ipfs-cluster; else take over into a new folder (--dir)", dir), err)
	}
	taken, err := config.FromIPFSCluster(from, p.lookup)
	if err != nil {
		return taken, err
	}
	if p.all != nil {
		taken.Notes = append(taken.Notes, config.IPFSClusterVariables(p.all())...)
	}
	identity, err := p.oldIdentity(from)
	switch {
	case errors.Is(err, os.ErrNotExist):
		taken.Notes = append(taken.Notes, "identity.json: there is none, so the peer has a new key")
		return taken, nil
	case err != nil:
		return taken, err
	case identity.Key.Type() != crypto.Ed25519:
		taken.Notes = append(taken.Notes, "identity.json: the key is of an old kind, so the peer has a new one")
		return taken, nil
	}
	if _, err := datadir.LoadIdentity(dir); !errors.Is(err, os.ErrNotExist) {
		return taken, errors.Join(fmt.Errorf("%s has a peer already; take over into a new folder (--dir)", dir), err)
	}
	if err := datadir.EnsureDir(dir); err != nil {
		return taken, err
	}
	return taken, identity.Save(dir)
}

// tellTaken says what was taken over and what was not.
func (p program) tellTaken(c *cli.Context, taken config.TakenOver) error {
	from := c.String(takeOverFlag)
	if from == "" {
		return nil
	}
	fmt.Fprintf(p.out, "taken over from %s:\n", from)
	for _, key := range slices.Sorted(maps.Keys(taken.Settings)) {
		value, err := json.Marshal(taken.Settings[key])
		if err != nil {
			return err
		}
		if key == "http.users" {
			value = []byte("(hidden)")
		}
		fmt.Fprintf(p.out, "  %s = %s\n", key, value)
	}
	for _, note := range taken.Notes {
		fmt.Fprintln(p.out, "note:", note)
	}
	fmt.Fprint(p.out, "The pins come with 'ipfs-cluster-service state export' there and 'cluster-service state import' here; docs/guides/migrate.md has the whole way.\n\n")
	return nil
}
