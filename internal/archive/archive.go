package archive

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// The names in a target.
const (
	markerName   = "holdfast-backup.json"
	packsDir     = "packs/"
	indexDir     = "index/"
	filesDir     = "files/"
	snapshotsDir = "snapshots/"
	locksDir     = "locks/"
	tempDir      = "tmp/"
)

// format is the version of the layout. A release refuses a higher one.
const format = 1

// marker is the content of the file that identifies an archive.
type marker struct {
	Format int    `json:"format"`
	ID     string `json:"id"`
}

// Options configure an Archive.
type Options struct {
	// Cache is a local directory for temporary files and a copy of the indexes. It can be deleted when unused.
	Cache string
	// Create makes Open start an archive in an empty target, unless the cache knows that the target has had one.
	Create bool
	// MayCreate, if not nil, is asked before the cache. Its error ends Open.
	MayCreate func() error
	// Restart says that the target was emptied on purpose, so that Create need not ask the cache.
	Restart bool
	Warn    func(string)     // may be nil
	Now     func() time.Time // may be nil
}

// Archive is a content backup in a target. It is safe for concurrent use.
type Archive struct {
	target  target.Target
	options Options
	id      string
	// markerProblem says why the marker file is unusable. Only a repair writes to such an archive.
	markerProblem string
	limits        packLimits
}

// Open reads the archive's marker file.
func Open(ctx context.Context, in target.Target, options Options) (*Archive, error) {
	if options.Warn == nil {
		options.Warn = func(string) {}
	}
	if options.Now == nil {
		options.Now = time.Now
	}
	a := &Archive{target: in, options: options, limits: packLimits{bytes: 48 << 20, blocks: 32 << 10}}
	text, err := a.readSmall(ctx, markerName)
	var found marker
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = a.openUnmarked(ctx)
	case errors.Is(err, errTooLarge), err == nil && (json.Unmarshal(text, &found) != nil || found.Format < 1):
		a.markerProblem, err = "is corrupt", nil
	case err != nil:
	case found.Format > format:
		err = fmt.Errorf("the backup in %s has format %d, and this release reads up to %d; use a newer release", in, found.Format, format)
	case !isHex(found.ID, idBytes):
		a.markerProblem = "is corrupt"
	default:
		a.id = found.ID
	}
	if err != nil {
		return nil, err
	}
	a.remember()
	return a, nil
}

// openUnmarked tells an archive that has lost its marker from an empty target and from one with other files.
func (a *Archive) openUnmarked(ctx context.Context) error {
	for object, err := range a.target.List(ctx, snapshotsDir) {
		if err != nil {
			return err
		}
		if _, ok := snapshotID(object.Name); ok {
			a.markerProblem = "is missing"
			return nil
		}
	}
	if !a.options.Create {
		return fmt.Errorf("%s has no backup; check the location, and that its disk is mounted", a.target)
	}
	for object, err := range a.target.List(ctx, "") {
		if err != nil {
			return err
		}
		// File systems and file managers make such entries in an empty directory.
		incidental := strings.HasPrefix(object.Name, "lost+found/") || strings.HasPrefix(object.Name, ".")
		if !incidental && !target.IsTemporary(object.Name) {
			return fmt.Errorf("%s has no backup but other files, such as %q; choose an empty directory or prefix", a.target, object.Name)
		}
	}
	if a.options.MayCreate != nil {
		if err := a.options.MayCreate(); err != nil {
			return err
		}
	}
	if err := a.checkUnknown(); err != nil && !a.options.Restart {
		return err
	}
	if err := a.writeMarker(ctx); err != nil {
		return err
	}
	a.options.Warn(fmt.Sprintf("%s was empty, so a new backup starts there", a.target))
	return nil
}

func (a *Archive) writeMarker(ctx context.Context) error {
	id := randomID()
	text, err := json.Marshal(marker{Format: format, ID: hex.EncodeToString(id[:])})
	if err != nil {
		return err
	}
	if err := put(ctx, a.target, markerName, append(text, '\n')); err != nil {
		return err
	}
	a.id, a.markerProblem = hex.EncodeToString(id[:]), ""
	return nil
}

// ID identifies the archive wherever it is mounted or copied. It is empty if the marker file is unusable.
func (a *Archive) ID() string { return a.id }

func (a *Archive) checkWritable() error {
	if a.markerProblem != "" {
		return fmt.Errorf("%s in %s %s; run 'cluster-ctl backup verify --repair'", markerName, a.target, a.markerProblem)
	}
	return nil
}

func put(ctx context.Context, to target.Target, name string, data []byte) error {
	return to.Put(ctx, name, bytes.NewReader(data), int64(len(data)))
}

var errTooLarge = errors.New("it is too large")

// readSmall reads a marker or a snapshot.
func (a *Archive) readSmall(ctx context.Context, name string) ([]byte, error) {
	return a.readAll(ctx, name, 1<<20)
}

func (a *Archive) readAll(ctx context.Context, name string, limit int64) ([]byte, error) {
	body, err := a.target.Get(ctx, name, 0, -1)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, limit+1))
	if err == nil && int64(len(data)) > limit {
		return nil, errTooLarge
	}
	return data, err
}

const idBytes = 16

func randomID() (id [idBytes]byte) {
	_, _ = rand.Read(id[:]) // it never fails
	return id
}

// isHex reports whether text is the lowercase hexadecimal form of size bytes.
func isHex(text string, size int) bool {
	return len(text) == 2*size && strings.Trim(text, "0123456789abcdef") == ""
}
