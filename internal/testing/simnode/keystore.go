package simnode

import (
	"encoding/hex"
	"errors"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// OpenKeystore returns a keystore with one synced file for each key in dir, which it creates.
func OpenKeystore(fs vfs.FS, dir string) (keystore.Keystore, error) {
	return keyFiles{fs, dir}, atomicfile.MakeDir(fs, dir)
}

type keyFiles struct {
	fs  vfs.FS
	dir string
}

func (k keyFiles) path(name string) string {
	return k.fs.PathJoin(k.dir, hex.EncodeToString([]byte(name)))
}

func (k keyFiles) Has(name string) (bool, error) {
	_, err := k.fs.Stat(k.path(name))
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func (k keyFiles) Put(name string, key crypto.PrivKey) error {
	if has, _ := k.Has(name); has {
		return keystore.ErrKeyExists
	}
	data, err := crypto.MarshalPrivateKey(key)
	if err != nil {
		return err
	}
	return atomicfile.Replace(k.fs, k.path(name), data)
}

func (k keyFiles) Get(name string) (crypto.PrivKey, error) {
	data, err := atomicfile.Read(k.fs, k.path(name))
	if errors.Is(err, os.ErrNotExist) {
		return nil, keystore.ErrNoSuchKey
	}
	if err != nil {
		return nil, err
	}
	return crypto.UnmarshalPrivateKey(data)
}

func (k keyFiles) Delete(name string) error {
	if err := k.fs.Remove(k.path(name)); err != nil {
		return err
	}
	return atomicfile.SyncDir(k.fs, k.dir)
}

func (k keyFiles) List() (names []string, _ error) {
	files, err := k.fs.List(k.dir)
	for _, file := range files {
		if name, err := hex.DecodeString(file); err == nil { // not a temporary file
			names = append(names, string(name))
		}
	}
	return names, err
}
