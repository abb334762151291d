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

// ErrLocked means that a running peer or a command holds the data directory.
var ErrLocked = errors.New("another process runs a peer")

// Lock takes exclusive use of a data directory and checks its format version.
func Lock(dir string) (unlock func() error, err error) {
	if unlock, err = lock(dir); err != nil {
		return nil, err
	}
	if _, err := readFormat(dir); err != nil {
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
		return nil, fmt.Errorf("lock the data directory: %w", err)
	}
	if !locked {
		return nil, fmt.Errorf("%w in %s (it holds %s); stop it, or choose another directory with --dir", ErrLocked, dir, path)
	}
	return file.Unlock, nil
}

const lockTimeout = 10 * time.Second

// Await is like Lock, but waits up to lockTimeout for another process to release the directory.
func Await(ctx context.Context, dir string, logger *slog.Logger) (unlock func() error, err error) {
	giveUp := time.After(lockTimeout)
	for logged := false; ; logged = true {
		if unlock, err = Lock(dir); !errors.Is(err, ErrLocked) {
			return unlock, err
		}
		if !logged {
			logger.Info("waiting for another process to release the data directory", "dir", dir, "at_most", lockTimeout)
		}
		select {
		case <-time.After(lockTimeout / 100):
		case <-giveUp:
			return nil, err
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}
