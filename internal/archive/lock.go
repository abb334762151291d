package archive

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// A lock is a series of empty files, so that none is overwritten. Its holder adds one every lockRefresh, and stops
// working after lockValid without success. Others ignore a file after lockStale, by the target's clock.
const (
	lockRefresh = 30 * time.Second
	lockValid   = 3 * time.Minute
	lockStale   = 5 * time.Minute
	// lockFiles is how many files a holder keeps. They span lockValid, because a listing is not atomic.
	lockFiles = int(lockValid/lockRefresh) + 1
)

// access is what an operation does to an archive.
type access int

const (
	reading  access = iota // works without a lock, so that a restore needs no right to write and never waits
	checking               // the same, but fails during a removal, whose effects would look like damage
	adding
	removing // excludes all others
)

// ErrLocked means that another operation is using the archive.
var ErrLocked = errors.New("the backup is in use")

var (
	// The digits identify the holder, and the last eight count its files.
	lockPattern   = regexp.MustCompile(`^` + locksDir + `(shared|exclusive)-([0-9a-f]{24})[0-9a-f]{8}-([\w.-]*)$`)
	notInLockName = regexp.MustCompile(`[^\w.-]`)
)

func sameHolder(x, y string) bool {
	first, second := lockPattern.FindStringSubmatch(x), lockPattern.FindStringSubmatch(y)
	return first != nil && second != nil && first[2] == second[2]
}

func isExclusive(name string) bool { return strings.HasPrefix(name, locksDir+"exclusive") }

type lock struct {
	target       target.Target
	mode         access
	holder, host string
	warn         func(string)
	// acquired is by the target's clock. It is zero if the lock was not listed.
	acquired time.Time

	mu      sync.Mutex
	count   uint32    // of the attempts to write
	files   []string  // oldest first
	written time.Time // when the last successful write began, without a monotonic reading: that clock stops in a suspended machine
	full    bool      // the target has refused a write for lack of space since the lock was acquired
}

func newLock(in target.Target, mode access) *lock {
	id := randomID()
	host, _ := os.Hostname() // only for messages
	return &lock{target: in, mode: mode, holder: hex.EncodeToString(id[:12]), host: notInLockName.ReplaceAllString(host, "_"), warn: func(string) {}}
}

func (l *lock) name(count uint32) string {
	kind := "shared"
	if l.mode == removing {
		kind = "exclusive"
	}
	return fmt.Sprintf("%s%s-%s%08x-%s", locksDir, kind, l.holder, count, l.host)
}

// acquire writes the lock and then looks for others, so that of two contenders at least one sees the other.
// A removal goes ahead in a target that is too full for a lock; see ensure. ended names a lock whose holder is
// known to have ended.
func (l *lock) acquire(ctx context.Context, ended string) error {
	if err := l.write(ctx); err != nil && (l.mode == adding || l.mode == removing && !target.IsFull(err)) {
		if target.IsFull(err) { // the prune that follows no longer knows which holder has ended
			_, _, _ = l.survey(ctx, ended)
		}
		return err
	}
	rivals, now, err := l.survey(ctx, ended)
	if l.mode == reading {
		return nil
	} else if err != nil {
		return err
	}
	l.acquired = now
	doubtful := false
	for _, rival := range rivals {
		age := cmp.Or(now, time.Now()).Sub(rival.Modified)
		if age.Abs() < lockStale {
			return l.errHeldBy(rival.Name, lockStale-age)
		}
		doubtful = doubtful || age < 0 || now.IsZero()
	}
	if doubtful {
		if err := l.watch(ctx, rivals, ended); err != nil {
			return err
		}
	}
	for _, rival := range rivals {
		_ = l.target.Delete(ctx, rival.Name) // it stays stale
	}
	return nil
}

// survey returns the files of the locks that conflict with this one, newest first, and the time of its own newest.
// It deletes those of the holder that has ended.
func (l *lock) survey(ctx context.Context, ended string) (rivals []target.Object, own time.Time, err error) {
	for object, err := range l.target.List(ctx, locksDir) {
		switch {
		case err != nil:
			return nil, own, err
		case sameHolder(object.Name, ended):
			_ = l.target.Delete(ctx, object.Name) // it becomes stale anyway
		case sameHolder(object.Name, l.name(0)):
			if object.Modified.After(own) {
				own = object.Modified
			}
		case lockPattern.MatchString(object.Name) && (l.mode == removing || isExclusive(object.Name)):
			rivals = append(rivals, object)
		}
	}
	slices.SortFunc(rivals, func(x, y target.Object) int { return y.Modified.Compare(x.Modified) })
	return rivals, own, nil
}

// watch fails if a lock is renewed within lockStale. It replaces the comparison of times if a lock is dated in
// the future, or if the target's time is unknown.
func (l *lock) watch(ctx context.Context, rivals []target.Object, ended string) error {
	l.warn(fmt.Sprintf("the age of %s in %s is unknown, so this command waits up to %s to see whether it is in use; "+
		"delete that file if you know that it is not", rivals[0].Name, l.target, lockStale))
	seen := map[string]time.Time{}
	for _, rival := range rivals {
		seen[rival.Name] = rival.Modified
	}
	for range lockStale / lockRefresh {
		if !backoff.Sleep(ctx, lockRefresh) {
			return ctx.Err()
		}
		_ = l.write(ctx) // check reports a lasting failure
		rivals, _, err := l.survey(ctx, ended)
		if err != nil || len(rivals) == 0 {
			return err
		}
		for _, rival := range rivals {
			if !rival.Modified.Equal(seen[rival.Name]) {
				return l.errHeldBy(rival.Name, lockStale)
			}
		}
	}
	return nil
}

func (l *lock) errHeldBy(name string, left time.Duration) error {
	activity := "writing or reading"
	if isExclusive(name) {
		activity = "pruning or repairing"
	}
	return fmt.Errorf("%w: host %q is %s %s; try again when it has finished, or in %s if it was killed",
		ErrLocked, lockPattern.FindStringSubmatch(name)[3], activity, l.target, left.Round(time.Second))
}

// write adds a file to the lock, and deletes the oldest if there are too many.
func (l *lock) write(ctx context.Context) error {
	began := time.Now().Round(0)
	l.mu.Lock()
	name := l.name(l.count)
	l.count++
	l.mu.Unlock()
	err := put(ctx, l.target, name, nil)
	if surplus := l.record(name, began, err); surplus != "" {
		_ = l.target.Delete(ctx, surplus) // it becomes stale anyway
	}
	return err
}

func (l *lock) record(name string, began time.Time, outcome error) (surplus string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if target.IsFull(outcome) {
		l.full = true
		return ""
	}
	if outcome == nil && (l.written.IsZero() || time.Since(l.written) < lockValid) { // a lock that has lapsed stays invalid
		l.written = began
	}
	if l.files = append(l.files, name); len(l.files) > lockFiles { // a write that failed may have had its effect
		surplus, l.files = l.files[0], l.files[1:]
	}
	return surplus
}

// ensure is check for a removal. After the target was too full for the lock, it acquires it again instead: the
// last deletion may have made room, also for the lock of a backup.
func (l *lock) ensure(ctx context.Context) error {
	l.mu.Lock()
	full := l.full
	if full {
		l.full, l.written = false, time.Time{}
	}
	l.mu.Unlock()
	if full {
		return l.acquire(ctx, "")
	}
	return l.check()
}

// keep refreshes the lock until ctx is cancelled.
func (l *lock) keep(ctx context.Context) {
	for ticks := time.Tick(lockRefresh); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
			_ = l.write(ctx) // check reports a lasting failure
		}
	}
}

// check fails if others may have taken the lock for stale.
func (l *lock) check() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.written) >= lockValid {
		return fmt.Errorf("the lock in %s was not renewed for %s, because the target was too slow or this process was suspended; "+
			"run the command again", l.target, lockValid)
	}
	return nil
}

// release works after ctx is cancelled. Without the right to delete, the lock stays and becomes stale.
func (l *lock) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Backward(l.files) {
		_ = l.target.Delete(ctx, name)
	}
}
