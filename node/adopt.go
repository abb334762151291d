package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/ipfs/boxo/filestore"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-datastore/query"
	version "github.com/ipfs/kubo"
	kubo "github.com/ipfs/kubo/config"
	serialize "github.com/ipfs/kubo/config/serialize"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/repo/fsrepo"
	"github.com/ipfs/kubo/repo/fsrepo/migrations"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// Existing describes a Kubo repository, as found by Inspect.
type Existing struct {
	ID   peer.ID
	Pins int // number of pins that the cluster did not make
	// Listen and Announce are the repository's swarm addresses, if they differ from Kubo's defaults.
	Listen, Announce []string
	Private          bool // the repository has a swarm key
	Network          ExistingNetwork
}

// Inspect checks that a node can use the Kubo repository in dir in place, and describes it. The
// repository remains usable by Kubo. The error code is not_found, conflict (another program has it
// open), unsupported or invalid.
func Inspect(ctx context.Context, dir string) (_ Existing, err error) {
	if err := registerDatastores(); err != nil {
		return Existing{}, fmt.Errorf("register datastores: %w", err)
	}
	if !fsrepo.IsInitialized(dir) {
		return Existing{}, api.Errorf(api.CodeNotFound, "%s is not an IPFS repository: it has no config or no datastore", dir)
	}
	lock, err := lockRepo(dir)
	if err != nil {
		return Existing{}, err
	}
	defer func() { err = errors.Join(err, lock.Unlock()) }()
	file, err := serialize.Load(filepath.Join(dir, kubo.DefaultConfigFile))
	if err != nil {
		return Existing{}, fmt.Errorf("read config of %s: %w", dir, err)
	}
	repo, _, err := openRepo(ctx, Config{Dir: dir}.withDefaults(), nil, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	if err != nil {
		return Existing{}, err
	}
	out := Existing{Private: InPrivateSwarm(dir)}
	if out.ID, err = readPeerID(dir); err == nil {
		err = rejectFilestore(ctx, repo)
	}
	if err != nil {
		return Existing{}, errors.Join(err, repo.Close())
	}
	out.Listen, out.Announce = customAddresses(file)
	out.Network = existingNetwork(file, out.Private)
	offline, err := newKubo(ctx, &core.BuildCfg{Repo: repo})
	if err != nil {
		return Existing{}, fmt.Errorf("open IPFS repository %s: %w", dir, errors.Join(err, repo.Close()))
	}
	defer func() { err = errors.Join(err, offline.Close()) }()
	for _, pins := range []<-chan pinner.StreamedPin{offline.Pinning.RecursiveKeys(ctx, true), offline.Pinning.DirectKeys(ctx, true)} {
		for pin := range pins {
			if pin.Err != nil {
				return Existing{}, fmt.Errorf("count the pins of %s: %w", dir, pin.Err)
			}
			if pin.Pin.Name != clusterPinName {
				out.Pins++
			}
		}
	}
	return out, ctx.Err()
}

// InPrivateSwarm reports whether the repository in dir has a swarm key.
func InPrivateSwarm(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, swarmKeyFile))
	return err == nil && info.Size() > 0
}

// rejectFilestore returns an error if the repository refers to files outside it ('ipfs add
// --nocopy'). The embedded node cannot read those blocks, so their pins would be incomplete.
func rejectFilestore(ctx context.Context, repo *overlaidRepo) error {
	for _, err := range blockrepo.Scan(ctx, repo.store, query.Query{Prefix: filestore.FilestorePrefix.String(), KeysOnly: true, Limit: 1}) {
		if err != nil {
			return fmt.Errorf("list filestore references: %w", err)
		}
		return api.Errorf(api.CodeUnsupported, "this repository refers to files outside it ('ipfs add --nocopy', 'ipfs urlstore'), "+
			"which can change at any time. Keep Kubo running and import its pins with 'cluster-ctl import-pins --from URL', "+
			"or copy the content into the repository first: 'ipfs filestore ls' lists the files")
	}
	return nil
}

// customAddresses returns the swarm addresses in k that are not Kubo's defaults.
func customAddresses(k *kubo.Config) (listen, announce []string) {
	defaults, err := kubo.InitWithIdentity(k.Identity)
	if err != nil || !slices.Equal(k.Addresses.Swarm, defaults.Addresses.Swarm) {
		listen = k.Addresses.Swarm
	}
	return listen, k.Addresses.Announce
}

// checkVersion returns an error that names the fix if the repository's version is not the supported one.
func checkVersion(dir string) error {
	has, err := migrations.RepoVersion(dir)
	switch {
	case err != nil:
		return fmt.Errorf("read the version of %s: %w; restore its 'version' file from a backup, "+
			"or write %d to that file if this release has already used the repository", dir, err, fsrepo.RepoVersion)
	case has < fsrepo.RepoVersion:
		return api.Errorf(api.CodeUnsupported, "the IPFS repository %s has version %d, but %d is required. "+
			"Migrate it with Kubo %s: 'ipfs --repo-dir %s repo migrate --to=%d'. If its 'version' file is corrupt, restore it from a backup",
			dir, has, fsrepo.RepoVersion, version.CurrentVersionNumber, dir, fsrepo.RepoVersion)
	case has > fsrepo.RepoVersion:
		return api.Errorf(api.CodeUnsupported, "the IPFS repository %s has version %d, but the embedded Kubo %s supports only %d. "+
			"Upgrade cluster-service, or downgrade the repository with 'ipfs --repo-dir %s repo migrate --to=%d --allow-downgrade'",
			dir, has, version.CurrentVersionNumber, fsrepo.RepoVersion, dir, fsrepo.RepoVersion)
	}
	return nil
}

// checkDatastore rejects datastore types that are not compiled in.
func checkDatastore(dir string, spec map[string]any) error {
	kind, _ := spec["type"].(string)
	switch kind {
	case "", "mount", "measure", "log", "mem", "flatfs", "levelds", "pebbleds":
	default:
		return api.Errorf(api.CodeUnsupported, "the IPFS repository %s uses the unsupported datastore %q. "+
			"Keep Kubo running and import its pins with 'cluster-ctl import-pins --from URL'", dir, kind)
	}
	inner := []any{spec["child"]}
	if mounts, ok := spec["mounts"].([]any); ok {
		inner = append(inner, mounts...)
	}
	for _, part := range inner {
		if part, ok := part.(map[string]any); ok {
			if err := checkDatastore(dir, part); err != nil {
				return err
			}
		}
	}
	return nil
}
