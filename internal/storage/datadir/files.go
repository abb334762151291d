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
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// File names in the data directory.
const (
	ConfigFile     = "service.json"
	identityFile   = "identity.json"
	movingFile     = "identity.moving" // the operator's name for identityFile during a move
	clusterFile    = "cluster.json"
	NodesFile      = "nodes.json"
	ReplacingFile  = "replacing.json"
	ReserveFile    = "reserve" // holds no data; keeps disk space free for when the disk fills up
	AlertsFile     = "alerts.json"
	HorizonFile    = "tracker/gc-horizon" // GC's horizons are in the files whose paths begin with it
	formatFile     = "format"
	lockFile       = "lock"
	exitFile       = "ended.json"
	BackupCacheDir = "backup-cache"
	SocketFile     = "admin.sock"
)

// Versions of the directory layout. Later ones are rejected.
const (
	formatVersion   = 1
	formatInherited = 2 // the same, but the peer must not run without inheritedFile
	formatDisks     = 3 // the same, and packs may be on other disks than the IPFS repository
)

// unusable adds recovery instructions to an error about an essential file.
func unusable(path string, err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return err
	}
	return api.Errorf(api.CodeInternal, "%s cannot be used: %w; %s", path, err, restoreOrJoin(filepath.Dir(path)))
}

func restoreOrJoin(dir string) string {
	return fmt.Sprintf("restore the file from your copy of it; without one, remove this peer with 'cluster-ctl peers rm' "+
		"on another peer, move %s away and join again with 'cluster-service join TOKEN' (docs/operations/recovery.md)", dir)
}

// readFormat returns the format version. It rejects a directory of a later version, and writes the
// format file of a new one.
func readFormat(dir string) (int, error) {
	path := filepath.Join(dir, formatFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return formatVersion, writeFormat(dir, formatVersion)
	}
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", path, err)
	}
	version, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil || version < 1 {
		return 0, fmt.Errorf("%s is corrupt: %q is not a format version; "+
			"if no later version of cluster-service has run in %s, remove the file and it is recreated", path, data, dir)
	}
	if version > formatDisks {
		return 0, fmt.Errorf("the data directory %s has format %d, but this program supports formats up to %d: "+
			"start the newer version of cluster-service that wrote it", dir, version, formatDisks)
	}
	return version, nil
}

func writeFormat(dir string, version int) error {
	return writeFile(filepath.Join(dir, formatFile), []byte(strconv.Itoa(version)+"\n"))
}

// ReadJSON decodes a file, rejecting unknown fields and trailing data.
func ReadJSON(path string, into any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	data = bytes.TrimPrefix(data, []byte("\ufeff")) // byte order mark, added by some editors
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields() // an unknown field may be a known one whose name was corrupted
	if err := decoder.Decode(into); err != nil {
		return err
	}
	if len(bytes.TrimSpace(data[decoder.InputOffset():])) > 0 {
		return errors.New("unexpected data after JSON value")
	}
	return nil
}

// WriteJSON atomically replaces a file with value as indented JSON, readable only by its owner.
func WriteJSON(path string, value any) error {
	data, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}
	return writeFile(path, append(data, '\n'))
}

func writeFile(path string, data []byte) error {
	if err := atomicfile.ReplacePrivate(path, data); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// Exit records when and why a peer stopped with an error.
type Exit struct {
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`
}

// RecordExit stores why the peer stopped. A nil error removes the record.
func RecordExit(dir string, why error) error {
	path := filepath.Join(dir, exitFile)
	if why != nil {
		return WriteJSON(path, Exit{time.Now().UTC().Truncate(time.Second), why.Error()})
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove the last exit record: %w", err)
	}
	return nil
}

// LastExit returns when and why the peer last stopped with an error, or false if that is not recorded.
func LastExit(dir string) (Exit, bool) {
	var end Exit
	err := ReadJSON(filepath.Join(dir, exitFile), &end)
	return end, err == nil && end.Reason != ""
}
