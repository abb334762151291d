package archive

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// INV-BACKUP: whatever file is damaged, verify names it. A repair and a backup then make the archive sound again, unless
// the snapshot's own record is lost.
func TestDamageToEveryFile(t *testing.T) {
	t.Parallel()
	c, whole := newCluster(1), newMemory()
	c.pin(c.leaf(500), -1)
	snapshot, content := run(t, open(t, whole), c), c.content(t)
	damages := map[string]func(m *memory, name string){
		"first byte": func(m *memory, name string) { m.flip(name, 0) },
		"middle":     func(m *memory, name string) { m.flip(name, len(m.files[name])/2) },
		"truncated":  func(m *memory, name string) { m.files[name] = m.files[name][:len(m.files[name])/2] },
		"deleted":    func(m *memory, name string) { delete(m.files, name) },
	}
	for _, name := range whole.names("") {
		for how, damage := range damages {
			m, isSnapshot := whole.clone(), strings.HasPrefix(name, snapshotsDir)
			damage(m, name)
			a := open(t, m)
			report := verify(t, a, VerifyOptions{})
			if harmless := how == "deleted" && (isSnapshot || strings.HasPrefix(name, indexDir)); harmless != report.Sound() ||
				!harmless && !strings.Contains(fmt.Sprint(report), name) {
				t.Errorf("%s, %s: got %+v", name, how, report)
			}
			if strings.HasPrefix(name, indexDir) || name == markerName {
				wantContent(t, a, snapshot, content)
			}
			if !isSnapshot {
				verify(t, a, VerifyOptions{Repair: true})
				run(t, a, c)
				wantSound(t, a)
				wantContent(t, a, snapshot, content)
			}
		}
	}
}

func TestCorruptBlockAffectsOnlyItsPins(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	a := open(t, m)
	victim := c.leaf(100)
	affected := c.pin(c.node(c.file(3), victim), -1)
	c.pin(c.file(3), -1)
	snapshot := run(t, a, c)
	pack := m.names(packsDir)[slices.IndexFunc(m.names(packsDir), func(name string) bool {
		return strings.Contains(string(m.files[name]), string(c.blocks[victim]))
	})]
	m.flip(pack, strings.Index(string(m.files[pack]), string(c.blocks[victim])))

	if report := verify(t, a, VerifyOptions{Quick: true}); !report.Sound() {
		t.Errorf("a quick check read content: %+v", report)
	}
	report := verify(t, a, VerifyOptions{})
	if len(report.Faults) != 1 || report.Faults[0].File != pack || len(report.Damaged) != 1 || report.Damaged[0].Lost != 1 ||
		report.Damaged[0].Pins[0].Cid.Cid != affected || report.Damaged[0].Pins[0].Missing.Cid != victim {
		t.Fatalf("got %+v", report)
	}
	if got, bad := restore(t, a, snapshot); len(bad) != 1 || bad[0].Cid != victim || bad[0].Pack != pack || len(got) != len(c.content(t))-1 {
		t.Errorf("a restore gave %d blocks and the errors %v", len(got), bad)
	}
	verify(t, a, VerifyOptions{Repair: true})
	if healed := run(t, a, c); healed.NewBlocks != 1 {
		t.Errorf("%d blocks were copied again, want 1", healed.NewBlocks)
	}
	wantContent(t, a, snapshot, c.content(t))
}

func TestUnreadablePackIsNeverDeleted(t *testing.T) {
	t.Parallel()
	_, m, _, _ := history(t)
	packs := m.names(packsDir)
	id, _ := parsePackID(packs[0])
	m.before = func(operation, name string) error {
		if operation == "get" && (name == id.packName() || name == id.indexName()) {
			return syscall.EIO
		}
		return nil
	}
	a := open(t, m)
	if report := verify(t, a, VerifyOptions{Repair: true}); report.Sound() || !strings.Contains(report.Faults[0].Problem, "unreadable") {
		t.Errorf("got %+v", report)
	}
	_, err := a.Prune(t.Context(), PruneOptions{})
	if wantError(t, err, "is damaged"); !slices.Equal(packs, m.names(packsDir)) {
		t.Error("a pack was removed")
	}
}

func TestVerifyTriesTheKey(t *testing.T) {
	t.Parallel()
	a := open(t, newMemory())
	run(t, a, newCluster(1))
	report := verify(t, a, VerifyOptions{Decrypt: func(sealed io.Reader) error {
		text, _ := io.ReadAll(sealed)
		return errors.New(string(text))
	}})
	if report.Sound() || !strings.HasSuffix(report.Damaged[0].Problems[0], "cannot be decrypted: sealed for me") {
		t.Errorf("got %+v", report)
	}
}

func TestBadSectorCostsOneBlock(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	for range 10 {
		c.pin(c.leaf(1000), -1)
	}
	a := open(t, m)
	snapshot, pack := run(t, a, c), m.names(packsDir)[0]
	m.badByte = map[string]int64{pack: 3500}
	if report := verify(t, a, VerifyOptions{Repair: true}); report.Damaged[0].Lost != 1 || report.Faults[0].Repaired || m.files[pack] == nil {
		t.Fatalf("got %+v", report)
	}
	delete(m.files, pack)
	if got, bad := restore(t, a, snapshot); len(got) != 9 || len(bad) > 0 {
		t.Errorf("%d blocks were saved, with the errors %v", len(got), bad)
	}
}

func TestRepairKeepsAPackThatItCannotFollow(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	c.pin(c.leaf(1000), -1)
	a := open(t, m)
	run(t, a, c)
	pack, index := m.names(packsDir)[0], m.names(indexDir)[0]
	m.flip(pack, len(carHeader)+1) // the length of the first block
	m.before = func(_, name string) error { return map[string]error{index: errors.New("timeout")}[name] }
	_, err := a.Verify(t.Context(), VerifyOptions{Repair: true})
	wantError(t, err, "timeout")
	delete(m.files, index)
	m.before = nil
	if report := verify(t, a, VerifyOptions{Repair: true}); report.Sound() || m.files[pack] == nil {
		t.Errorf("got %+v", report)
	}
}
