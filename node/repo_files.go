package node

import (
	"encoding/base32"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/keystore"
	kubo "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/ipfs/kubo/repo/fsrepo"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// Kubo syncs none of the repository's plain files, so a power cut can leave them empty. The node
// writes them itself, or syncs them before it reports success.

const (
	versionFile = "version"
	keystoreDir = "keystore"
)

func (c Config) hasFile(name string) bool {
	_, err := os.Stat(filepath.Join(c.Dir, name))
	return !errors.Is(err, os.ErrNotExist)
}

func isEmptyFile(dir, name string) bool {
	info, err := os.Stat(filepath.Join(dir, name))
	return err == nil && info.Mode().IsRegular() && info.Size() == 0
}

// checkEmptyConfig fails unless an empty config may be replaced, because a power cut followed the
// creation of the repository. The version file, which is written with the first config, is then lost too.
// In any other repository the identity may be in use, as an IPNS name or in other nodes' settings.
func (c Config) checkEmptyConfig() error {
	if (isEmptyFile(c.Dir, versionFile) || !c.hasFile(versionFile)) && !c.hasFile("datastore") {
		return nil
	}
	return fmt.Errorf("the config of the IPFS repository %s is empty, and it held the node's identity; %s", c.Dir, restoreRepoHint)
}

// writeRepoFiles writes the files of a new repository, and those that a power cut has left empty. The
// config comes last, because it marks the repository as complete.
func (c Config) writeRepoFiles() error {
	if isEmptyFile(c.Dir, kubo.DefaultConfigFile) {
		if err := c.checkEmptyConfig(); err != nil {
			return err
		}
		// After a crash below, the new version file would make checkEmptyConfig fail.
		if err := os.Remove(filepath.Join(c.Dir, kubo.DefaultConfigFile)); err != nil {
			return err
		}
	}
	isNew := !c.hasFile(kubo.DefaultConfigFile)
	switch {
	case c.hasFile("pebbleds") && c.hasFile("blocks"):
		c.BlockStore = BlocksFlatfs
	case c.hasFile("pebbleds"):
		c.BlockStore = BlocksPebble
	case !isNew:
		return nil // Kubo has created it, with a version and a layout that cannot be inferred
	}
	for _, file := range []struct {
		name    string
		content func() ([]byte, error)
	}{
		{specFile, c.newSpecFile},
		{versionFile, func() ([]byte, error) { return fmt.Appendln(nil, fsrepo.RepoVersion), nil }},
		{kubo.DefaultConfigFile, c.newConfigFile},
	} {
		if !isEmptyFile(c.Dir, file.name) && (!isNew || c.hasFile(file.name)) {
			continue
		}
		content, err := file.content()
		if err != nil {
			return err
		}
		if err := atomicfile.ReplacePrivate(filepath.Join(c.Dir, file.name), content); err != nil {
			return err
		}
	}
	return nil
}

func (c Config) newSpecFile() ([]byte, error) {
	store, err := fsrepo.AnyDatastoreConfig(datastoreSpec(c.BlockStore))
	if err != nil {
		return nil, err
	}
	return store.DiskSpec().Bytes(), nil
}

func (c Config) newConfigFile() ([]byte, error) {
	identity, err := kubo.CreateIdentity(io.Discard, []options.KeyGenerateOption{options.Key.Type(options.Ed25519Key)})
	if err != nil {
		return nil, fmt.Errorf("create identity: %w", err)
	}
	k, err := c.newKuboConfig(identity)
	if err != nil {
		return nil, err
	}
	return kubo.Marshal(k)
}

// syncRepoFiles syncs what Kubo writes when it opens a repository or changes its config.
func syncRepoFiles(dir string) error {
	for _, name := range []string{kubo.DefaultConfigFile, "blocks/SHARDING"} {
		if err := atomicfile.SyncFile(vfs.Default, filepath.Join(dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// removeEmptyKeys removes the key files that a power cut has left empty. One of them would keep Kubo
// from renewing the names of other keys.
func removeEmptyKeys(dir string, logger *slog.Logger) error {
	dir = filepath.Join(dir, keystoreDir)
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), keyFilePrefix) && isEmptyFile(dir, entry.Name()) {
			name, _ := keyFileEncoding.DecodeString(strings.TrimPrefix(entry.Name(), keyFilePrefix)) // only for the log
			logger.Warn("removing an empty IPNS key file; import or create the key again", "key", string(name))
			err = errors.Join(err, os.Remove(filepath.Join(dir, entry.Name())))
		}
	}
	return err
}

// The file of a key is named keyFilePrefix plus the key's name in keyFileEncoding.
const keyFilePrefix = "key_"

var keyFileEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

func syncKey(dir, name string) error {
	return atomicfile.SyncFile(vfs.Default, filepath.Join(dir, keystoreDir, keyFilePrefix+keyFileEncoding.EncodeToString([]byte(name))))
}

// syncedKeystore makes each change durable, so that a renamed key is on disk before its old file is removed.
type syncedKeystore struct {
	keystore.Keystore
	dir string // of the repository
}

func (s syncedKeystore) Put(name string, key crypto.PrivKey) error {
	if err := s.Keystore.Put(name, key); err != nil {
		return err
	}
	return syncKey(s.dir, name)
}

func (s syncedKeystore) Delete(name string) error {
	if err := s.Keystore.Delete(name); err != nil {
		return err
	}
	return atomicfile.SyncDir(vfs.Default, filepath.Join(s.dir, keystoreDir))
}
