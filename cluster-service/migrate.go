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
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/adopt"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

const migrateFlag = "from-ipfs-cluster"

// migrate collects the new peer's settings from an IPFS Cluster peer and from a Kubo repository or
// external node. Once all of them have been read, it saves the old peer's key in the data directory.
func (p program) migrate(c *cli.Context) (config.TakenOver, error) {
	if err := p.checkPrivate(c); err != nil {
		return config.TakenOver{}, err
	}
	inspect := p.adopt
	if c.String(nodeFlag) != "" {
		inspect = p.probeNode
	}
	adopted, err := inspect(c)
	if err != nil {
		return config.TakenOver{}, err
	}
	migrated, err := p.migratePeer(c)
	if len(adopted) > 0 && migrated.Settings == nil {
		migrated.Settings = map[string]any{}
	}
	maps.Copy(migrated.Settings, adopted)
	if err == nil && c.String(migrateFlag) != "" && len(adopted) == 0 {
		p.coexistWithKubo(c, &migrated)
	}
	return migrated, err
}

// coexistWithKubo configures an embedded node that runs next to the old peer's Kubo and fetches from it.
func (p program) coexistWithKubo(c *cli.Context, migrated *config.TakenOver) {
	if _, set := p.lookup(config.Variable("ipfs.swarm")); !set {
		migrated.Settings["ipfs.swarm"] = []string{"/ip4/0.0.0.0/tcp/4101", "/ip4/0.0.0.0/udp/4101/quic-v1"}
		migrated.Notes = append(migrated.Notes, "ipfs.swarm: the peer's IPFS node listens on port 4101, because the old Kubo uses 4001; "+
			"open that port between the peers")
	}
	if _, set := p.lookup(config.Variable("ipfs.public")); !set && !c.Bool("private") {
		migrated.Notes = append(migrated.Notes, "ipfs.public: the peer's IPFS node joins the public network and announces its pins; "+
			"if the old nodes were private, set ipfs.public to false before the first start")
	}
}

// oldIdentity returns the key of the IPFS Cluster peer in the directory from. CLUSTER_PRIVATEKEY
// overrides its identity.json, and CLUSTER_ID, if set, must match the key.
func (p program) oldIdentity(from string) (identity datadir.Identity, err error) {
	if text, _ := p.lookup("CLUSTER_PRIVATEKEY"); text == "" {
		identity, err = datadir.LoadIdentity(from)
	} else if identity, err = parseIdentity(text); err != nil {
		err = fmt.Errorf("CLUSTER_PRIVATEKEY is not a private key in the format of identity.json: %w", err)
	}
	if id, _ := p.lookup("CLUSTER_ID"); id != "" && id != identity.ID.String() && (err == nil || errors.Is(err, os.ErrNotExist)) {
		return identity, fmt.Errorf("CLUSTER_ID is %s, and neither CLUSTER_PRIVATEKEY nor identity.json has its key; "+
			"set the key, or unset CLUSTER_ID", id)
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

// migratePeer reads the directory named by --from-ipfs-cluster, if any, and saves its key as the new
// peer's.
func (p program) migratePeer(c *cli.Context) (config.TakenOver, error) {
	from, dir := c.String(migrateFlag), c.String("dir")
	if from == "" {
		return config.TakenOver{}, nil
	}
	if _, err := os.Stat(filepath.Join(dir, datadir.ConfigFile)); !errors.Is(err, os.ErrNotExist) {
		return config.TakenOver{}, errors.Join(fmt.Errorf("%s already has settings; if they were migrated earlier, "+
			"continue without --from-ipfs-cluster, otherwise choose a new data directory with --dir", dir), err)
	}
	migrated, err := config.FromIPFSCluster(from, p.lookup)
	if err != nil {
		return migrated, err
	}
	if p.all != nil {
		migrated.Notes = append(migrated.Notes, config.IPFSClusterVariables(p.all())...)
	}
	identity, err := p.oldIdentity(from)
	switch {
	case errors.Is(err, os.ErrNotExist):
		migrated.Notes = append(migrated.Notes, "identity.json: not found, so the peer gets a new key")
		return migrated, nil
	case err != nil:
		return migrated, err
	case identity.Key.Type() != crypto.Ed25519:
		migrated.Notes = append(migrated.Notes, "identity.json: the key is not an Ed25519 key, so the peer gets a new key")
		return migrated, nil
	}
	if _, err := datadir.LoadIdentity(dir); !errors.Is(err, os.ErrNotExist) {
		return migrated, errors.Join(fmt.Errorf("%s already has a peer; choose a new data directory with --dir", dir), err)
	}
	if err := datadir.EnsureDir(dir); err != nil {
		return migrated, err
	}
	return migrated, identity.Save(dir)
}

// printMigration prints what was migrated and what was not.
func (p program) printMigration(c *cli.Context, migrated config.TakenOver) error {
	from := c.String(migrateFlag)
	if from == "" {
		return nil
	}
	fmt.Fprintf(p.out, "migrated from %s:\n", from)
	if err := p.printSettings(migrated.Settings); err != nil {
		return err
	}
	for _, note := range migrated.Notes {
		fmt.Fprintln(p.out, "note:", note)
	}
	fmt.Fprint(p.out, "To migrate the pins, run 'ipfs-cluster-service state export' on the old peer and "+
		"'cluster-service state import' on this one; see docs/guides/migrate.md.\n\n")
	return nil
}

// printSettings lists settings for service.json, without passwords.
func (p program) printSettings(settings map[string]any) error {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		value, err := json.Marshal(settings[key])
		if err != nil {
			return err
		}
		if key == "http.users" {
			value = []byte("(hidden)")
		}
		fmt.Fprintf(p.out, "  %s = %s\n", key, value)
	}
	return nil
}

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
	adopted, err := adopt.Inspect(c.Context, path, p.lookup)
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
		fmt.Fprintf(p.out, "Its pins (%d) are kept. When the peer is running, import them with 'cluster-ctl import-pins --from-node'.\n",
			adopted.Pins)
	}
	return adopted.Settings, nil
}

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
		fmt.Fprintf(p.out, "The node's credentials are not saved: set %s for the daemon too, or set ipfs.node_auth.\n",
			config.Variable("ipfs.node_auth"))
		fmt.Fprintln(p.out, "Like the node, the peer's APIs require credentials: set http.users, unless the cluster has users.")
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
