package adder

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
)

// spilling returns a directory with which an add soon moves to fs, unless that is nil.
func spilling(fs vfs.FS) *scratch.Dir {
	if fs == nil {
		return nil
	}
	dir := scratch.NewDir(fs, "scratch")
	dir.Threshold = 20 << 10
	return dir
}

// scattered returns a tree that keeps returning to its directories. Some files have the same content.
func scattered(files int) (list []part) {
	for i := range files {
		name := fmt.Sprint("top/large/", i)
		if i%10 == 0 {
			name = fmt.Sprintf("top/small-%d/%d", i%70, i)
		}
		list = append(list, part{name, strings.NewReader(fmt.Sprint(i % (files - 100)))})
	}
	return list
}

func TestSpillDoesNotChangeAnAdd(t *testing.T) {
	for _, shardBy := range []string{"", "block", "disabled"} {
		params, fs := api.NewAddParams(), vfs.NewMem()
		params.Unixfs.ShardBy, params.Unixfs.ShardAbove = shardBy, 4000
		run := func(dir *scratch.Dir) (out []api.AddedOutput) {
			ctx, w := actingIn(t, "acme"), newTenant(api.Quota{}, api.NamespaceUsage{})
			w.scratch = dir
			if err := w.adder().Add(ctx, parts(t, scattered(1000)...), params, func(o api.AddedOutput) error { out = append(out, o); return nil }); err != nil {
				t.Fatal(err)
			}
			if got, want := w.pins[0].Size, w.walkedSize(t, w.pins[0].Cid.Cid); got != want {
				t.Errorf("%d bytes are metered, want %d", got, want)
			}
			return out
		}
		if !reflect.DeepEqual(run(spilling(fs)), run(nil)) {
			t.Errorf("sharded by %q: the outputs differ", shardBy)
		}
		if left, err := fs.List("scratch"); len(left) > 0 || err != nil {
			t.Errorf("%s is left: %v", left, err)
		}
	}
}

func TestSpilledAdds(t *testing.T) {
	const files = 4000
	sharded := api.NewAddParams()
	sharded.Unixfs.ShardAbove = 4000
	source := newTenant(api.Quota{}, api.NamespaceUsage{})
	if err := source.add(actingIn(t, "acme"), parts(t, scattered(files)...), sharded); err != nil {
		t.Fatal(err)
	}
	want := source.pins[0]
	var all []blocks.Block
	for c, data := range source.stores[first] {
		b, _ := blocks.NewBlockWithCid(data, c)
		all = append(all, b)
	}
	slices.SortFunc(all, func(a, b blocks.Block) int { return len(a.RawData()) - len(b.RawData()) })
	car := func(all []blocks.Block) []part {
		return []part{{"car", bytes.NewReader(carOf([]cid.Cid{want.Cid.Cid}, all...))}}
	}
	and := func(name string) []part { return append(scattered(files), part{name, strings.NewReader("x")}) }
	good, broken := vfs.NewMem(), errorfs.Wrap(vfs.NewMem(), errorfs.ErrInjected)
	for name, c := range map[string]struct {
		fs   vfs.FS
		list []part
		code api.Code
	}{
		"files in memory":        {nil, scattered(files), api.CodeTooLarge},
		"files":                  {good, scattered(files), ""},
		"an early name again":    {good, and("top/large/1"), api.CodeInvalid},
		"a file as a directory":  {good, and("top/large/3001/x"), api.CodeInvalid},
		"files on a failed disk": {broken, scattered(files), api.CodeUnavailable},
		"a CAR":                  {good, car(all), ""},
		"an incomplete CAR":      {good, car(all[1:]), api.CodeInvalid},
		"a CAR on a failed disk": {broken, car(all), api.CodeUnavailable},
	} {
		w, params := newTenant(api.Quota{}, api.NamespaceUsage{}), sharded
		if c.list[0].name == "car" {
			params.Format = "car"
		}
		w.scratch = spilling(c.fs)
		a := w.adder()
		a.config.BatchBytes, a.budget = 1<<10, share.NewMemory(1<<20)
		err := a.Add(actingIn(t, "acme"), parts(t, c.list...), params, func(api.AddedOutput) error { return nil })
		if err != nil && (api.CodeOf(err) != c.code || len(w.pins) > 0) || err == nil && (c.code != "" || w.pins[0].Cid != want.Cid || w.pins[0].Size != want.Size) {
			t.Errorf("%s: %v, %d pins", name, err, len(w.pins))
		}
	}
}

func TestSpillTakesTheNamespacesShareOfTheDisk(t *testing.T) {
	ctx, dir, params := actingIn(t, "acme"), spilling(vfs.NewMem()), api.NewAddParams()
	params.OnlyHash = true
	disk := share.NewBytes("disk", 3<<20)
	dir.Disk = disk
	add := func(files int) error {
		var list []part
		for i := range files {
			list = append(list, part{fmt.Sprintf("top/%04000d", i), strings.NewReader("")})
		}
		w := newTenant(api.Quota{}, api.NamespaceUsage{})
		w.scratch = dir
		return w.add(ctx, parts(t, list...), params)
	}
	if err := add(1000); api.CodeOf(err) != api.CodeTooLarge || disk.Used() > 0 {
		t.Errorf("more than a share: %v; %d bytes are still charged", err, disk.Used())
	}
	if err := disk.Lease("acme").Grow(disk.Share()); err != nil {
		t.Fatal(err)
	}
	if err := add(100); api.CodeOf(err) != api.CodeRateLimited {
		t.Errorf("with its share used up: %v", err)
	}
	ctx = actingIn(t, api.DefaultNamespace)
	if err := add(100); err != nil {
		t.Errorf("in another namespace: %v", err)
	}
}

func TestTraversalsOfASpilledGraphAreCharged(t *testing.T) {
	const width = 10_000
	ctx := actingIn(t, "acme")
	memory := &reservation{lease: share.NewMemory(40 << 10).Lease("acme"), scratch: spilling(vfs.NewMem())}
	defer memory.close()
	checker := newLinkChecker(memory)
	number := func(i int) cid.Cid { return blocks.NewBlock(fmt.Append(nil, i)).Cid() }
	var children []uint32
	for i := range width + 1 {
		at, _, err := checker.graph.number(number(i))
		links := []uint32{width + 1}
		if i == width {
			links = children
		}
		if err := cmp.Or(err, checker.graph.define(at, graphNode{links: links})); err != nil {
			t.Fatal(err)
		}
		children = append(children, at)
	}
	if _, err := checker.node(number(width + 1)); err != nil {
		t.Fatal(err)
	}
	before, root := memory.used, number(width)
	m := newMeter(newTenant(api.Quota{}, api.NamespaceUsage{}).adder().quotaOf(ctx, api.NewAddParams()), memory)
	m.graph = checker.graph
	if err := m.measure(ctx, []api.AddedOutput{{Cid: api.Cid{Cid: root}}}); api.CodeOf(err) != api.CodeTooLarge {
		t.Errorf("measuring: %v", err)
	}
	checker.walks++ // the meter has used the first number
	if _, err := checker.complete(root, -1, func(cid.Cid) error { return nil }); api.CodeOf(err) != api.CodeTooLarge {
		t.Errorf("looking for missing blocks: %v", err)
	}
	if memory.used != before {
		t.Errorf("%d bytes are still charged", memory.used-before)
	}
}
