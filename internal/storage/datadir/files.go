package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// Names of what is in a peer's folder.
const (
	ConfigFile    = "service.json"
	identityFile  = "identity.json"
	clusterFile   = "cluster.json"
	NodesFile     = "nodes.json"
	ReplacingFile = "replacing.json"
	ReserveFile   = "reserve" // takes space and holds nothing
	AlertsFile    = "alerts.json"
	formatFile    = "format"
	lockFile      = "lock"
	endFile       = "ended.json"
	SocketFile    = "admin.sock"
)

// formatVersion is the version of the folder's layout. A program refuses a
// folder of a later version rather than guess.
const formatVersion = 1

// damaged says what to do about a file without which a peer is not itself.
func damaged(path string, err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return err
	}
	return api.Errorf(api.CodeInternal, "%s cannot be used: %w; %s", path, err, restoreOrJoin(filepath.Dir(path)))
}

func restoreOrJoin(dir string) string {
	return fmt.Sprintf("restore the file from a backup of the folder; without one, remove this peer with 'cluster-ctl peers rm' on another one, move %s away and join again with 'cluster-service join TOKEN' (docs/operations/backup.md)", dir)
}

// checkFormat refuses a folder that a later version wrote, and marks a new one.
func checkFormat(dir string) error {
	path := filepath.Join(dir, formatFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return writeFile(path, []byte(strconv.Itoa(formatVersion)+"\n"))
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	version, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil || version < 1 {
		return fmt.Errorf("%s: %q is not a format version; the file is damaged: remove it if no later version of cluster-service has run in %s, and it is written anew", path, data, dir)
	}
	if version > formatVersion {
		return fmt.Errorf("the folder %s has format %d and this program knows formats up to %d: start the newer version of cluster-service that wrote it", dir, version, formatVersion)
	}
	return nil
}

// ReadJSON reads a file of the folder, all of which must be known.
func ReadJSON(path string, into any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	data = bytes.TrimPrefix(data, []byte("\ufeff")) // as some editors write it
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields() // the name of a field may be what is damaged
	if err := decoder.Decode(into); err != nil {
		return err
	}
	if len(bytes.TrimSpace(data[decoder.InputOffset():])) > 0 {
		return errors.New("something follows its end")
	}
	return nil
}

// WriteJSON replaces a file of the folder so that a crash leaves the old or the new one.
func WriteJSON(path string, value any) error {
	data, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}
	return writeFile(path, append(data, '\n'))
}

// writeFile replaces a file so that a crash leaves the old or the new one.
func writeFile(path string, data []byte) error {
	if err := atomicfile.ReplacePrivate(path, data); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
