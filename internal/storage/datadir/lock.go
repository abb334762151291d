package datadir

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"
)

// ErrLocked is what Lock returns while a peer runs in the folder, or a command uses it.
var ErrLocked = errors.New("another process runs a peer")

// Lock makes sure that nobody else works in a peer's folder, and that it is of
// a version that this program knows.
func Lock(dir string) (unlock func() error, err error) {
	if unlock, err = lock(dir); err != nil {
		return nil, err
	}
	if err := checkFormat(dir); err != nil {
		return nil, errors.Join(err, unlock())
	}
	if err := markRestricted(dir); err != nil {
		return nil, errors.Join(err, unlock())
	}
	return unlock, nil
}

func lock(dir string) (unlock func() error, err error) {
	path := filepath.Join(dir, lockFile)
	file := flock.New(path)
	locked, err := file.TryLock()
	if err != nil {
		return nil, fmt.Errorf("lock the peer's folder: %w", err)
	}
	if !locked {
		return nil, fmt.Errorf("%w in %s (it holds %s); stop it, or choose another folder with --dir", ErrLocked, dir, path)
	}
	return file.Unlock, nil
}

// patience is how long a peer that starts waits for its folder.
const patience = 10 * time.Second

// Await is Lock for who is going to run the peer: a command on the
// stopped peer, or a process that is about to end, has the folder for a moment.
func Await(ctx context.Context, dir string, logger *slog.Logger) (unlock func() error, err error) {
	giveUp := time.After(patience)
	for told := false; ; told = true {
		if unlock, err = Lock(dir); !errors.Is(err, ErrLocked) {
			return unlock, err
		}
		if !told {
			logger.Info("waiting for the folder, which another process has", "dir", dir, "at_most", patience)
		}
		select {
		case <-time.After(patience / 100):
		case <-giveUp:
			return nil, err
		case <-ctx.Done():
			return nil, err
		}
	}
}
