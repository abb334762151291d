package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/gofrs/flock"
	"github.com/ipfs/boxo/keystore"
	lockfile "github.com/ipfs/go-fs-lock"
	kubo "github.com/ipfs/kubo/config"
	serialize "github.com/ipfs/kubo/config/serialize"
	"github.com/ipfs/kubo/plugin"
	"github.com/ipfs/kubo/plugin/plugins/flatfs"
	"github.com/ipfs/kubo/plugin/plugins/levelds"
	"github.com/ipfs/kubo/repo"
	"github.com/ipfs/kubo/repo/fsrepo"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// registerDatastores registers the supported datastores with Kubo, whose registry is global and
// accepts each name once. Existing repositories need LevelDB for their metadata. Plugins are never
// loaded from disk.
var registerDatastores = sync.OnceValue(func() error {
	var all []plugin.Plugin
	all = append(append(all, flatfs.Plugins...), levelds.Plugins...)
	for _, p := range all {
		store, ok := p.(plugin.PluginDatastore)
		if !ok {
			return fmt.Errorf("plugin %s is not a datastore", p.Name())
		}
		parse := store.DatastoreConfigParser()
		if store.DatastoreTypeName() == "levelds" {
			parse = blockrepo.ParseLevelDB(parse)
		}
		if err := fsrepo.AddDatastoreConfigHandler(store.DatastoreTypeName(), announce.LimitKeystore(parse)); err != nil {
			return err
		}
	}
	return fsrepo.AddDatastoreConfigHandler("pebbleds", announce.LimitKeystore(blockrepo.ParsePebble))
})

// Init creates the repository with a new identity, unless it exists, and then writes or checks the swarm
// key.
func Init(c Config) error {
	if err := c.Validate(); err != nil {
		return api.Errorf(api.CodeInvalid, "invalid IPFS node config: %w", err)
	}
	c = c.withDefaults()
	if err := registerDatastores(); err != nil {
		return fmt.Errorf("register datastores: %w", err)
	}
	if !c.hasFile(".") {
		if err := atomicfile.MakeDir(vfs.Default, c.Dir); err != nil {
			return fmt.Errorf("create repository directory: %w", err)
		}
	}
	if err := c.writeRepoFiles(); err != nil {
		return fmt.Errorf("create repository %s: %w", c.Dir, err)
	}
	return c.writeSwarmKey()
}

const swarmKeyFile = "swarm.key"

// writeSwarmKey writes the key of a private swarm to the repository. It fails if a different key is
// there, because using the wrong one would isolate the node.
func (c Config) writeSwarmKey() error {
	path := filepath.Join(c.Dir, swarmKeyFile)
	present, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("read swarm key: %w", err)
	}
	switch {
	case !c.Private && len(present) > 0:
		return api.Errorf(api.CodeInvalid, "%s exists, so this IPFS node belongs to a private swarm and cannot join the public network: "+
			"set ipfs.public to false, or remove the file", path)
	case !c.Private:
		return nil
	case len(c.SwarmKey) == 0 && len(present) == 0:
		return api.Errorf(api.CodeInvalid, "the IPFS swarm is private, but %s is missing and no key is configured", path)
	case len(c.SwarmKey) == 0:
		return nil
	case len(present) > 0 && string(present) != string(c.SwarmKey):
		return api.Errorf(api.CodeInvalid, "%s differs from the configured swarm key; remove one of them", path)
	case len(present) > 0:
		return nil
	}
	if err := atomicfile.ReplacePrivate(path, c.SwarmKey); err != nil {
		return fmt.Errorf("write swarm key: %w", err)
	}
	return nil
}

// overlaidRepo is a Kubo repository whose config is overridden in memory (see Config.overlay) and
// whose datastore enforces the space limits.
type overlaidRepo struct {
	repo.Repo
	config *kubo.Config
	store  *blockrepo.Store
	keys   keystore.Keystore
}

func (r *overlaidRepo) Config() (*kubo.Config, error) { return r.config, nil }
func (r *overlaidRepo) Datastore() repo.Datastore     { return r.store }
func (r *overlaidRepo) Keystore() keystore.Keystore   { return r.keys }

func errInUse(dir string) error {
	return api.Errorf(api.CodeConflict, "the IPFS repository %s is in use by another program, such as 'ipfs daemon'; "+
		"stop it first ('ipfs --repo-dir %s shutdown')", dir, dir)
}

// lockRepo locks the repository against a second node. Kubo's own lock does not exclude nodes in
// the same process.
func lockRepo(dir string) (*flock.Flock, error) {
	lock := flock.New(filepath.Join(dir, "holdfast.lock"), flock.SetPermissions(0o600))
	ok, err := lock.TryLock()
	if err != nil {
		return nil, fmt.Errorf("lock IPFS repository %s: %w", dir, err)
	}
	if !ok {
		return nil, errInUse(dir)
	}
	return lock, nil
}

// openRepo opens the repository and applies c over its config. The caller must close it. recovery
// may be nil.
func openRepo(ctx context.Context, c Config, recovery *blockrepo.Recovery, damageFound chan struct{}, logger *slog.Logger) (*overlaidRepo, *blockrepo.Space, error) {
	if err := checkVersion(c.Dir); err != nil {
		return nil, nil, err
	}
	corrected, err := c.correctedConfig()
	if err != nil {
		return nil, nil, err
	}
	r, err := fsrepo.OpenWithUserConfig(c.Dir, corrected)
	var locked lockfile.LockedError
	if errors.As(err, &locked) {
		return nil, nil, errInUse(c.Dir)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("open IPFS repository %s: %w; %s", c.Dir, err, restoreRepoHint)
	}
	if err := errors.Join(removeEmptyKeys(c.Dir, logger), syncRepoFiles(c.Dir)); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("open IPFS repository %s: %w", c.Dir, err), r.Close())
	}
	return overlayRepo(ctx, r, c, recovery, damageFound, logger)
}

// overlayRepo is the part of openRepo that follows the opening of r. It closes r if it fails.
func overlayRepo(ctx context.Context, r repo.Repo, c Config, recovery *blockrepo.Recovery, damageFound chan struct{},
	logger *slog.Logger) (*overlaidRepo, *blockrepo.Space, error) {
	file, err := r.Config()
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("read config of %s: %w", c.Dir, err), r.Close())
	}
	k, err := file.Clone()
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("copy config of %s: %w", c.Dir, err), r.Close())
	}
	c.overlay(k)
	if recovery != nil {
		if err := recovery.RepairPins(ctx, r.Datastore(), salvagedRecords{r.Datastore()}); err != nil {
			return nil, nil, errors.Join(err, r.Close())
		}
	}
	sp := blockrepo.NewSpace(c.Dir, c.StorageMax, c.Reserve, c.Aside, r.GetStorageUsage)
	corrupt, err := blockrepo.OpenCorruptBlocks(ctx, r.Datastore(), damageFound, logger)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("open IPFS repository %s: %w", c.Dir, err), r.Close())
	}
	store := blockrepo.NewStore(r.Datastore(), sp, corrupt, isSinglePebble(k.Datastore.Spec))
	store.PackSmallBlocksIf(c.Cluster.PacksSmallBlocks)
	if createdByKubo(file.Datastore.Spec) && !c.Cluster.ConvertRepo {
		store.KeepReadableByKubo()
	}
	if recovery != nil {
		if err := recovery.ReportOlder(store.Disks()); err != nil {
			return nil, nil, errors.Join(err, r.Close())
		}
	}
	return &overlaidRepo{Repo: r, config: k, store: store, keys: syncedKeystore{r.Keystore(), r.Path()}}, sp, nil
}

// DataDirs returns the directories in which the repository in dir stores its blocks and its
// database. They may be on different disks from dir.
func DataDirs(dir string) (blocks, database string) {
	layout := blockrepo.LayoutOf(dir)
	return layout.Blocks, layout.Database
}

// isSinglePebble reports whether spec describes one Pebble database, possibly wrapped in "measure".
func isSinglePebble(spec map[string]any) bool {
	if child, ok := spec["child"].(map[string]any); ok && spec["type"] == "measure" {
		return isSinglePebble(child)
	}
	return spec["type"] == "pebbleds"
}

// createdByKubo tells the spec of a Pebble repository from that of datastoreSpec, so it also recognizes one that an
// earlier release adopted. Kubo's profiles have a prefix, and a spec that was written by hand has no format version.
func createdByKubo(spec map[string]any) bool {
	return spec["prefix"] != nil || spec["formatMajorVersion"] == nil
}

// restoreRepoHint is the advice for a repository that cannot be opened.
const restoreRepoHint = "if they are missing or corrupt, restore its files config, version and datastore_spec from a backup; " + replaceRepoHint

// replaceRepoHint is the advice for a repository that cannot be repaired.
const replaceRepoHint = "as a last resort, move the repository away and keep it, because it holds the node's IPNS keys: " +
	"the peer then creates a new one and fetches its pins again"

// readPeerID returns the peer ID of the repository in dir, or "" if it has none yet.
func readPeerID(dir string) (peer.ID, error) {
	if !fsrepo.IsInitialized(dir) {
		return "", nil
	}
	if isEmptyFile(dir, kubo.DefaultConfigFile) {
		return "", Config{Dir: dir}.checkEmptyConfig()
	}
	k, err := serialize.Load(filepath.Join(dir, kubo.DefaultConfigFile))
	if err != nil {
		return "", fmt.Errorf("read config of %s: %w; %s", dir, err, restoreRepoHint)
	}
	id, err := peer.Decode(k.Identity.PeerID)
	if err != nil {
		return "", fmt.Errorf("invalid peer ID in the config of %s: %w; %s", dir, err, restoreRepoHint)
	}
	return id, nil
}

// RepoSize returns the size of the repository in bytes.
func (n *Node) RepoSize(ctx context.Context) (uint64, error) {
	o, ctx, done, err := n.ops.begin(ctx, "read repository size")
	if err != nil {
		return 0, err
	}
	defer done()
	return o.core.Repo.GetStorageUsage(ctx)
}

// RepoStat returns the repository's size, limit and block count. Counting takes about a second per
// million blocks; RepoSize and Free do not count.
func (n *Node) RepoStat(ctx context.Context) (api.RepoStat, error) {
	o, ctx, done, err := n.ops.begin(ctx, "read repository statistics")
	if err != nil {
		return api.RepoStat{}, err
	}
	defer done()
	size, err := o.core.Repo.GetStorageUsage(ctx)
	if err != nil {
		return api.RepoStat{}, fmt.Errorf("read repository size: %w", withCause(ctx, err))
	}
	stat := api.RepoStat{RepoSize: size, StorageMax: n.config.StorageMax}
	if stat.StorageMax == 0 {
		free, err := o.space.Free(ctx)
		if err != nil {
			return api.RepoStat{}, err
		}
		stat.StorageMax = size + free
	}
	for _, err := range o.blocks(ctx) {
		if err != nil {
			return api.RepoStat{}, withCause(ctx, err)
		}
		stat.NumObjects++
	}
	return stat, nil
}

// Free returns how many bytes of blocks may still be written, given Config.Reserve and StorageMax.
// The value is at most a second old. Like RepoID, it fails if the repository's directory is gone or
// replaced.
func (n *Node) Free(ctx context.Context) (uint64, error) {
	o, ctx, done, err := n.ops.begin(ctx, "read free space")
	if err != nil {
		return 0, err
	}
	defer done()
	if err := o.dir.check(); err != nil {
		return 0, err
	}
	return o.space.Free(ctx)
}

// AllowPacks sets whether the repository in dir may start to store large blocks in pack files,
// which is the default. Without them writes are slower, but releases that predate pack files can
// read every block. A repository that has pack files keeps using them. The node may be running.
func AllowPacks(dir string, allow bool) error {
	if err := blockrepo.AllowPacks(vfs.Default, dir, allow); err != nil {
		return fmt.Errorf("set the block format of the IPFS repository %s: %w", dir, err)
	}
	return nil
}
