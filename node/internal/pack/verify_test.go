package pack

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
)

var errInterrupted = errors.New("interrupted")

// verifyUpTo runs a pass that is interrupted after limit bytes.
func verifyUpTo(t *testing.T, s *Store, round packscrub.Round, limit uint64) (read uint64, corrupt []ds.Key, err error) {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	pace := func(ctx context.Context, bytes uint64) (bool, error) {
		if read+bytes > limit {
			cancel(errInterrupted)
		} else {
			read += bytes
		}
		return true, context.Cause(ctx)
	}
	err = s.VerifyPacks(ctx, packscrub.Pass{Round: round, Begin: func(_, _ uint64) {}, NewPace: func() packscrub.Pace { return pace }},
		func(key ds.Key) {
			if !slices.Contains(corrupt, key) {
				corrupt = append(corrupt, key)
			}
		})
	return read, corrupt, err
}

func verifyAll(t *testing.T, s *Store, round packscrub.Round) (read uint64, corrupt []ds.Key) {
	t.Helper()
	read, corrupt, err := verifyUpTo(t, s, round, 1<<40)
	if err != nil {
		t.Fatal(err)
	}
	return read, corrupt
}

func isVerified(t *testing.T, s *Store, round packscrub.Round, block int) bool {
	_, _, ok := (&Verified{Round: round}).Size(s, blockOf(t, block).Key)
	return ok
}

func putSealed(t *testing.T, s *Store, from, to int) {
	t.Helper()
	put(t, s, from, to)
	if err := s.sealAll(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestDamagedPackIsNotVerified(t *testing.T) {
	const cidBytes = 36
	for name, c := range map[string]struct {
		damage   func(pack, other []byte, at location) []byte // nil removes the file
		deleted  bool
		reported int
	}{
		"data":          {damage: func(p, _ []byte, at location) []byte { p[at.offset]++; return p }, reported: 1},
		"deleted block": {damage: func(p, _ []byte, at location) []byte { p[at.offset]++; return p }, deleted: true},
		"CID and data":  {damage: func(p, _ []byte, at location) []byte { clear(p[at.offset-8 : at.offset+8]); return p }, reported: 1},
		"hash function": {damage: func(p, _ []byte, at location) []byte { p[at.offset-cidBytes+2] = 0x7f; return p }},
		"digest length": {damage: func(p, _ []byte, at location) []byte { p[at.offset-cidBytes+3] = 0; return p }},
		"length":        {damage: func(p, _ []byte, at location) []byte { p[at.offset-cidBytes-1]++; return p }},
		"zeroed end":    {damage: func(p, _ []byte, at location) []byte { clear(p[at.end():]); return p }, reported: 2},
		"truncated":     {damage: func(p, _ []byte, at location) []byte { return p[:at.end()] }, reported: 2},
		"another pack":  {damage: func(_, other []byte, _ location) []byte { return other }, reported: 5},
		"removed":       {reported: 5},
	} {
		t.Run(name, func(t *testing.T) {
			fs := vfs.NewMem()
			s := open(t, fs)
			putSealed(t, s, 0, 5)
			putSealed(t, s, 5, 10)
			verifyAll(t, s, 1)
			at, _ := s.find(blockOf(t, 2).Key)
			second, _ := s.find(blockOf(t, 5).Key)
			var other []byte
			rewrite(t, fs, s.path(second.file), func(p []byte) []byte { other = bytes.Clone(p); return p })
			if c.damage != nil {
				rewrite(t, fs, s.path(at.file), func(p []byte) []byte { return c.damage(p, other, at) })
			} else if err := fs.Remove(s.path(at.file)); err != nil {
				t.Fatal(err)
			}
			if c.deleted {
				remove(t, s, 2)
			}
			if _, corrupt := verifyAll(t, s, 2); len(corrupt) != c.reported {
				t.Errorf("reported as corrupt: %v", corrupt)
			}
			shut(t, s)
			s = open(t, fs)
			defer shut(t, s)
			if read, _ := verifyAll(t, s, 2); read != 0 {
				t.Errorf("%d bytes were read again", read)
			}
			for i := range 10 {
				if got := isVerified(t, s, 2, i); got != (i >= 5) {
					t.Errorf("block %d is verified: %t", i, got)
				}
			}
		})
	}
}

// The blocks on a bad sector are reported once per round. Another error is retried.
func TestVerifyReadError(t *testing.T) {
	for fault, retried := range map[error]bool{syscall.EIO: false, syscall.ENOMEM: true} {
		var failing atomic.Bool
		s := open(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if failing.Load() && op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, suffix) {
				return fault
			}
			return nil
		})))
		putSealed(t, s, 0, 5)
		failing.Store(true)
		if _, corrupt, err := verifyUpTo(t, s, 1, 1<<40); (err != nil) != retried || (len(corrupt) == 5) == retried || isVerified(t, s, 1, 0) {
			t.Errorf("%v: verified, or the pass returned %v and %d blocks", fault, err, len(corrupt))
		}
		failing.Store(false)
		if verifyAll(t, s, 1); isVerified(t, s, 1, 0) != retried {
			t.Errorf("%v: read again: %t", fault, !retried)
		}
		shut(t, s)
	}
}

func TestOnlyPacksOfThePassAreVerified(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs)
	putSealed(t, s, 0, 5)
	put(t, s, 5, 7) // in an open pack
	verifyAll(t, s, 1)
	put(t, s, 7, 50)
	shut(t, s)
	s = open(t, fs)
	defer shut(t, s)
	for i := range 50 {
		if isVerified(t, s, 1, i) != (i < 5) || isVerified(t, s, 2, i) {
			t.Errorf("block %d has the wrong result", i)
		}
		remove(t, s, i)
	}
	if err := s.CollectGarbage(t.Context()); err != nil {
		t.Fatal(err)
	}
	verifyAll(t, s, 2)
	if left, err := s.keepVerifications(1); len(left) > 0 || err != nil {
		t.Errorf("results of removed packs: %v, %v", left, err)
	}
}

// dropKinds rewrites the entries of the first blocks as a release wrote them, and returns their sections.
func dropKinds(t *testing.T, s *Store, blocks int) (sections []verified) {
	for i := range blocks {
		key := blockOf(t, i).Key
		at, err := s.find(key)
		sections = append(sections, verified{key, at})
		at.kind = kindUnknown
		if err = errors.Join(err, s.index.Set(indexKey(key), at.encode(), pebble.NoSync)); err != nil {
			t.Fatal(err)
		}
	}
	return sections
}

func withoutKind(s *Store, sections []verified) int {
	return len(slices.DeleteFunc(slices.Clone(sections), func(b verified) bool {
		at, err := s.find(b.key)
		return err != nil || at == b.at
	}))
}

// Each restart continues the pass and the migration. Deleted blocks stay deleted.
func TestVerifyResumes(t *testing.T) {
	const blocks = 100
	fs := vfs.NewMem()
	s := open(t, fs)
	putSealed(t, s, 0, blocks)
	sections, size := dropKinds(t, s, blocks), s.Bytes()
	remove(t, s, 0, 50)
	var total uint64
	for left := withoutKind(s, sections); left > 0; {
		read, _, err := verifyUpTo(t, s, 1, 3*testFile)
		shut(t, s)
		s = open(t, fs)
		before := left
		if total, left = total+read, withoutKind(s, sections); left >= before || errors.Is(err, errInterrupted) != (left > 0) {
			t.Fatalf("%d of %d entries are left: %v", left, before, err)
		}
	}
	defer shut(t, s)
	if total != size {
		t.Errorf("%d of %d bytes were read", total, size)
	}
	has(t, s, blocks, func(i int) bool { return i%50 != 0 })
}

func TestMigrationResumesWithinPack(t *testing.T) {
	const blocks = 2*kindBatch + 10
	s := open(t, vfs.NewMem())
	defer shut(t, s)
	s.fileBytes = FileBytes
	putSealed(t, s, 0, blocks)
	sections := dropKinds(t, s, blocks)
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.completeKinds(stopped, sections); err == nil || withoutKind(s, sections) != blocks-kindBatch {
		t.Fatalf("%d entries are left after one batch: %v", withoutKind(s, sections), err)
	}
	if verifyAll(t, s, 1); withoutKind(s, sections) > 0 {
		t.Errorf("%d entries are left", withoutKind(s, sections))
	}
}
