package dirsync

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func TestSync(t *testing.T) {
	slow.Test(t)
	addr := startCluster(t)
	for name, test := range map[string]func(*testing.T, *user){
		"formats": testFormats, "changes": testChanges, "sharded": testSharded, "keep": testKeep, "options": testOptions,
		"other-pins": testOtherPins, "isolation": testIsolation, "interrupted": testInterrupted, "changing-file": testChangingFile,
		"concurrent": testConcurrent, "quota": testQuota, "lost-blocks": testLostBlocks, "emptied": testEmptied,
		"scopes": testScopes, "prediction": testPrediction, "changed-options": testChangedOptions, "reserved": testReservedMetadata,
		"trash-in-quota": testTrashInQuota, "just-stored": testJustStored, "weaker-options": testWeakerOptions, "cancelled": testCancelled,
		"shared-content": testSharedContent, "shared-version": testSharedVersion, "kept-copies": testKeptCopies,
		"torn": testTorn, "unbuilt": testUnbuilt, "temporary": testTemporaryFiles, "deleted": testDeleted,
		"growing": testGrowing, "open-file": testOpenFile, "emptied-file": testEmptiedFile,
		"broken-site": testBrokenSite, "shrunk": testShrunk, "shrunk-with-history": testShrunkWithHistory, "name-options": testOptionsOfTheName,
		"saved": testSavedOptions, "saved-guarded": testSavedOptionsAreGuarded, "unsaved": testUnsavedOptions,
		"published-rules": testRulesOfThePublishedSync,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newUser(t, addr, ""))
		})
	}
}

// Random trees in random formats have the CID of an add, also as updates of one another.
func testFormats(t *testing.T, u *user) {
	random := rand.New(u.random)
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	u.Keep = 0
	for round := range 24 {
		if p := &u.Params; round%2 == 0 {
			p.Chunker, p.Layout = pick("size-64", "size-4096", "rabin-128-256-512", "buzhash"), pick("balanced", "trickle")
			p.CidVersion, p.RawLeaves, p.HashFun, u.Hidden = random.IntN(2), random.IntN(2) == 0, "sha2-256", random.IntN(2) == 0
			if p.CidVersion == 1 {
				p.HashFun = pick("sha2-256", "blake2b-256", "sha2-512")
			}
			check(t, os.RemoveAll(u.Path))
		}
		for i := range 6 {
			dir := filepath.Join(pick("", "a", ".b", "c d"), pick("", "é%2F", "a+"))
			u.writeRandom(filepath.Join(dir, pick("f", ".g", "h\"")), []int{0, 1, 64, 4097, 15000}[random.IntN(5)])
			switch other := filepath.Join(dir, fmt.Sprint(round, i)); random.IntN(3) {
			case 0:
				check(t, os.Symlink(pick("f", "../absent"), filepath.Join(u.Path, other)))
			case 1:
				check(t, os.Mkdir(filepath.Join(u.Path, other), 0o700))
			default:
				u.write(other, make([]byte, 9000))
			}
		}
		u.sync()
	}
	u.writeRandom("single", 10)
	u.Path = filepath.Join(u.Path, "single")
	u.sync()
}

func testChanges(t *testing.T, u *user) {
	large, other := u.writeRandom("a/b/large", 100<<10), u.writeRandom("c/other", 20<<10)
	last := u.sync()
	holders := func() []string {
		var ids []string
		for _, id := range must(u.Allocation(t.Context(), last.Cid))(t).Allocations {
			ids = append(ids, id.String())
		}
		return slices.Sorted(slices.Values(ids))
	}
	before := holders()
	for _, step := range []struct {
		name   string
		most   uint64
		change func()
	}{
		{"nothing", 0, func() {}},
		{"one byte", 6000, func() { large[50000]++; u.write("a/b/large", large) }},
		{"copy from an unchanged directory", 300, func() { u.write("copy", other) }},
		{"moved and changed", 6000, func() { check(t, os.RemoveAll(filepath.Join(u.Path, "a"))); large[0]++; u.write("x/y", large) }},
	} {
		step.change()
		u.uploaded, u.DryRun = 0, true
		dry := must(u.try())(t)
		u.wantVersions(last.Cid)
		u.DryRun = false
		got := u.sync()
		u.expect(got.NewBytes <= step.most && got.NewBytes == u.uploaded && got.Previous == last.Cid, step.name, got)
		u.expect(dry.Cid == got.Cid && dry.NewBytes == got.NewBytes && slices.Equal(dry.Retired, got.Retired), step.name+", dry", dry)
		last = got
		u.wantVersions(got.Cid)
		u.expect(slices.Equal(holders(), before), step.name+", holders", got)
	}
}

// lateHolders report a pin as queued the first times that they are asked.
type lateHolders struct {
	*user
	times int
}

func (l *lateHolders) Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error) {
	info, err := l.user.Status(ctx, c, local)
	l.times--
	for id, report := range info.PeerMap {
		if l.times >= 0 && report.Status == api.StatusPinned {
			report.Status = api.StatusPinQueued
			info.PeerMap[id] = report
		}
	}
	return info, err
}

func testJustStored(t *testing.T, u *user) {
	u.writeRandom("large", 20<<10)
	u.sync()
	u.write("small", nil)
	got := must(Run(t.Context(), &lateHolders{u, 2}, u.Options))(t)
	u.expect(got.NewBytes < 1000 && len(got.Warnings) == 0, "before the holders report the previous version", got)
}

func testSharded(_ *testing.T, u *user) {
	for i := range 1100 {
		u.writeRandom(fmt.Sprintf("%0220d", i), 8)
	}
	u.sync()
	u.writeRandom(fmt.Sprintf("%0220d", 7), 8)
	got := u.sync()
	u.expect(got.NewBytes < 30<<10 && got.Files == 1100, "one of many entries", got)
}

func testKeep(_ *testing.T, u *user) {
	version := func(text string) Result { u.write("f", []byte(text)); return u.sync() }
	u.Keep = 2
	a, b, again := version("a"), version("b"), version("a")
	u.expect(again.NewBytes == 0, "rollback", again)
	u.wantVersions(a.Cid, b.Cid)
	u.wantVersions(version("c").Cid, a.Cid)
	u.Keep = 1
	u.wantVersions(version("b").Cid)
}

func testEmptied(t *testing.T, u *user) {
	u.write("f", []byte("a"))
	first := u.sync()
	u.Path = t.TempDir()
	if _, err := u.try(); !errors.Is(err, ErrEmpty) {
		t.Errorf("got %v, want %v", err, ErrEmpty)
	}
	u.wantVersions(first.Cid)
	u.Force = true
	u.wantVersions(u.sync().Cid)
}

func testOptions(t *testing.T, u *user) {
	u.Params.Protect = true
	protected := u.sync()
	u.Params.Protect = false
	for _, copies := range []int{3, 1} {
		u.Params.ReplicationFactorMin, u.Params.ReplicationFactorMax = copies, copies
		u.writeRandom(fmt.Sprint(copies), 40<<10)
		got := u.sync()
		u.expect(len(got.Warnings) == 1 && strings.Contains(got.Warnings[0], "protected"), "protected version", got)
		u.wantVersions(got.Cid, protected.Cid)
		if pin := must(u.Allocation(t.Context(), got.Cid))(t); pin.Protect || len(pin.Allocations) != copies || !pin.ExpireAt.IsZero() {
			t.Errorf("with %d copies, the pin is %+v", copies, pin)
		}
	}
	u.Force = true
	u.wantVersions(u.sync().Cid)
}

func testOtherPins(t *testing.T, u *user) {
	u.writeRandom("f", 20<<10)
	added := u.add(false)
	u.write("g", nil)
	first := u.sync()
	u.expect(first.NewBytes < 300 && len(first.Retired) == 0, "after an add of that name", first)
	u.Params.Name = "staging"
	same := u.sync()
	u.expect(same.NewBytes == 0, "same content under another name", same)
	check(t, os.Remove(filepath.Join(u.Path, "g")))
	u.wantVersions(u.sync().Cid) // the CID of the add
	u.write("h", nil)
	u.wantVersions(u.sync().Cid)
	u.Params.Name = "site"
	u.wantVersions(first.Cid)
	if pin := must(u.Allocation(t.Context(), added))(t); pin.Name != "site" || len(pin.Metadata) > 0 {
		t.Errorf("the pin of the add became %+v", pin)
	}
}

func testIsolation(t *testing.T, u *user) {
	u.writeRandom("f", 40<<10)
	first, other := u.sync(), newUser(t, u.addr, "2")
	var refusal error
	for _, refusal = range other.SyncLinks(t.Context(), first.Cid, []string{"/"}) {
	}
	for _, err := range []error{refusal, other.SyncPromote(t.Context(), api.SyncPin{Options: u.Params.PinOptions}, first.Cid)} {
		if !errors.Is(err, api.ErrNotFound) {
			t.Errorf("another namespace's version: %v, want not found", err)
		}
	}
	other.Path = u.Path
	got := other.sync()
	other.expect(got.ReusedBytes == 0 && !got.Previous.Defined(), "another namespace's content", got)
	other.write("g", nil)
	other.wantVersions(other.sync().Cid)
	u.wantVersions(first.Cid)
}

// A run stops before each of its writes in turn: two parts, the version, the parts' removal, publication and retirement.
func testInterrupted(t *testing.T, u *user) {
	u.Publish = "www"
	if _, err := u.try(); !errors.Is(err, api.ErrNotFound) || u.uploaded > 0 {
		t.Fatalf("without the name: %v", err)
	}
	must(u.CreateOwnedName(t.Context(), "www"))(t)
	killed := errors.New("killed")
	var last Result
	for _, write := range []int{2, 1, 2, 3, 4, 5, 6} {
		u.writeRandom("f", 80<<10)
		u.uploaded = 0
		u.atWrite(write, func() error { return killed })
		if _, err := u.try(); !errors.Is(err, killed) {
			t.Fatalf("write %d: %v", write, err)
		}
		u.expect(!last.Cid.Defined() || slices.ContainsFunc(must(u.SyncVersions(t.Context(), "site"))(t),
			func(v api.SyncVersion) bool { return v.Cid == last.Cid && !v.Retired }), "the previous version stays", last)
		last = u.sync()
		u.expect(u.uploaded < 84<<10 && must(u.OwnedName(t.Context(), "www"))(t).Path.Base() == last.Cid.String(), fmt.Sprint("write ", write), last)
		u.wantVersions(last.Cid)
	}
	u.writeRandom("f", 80<<10)
	u.uploaded = 0
	u.atWrite(2, func() error { return api.ErrUnknownOutcome })
	last = u.sync()
	u.expect(u.uploaded < 84<<10 && last.ReusedBytes == 0, "lost connection", last)
}

func testChangingFile(t *testing.T, u *user) {
	var last Result
	for _, change := range []func() error{
		func() error { return os.Remove(filepath.Join(u.Path, "z")) },
		func() error { u.writeRandom("z", 100); return nil },
		func() error { return os.Truncate(filepath.Join(u.Path, "z"), 5) },
	} {
		u.writeRandom("a", 40<<10)
		u.writeRandom("z", 100)
		u.atWrite(1, change)
		last = u.sync()
	}
	u.writeRandom("a", 24<<10)
	u.writeRandom("z", 100)
	u.Progress = func(p Progress) {
		if p.Sending {
			u.writeRandom("z", 100)
		}
	}
	got := must(u.try())(t) // the last scan copies the file
	u.expect(got.Previous == last.Cid && got.Cid != last.Cid, "a file that is rewritten after each scan", got)
	u.wantVersions(got.Cid)
}

// Another run overtakes this one before its upload, and then before its publication.
func testConcurrent(t *testing.T, u *user) {
	u.Publish = must(u.CreateOwnedName(t.Context(), "www"))(t).Label
	u.sync()
	rival := *u
	rival.Path = t.TempDir()
	for write, want := range []error{nil, ErrSuperseded} {
		var winner Result
		u.writeRandom("f", 100)
		rival.writeRandom("f", 100)
		u.atWrite(write+1, func() error { winner = rival.sync(); return nil })
		got, err := u.try()
		if !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
		if err == nil {
			winner = got
		}
		u.wantVersions(winner.Cid)
		u.expect(must(u.OwnedName(t.Context(), "www"))(t).Path.Base() == winner.Cid.String(), "published", winner)
	}
}

func testQuota(t *testing.T, u *user) {
	limit := func(change api.NamespaceChange) { must(u.admin.UpdateNamespace(t.Context(), u.namespace, change))(t) }
	limit(api.NamespaceChange{MaxBytes: new(uint64(130 << 10)), TrashSeconds: new(uint64(3600))})
	u.writeRandom("f", 120<<10)
	first := u.sync() // it does not fit beside its parts
	u.expect(u.uploaded < 130<<10, "nearly full", first)
	u.sync()
	if used := must(u.admin.Namespace(t.Context(), u.namespace))(t).Usage.Bytes; used != first.NewBytes {
		t.Errorf("charged %d bytes, want %d", used, first.NewBytes)
	}
	u.write("g", nil)
	if _, err := u.try(); api.CodeOf(err) != api.CodeOverQuota {
		t.Errorf("a second version: %v, want over quota", err)
	}
	u.wantVersions(first.Cid)
	limit(api.NamespaceChange{MaxBytes: new(uint64(0)), MaxPins: new(uint64(2))})
	u.writeRandom("f", 120<<10)
	u.wantVersions(u.sync().Cid)
}

// overstating reports a link to an absent block, like a pin that has lost that block unnoticed.
type overstating struct {
	Cluster
	lost api.Cid
}

func (c overstating) SyncLinks(context.Context, api.Cid, []string) iter.Seq2[api.BlockLinks, error] {
	return func(yield func(api.BlockLinks, error) bool) {
		yield(api.BlockLinks{Links: []api.BlockLink{{Cid: c.lost}}}, nil)
	}
}

func testLostBlocks(t *testing.T, u *user) {
	u.writeRandom("f", 100)
	must(u.Pin(t.Context(), u.add(true), u.Params.PinOptions))(t)
	got := u.sync()
	u.expect(got.ReusedBytes == 0 && len(got.Warnings) == 1, "an incomplete pin", got)
	u.writeRandom("f", 100)
	got = must(Run(t.Context(), overstating{u, u.add(true)}, u.Options))(t)
	u.expect(got.ReusedBytes == 0 && len(got.Warnings) == 1, "a lost block", got)
	u.wantVersions(u.sync().Cid)
}
