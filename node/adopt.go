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
)

// Existing is what Inspect finds in a repository of Kubo's.
type Existing struct {
	ID   peer.ID
	Pins int // that users have made
	// Listen and Announce are the addresses of its swarm, where they are not those
	// that Kubo gives everybody.
	Listen, Announce []string
	Private          bool // its swarm has a key
	Network          ExistingNetwork
}

// Inspect opens a repository that a node is to use in place, looks at it, and closes
// it. Kubo can open it as before. The error says what keeps it from being used:
// not_found, conflict (a running program has it), unsupported, invalid.
func Inspect(ctx context.Context, dir string) (_ Existing, err error) {
	if err := registerDatastores(); err != nil {
		return Existing{}, fmt.Errorf("register datastores: %w", err)
	}
	if !fsrepo.IsInitialized(dir) {
		return Existing{}, api.Errorf(api.CodeNotFound, "%s holds no IPFS repository: there is no config or no datastore in it", dir)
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
	repo, _, err := openRepo(ctx, Config{Dir: dir}.withDefaults(), make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	if err != nil {
		return Existing{}, err
	}
	out := Existing{Private: InPrivateSwarm(dir)}
	if out.ID, err = identityOf(dir); err == nil {
		err = refuseReferences(ctx, repo)
	}
	if err != nil {
		return Existing{}, errors.Join(err, repo.Close())
	}
	out.Listen, out.Announce = ownAddresses(file)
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
			if pin.Pin.Name != ownName {
				out.Pins++
			}
		}
	}
	return out, ctx.Err()
}

// InPrivateSwarm says whether a repository is of a node whose swarm has a key.
func InPrivateSwarm(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, swarmKeyFile))
	return err == nil && info.Size() > 0
}

// refuseReferences tells of blocks that 'ipfs add --nocopy' has left in files
// elsewhere. The cluster's node would miss them, and pins with them.
func refuseReferences(ctx context.Context, repo *overlaidRepo) error {
	found, err := repo.Datastore().Query(ctx, query.Query{Prefix: filestore.FilestorePrefix.String(), KeysOnly: true, Limit: 1})
	if err != nil {
		return fmt.Errorf("look for references to files: %w", err)
	}
	defer found.Close()
	r, more := found.NextSync()
	switch {
	case !more:
		return nil
	case r.Error != nil:
		return fmt.Errorf("look for references to files: %w", r.Error)
	}
	return api.Errorf(api.CodeUnsupported, "content of this repository lies in files outside of it ('ipfs add --nocopy', 'ipfs urlstore'), where others may change it. "+
		"Keep Kubo running and bring its pins over with 'cluster-ctl import-pins --from URL', or copy the content into the repository first: 'ipfs filestore ls' names the files")
}

// ownAddresses are those of the swarm that the owner of a repository has set.
func ownAddresses(k *kubo.Config) (listen, announce []string) {
	usual, err := kubo.InitWithIdentity(k.Identity)
	if err != nil || !slices.Equal(k.Addresses.Swarm, usual.Addresses.Swarm) {
		listen = k.Addresses.Swarm
	}
	return listen, k.Addresses.Announce
}

// checkVersion tells what to do with a repository that another version of Kubo made.
func checkVersion(dir string) error {
	has, err := migrations.RepoVersion(dir)
	switch {
	case err != nil:
		return fmt.Errorf("read the version of %s: %w; restore its file version from a copy, or write %d into it if this version of the program has used the repository", dir, err, fsrepo.RepoVersion)
	case has < fsrepo.RepoVersion:
		return api.Errorf(api.CodeUnsupported, "the IPFS repository %s has version %d, and %d is needed. Migrate it with Kubo %s: 'ipfs --repo-dir %s repo migrate --to=%d'. If its file version is damaged, restore that from a copy",
			dir, has, fsrepo.RepoVersion, version.CurrentVersionNumber, dir, fsrepo.RepoVersion)
	case has > fsrepo.RepoVersion:
		return api.Errorf(api.CodeUnsupported, "the IPFS repository %s has version %d, of a later Kubo than the %s of this program, which knows %d. Use a later cluster-service, or go back with 'ipfs --repo-dir %s repo migrate --to=%d --allow-downgrade'",
			dir, has, version.CurrentVersionNumber, fsrepo.RepoVersion, dir, fsrepo.RepoVersion)
	}
	return nil
}

// checkDatastore refuses kinds of datastores that are not built in.
func checkDatastore(dir string, spec map[string]any) error {
	kind, _ := spec["type"].(string)
	switch kind {
	case "", "mount", "measure", "log", "mem", "flatfs", "levelds", "pebbleds":
	default:
		return api.Errorf(api.CodeUnsupported, "the IPFS repository %s keeps its content in %q, which this program cannot open. Keep Kubo running and bring its pins over with 'cluster-ctl import-pins --from URL'", dir, kind)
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
