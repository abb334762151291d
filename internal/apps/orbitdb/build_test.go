package orbitdb

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/testing/orbitlog"
)

var ann, bob = orbitlog.NewWriter("ann"), orbitlog.NewWriter("bob")

// memoryNode is a Node without a network.
type memoryNode struct {
	mu      sync.Mutex
	blocks  map[hash][]byte
	written map[hash]bool // by PutBlocks
	reads   int
}

func newMemoryNode() *memoryNode {
	return &memoryNode{blocks: map[hash][]byte{}, written: map[hash]bool{}}
}

func (n *memoryNode) store() orbitlog.Store {
	return func(b blocks.Block) { n.blocks[hashOf(b.Cid())] = b.RawData() }
}

func (n *memoryNode) data(h hash) []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reads++
	return n.blocks[h]
}

func (n *memoryNode) LocalBlock(_ context.Context, c cid.Cid) ([]byte, error) {
	if data := n.data(hashOf(c)); data != nil {
		return data, nil
	}
	return nil, api.ErrNotFound
}

func (n *memoryNode) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	return n.LocalBlock(ctx, c)
}
func (n *memoryNode) Lease(context.Context) (func(), error) { return func() {}, nil }

func (n *memoryNode) PutBlocks(_ context.Context, batch []blocks.Block) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, b := range batch {
		n.blocks[hashOf(b.Cid())], n.written[hashOf(b.Cid())] = b.RawData(), true
	}
	return nil
}

func mustHash(text string) hash { return hashOf(cid.MustParse(strings.TrimPrefix(text, "/orbitdb/"))) }

func mustHashes(texts []string) (out []hash) {
	for _, text := range texts {
		out = append(out, mustHash(text))
	}
	return out
}

func unlimited(uint64) error { return nil }

func (n *memoryNode) build(ctx context.Context, base index, log *orbitlog.Log, heads ...string) (index, error) {
	return newBuilder(&store{node: n}, base, unlimited).build(ctx, mustHash(log.Address), mustHashes(heads), nil)
}

func (n *memoryNode) mustBuild(t *testing.T, base index, log *orbitlog.Log, heads ...string) index {
	t.Helper()
	x, err := n.build(t.Context(), base, log, heads...)
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// pinned returns the blocks that a recursive pin of an index keeps, and checks the index's size.
func (n *memoryNode) pinned(t *testing.T, x index) map[hash]bool {
	t.Helper()
	kept, size := map[hash]bool{}, 0
	for queue := []cid.Cid{x.cid.Cid}; len(queue) > 0; queue = queue[1:] {
		data := n.data(hashOf(queue[0]))
		links, _, err := dag.Decode(queue[0], data)
		if err != nil || data == nil || kept[hashOf(queue[0])] {
			t.Fatalf("block %s is missing, malformed or linked twice: %v", queue[0], err)
		}
		kept[hashOf(queue[0])], size, queue = true, size+len(data), append(queue, links...)
	}
	if uint64(size) != x.size {
		t.Errorf("the index states %d bytes, but has %d", x.size, size)
	}
	return kept
}

func TestIndexLinksEveryBlockAndGrowsByTheNewEntries(t *testing.T) {
	n := newMemoryNode()
	log := n.store().Database("notes", "keyvalue", ann.ID, bob.ID)
	early := log.Fill(ann, 200)
	log.Put(bob, "photo", cid.MustParse("bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi")) // a link to content that nobody has
	log.Add(log.Entry(bob, []byte("a payload with data encryption")))
	middle := log.Fill(ann, 100)
	last := log.Fill(bob, 2)
	original := slices.Collect(maps.Keys(n.blocks))

	base := n.mustBuild(t, n.mustBuild(t, index{}, log, early), log, middle)
	n.reads = 0
	x := n.mustBuild(t, base, log, last, early)
	if n.reads > 25 { // two entries, and the leaves that have their 16 references
		t.Errorf("adding two entries read %d blocks", n.reads)
	}
	if x.Log.Count != 304 || !slices.Equal(x.Log.Heads, []string{last}) {
		t.Errorf("the index is %+v", x.Log)
	}
	kept := n.pinned(t, x)
	for _, h := range original {
		if !kept[h] || !n.written[h] {
			t.Errorf("block %s: linked %t, written under the lease %t", h, kept[h], n.written[h])
		}
	}
	if direct := n.mustBuild(t, index{}, log, last); direct.cid != x.cid {
		t.Errorf("the index depends on the order of updates: %s and %s", direct.cid, x.cid)
	}
}

func TestSetsDependOnlyOnTheirMembers(t *testing.T) {
	var links []link
	for i := range 6000 { // three levels
		links = append(links, link{hash: sha256.Sum256(fmt.Append(nil, i))})
	}
	s := newSets(&store{node: newMemoryNode()})
	insert := func(root *link, links []link) *link {
		root, err := s.insert(t.Context(), root, slices.Clone(links))
		if err != nil || s.store.flush(t.Context()) != nil {
			t.Fatal(err)
		}
		return root
	}
	var root *link
	for part := range slices.Chunk(links[1:], maxLeaf) {
		root = insert(root, part)
	}
	if *root != *insert(nil, links[1:]) {
		t.Error("inserting in parts gives another root")
	}
	for i, l := range links {
		if found, err := s.has(t.Context(), root, l.hash); err != nil || found != (i > 0) {
			t.Fatalf("link %d: found %t, %v", i, found, err)
		}
	}
}

func TestHeadsOfForks(t *testing.T) {
	n := newMemoryNode()
	log := n.store().Database("notes", "keyvalue", "*")
	common := n.mustBuild(t, index{}, log, log.Fill(ann, 3))
	fork := *log
	both := []string{log.Fill(ann, 2), fork.Fill(bob, 3)}
	left, right := n.mustBuild(t, common, log, both[0]), n.mustBuild(t, common, log, both[1])
	slices.Sort(both)
	db, err := newSets(&store{node: n}).describe(t.Context(), []index{common, left, right})
	if err != nil || !slices.Equal(db.Heads, both) {
		t.Errorf("the union has the heads %v, want %v: %v", db.Heads, both, err)
	}
	merged := n.mustBuild(t, left, log, both...)
	if !slices.Equal(merged.Log.Heads, both) || merged.Log.Count != 8 || merged.cid != n.mustBuild(t, right, log, both...).cid {
		t.Errorf("merged: %+v", merged.Log)
	}
	log.Heads = both
	if head := log.Fill(ann, 1); !slices.Equal(n.mustBuild(t, merged, log, head).Log.Heads, []string{head}) {
		t.Error("an entry that follows both heads does not supersede them")
	}
}

func TestBadLogsAreRefused(t *testing.T) {
	changed := func(field string, value any) func(*orbitlog.Log) {
		return func(l *orbitlog.Log) {
			e := l.Entry(ann, "text")
			e[field] = value
			l.Add(e)
		}
	}
	withIdentity := func(field, value string) func(*orbitlog.Log) {
		return func(l *orbitlog.Log) {
			w := bob
			w.Identity = maps.Clone(w.Identity)
			w.Identity[field] = value
			l.Fill(w, 1)
		}
	}
	controlledBy := func(controller string) func(*orbitlog.Log) {
		return func(l *orbitlog.Log) { *l = *l.Store.ControlledBy("notes", "events", controller) }
	}
	absent := hash{1}.String()
	for name, c := range map[string]struct {
		spoil func(*orbitlog.Log)
		code  api.Code
		text  string
	}{
		"missing entry":    {func(l *orbitlog.Log) { l.Heads = []string{absent} }, api.CodeNotFound, "sent entry " + absent},
		"missing identity": {changed("identity", absent), api.CodeNotFound, "sent identity " + absent},
		"missing manifest": {func(l *orbitlog.Log) { l.Address = "/orbitdb/" + absent }, api.CodeNotFound, "sent manifest"},
		"forged payload":   {changed("payload", "other"), api.CodeInvalid, "invalid signature"},
		"cut history":      {changed("next", []string{}), api.CodeInvalid, "invalid signature"},
		"another's identity": {func(l *orbitlog.Log) {
			w := bob
			w.Identity = ann.Identity
			l.Fill(w, 1)
		}, api.CodeInvalid, "not signed with the key of its identity"},
		"forged identity":     {withIdentity("id", ann.ID), api.CodeInvalid, "invalid signature"},
		"unknown identity":    {withIdentity("type", "ethereum"), api.CodeUnsupported, `"ethereum"`},
		"unauthorised writer": {func(l *orbitlog.Log) { l.Fill(bob, 1) }, api.CodeInvalid, bob.ID + ", who may not write"},
		"another database": {func(l *orbitlog.Log) {
			l.Heads = []string{l.Store.Database("other", "events", ann.ID).Fill(ann, 1)}
		}, api.CodeInvalid, "belongs to the database"},
		"encrypted":          {func(l *orbitlog.Log) { l.Heads = []string{l.Store.Put([]byte("secret"))} }, api.CodeUnsupported, "encryption"},
		"identity as entry":  {func(l *orbitlog.Log) { l.Heads = []string{l.Store.Put(ann.Identity)} }, api.CodeInvalid, "not an OrbitDB entry"},
		"entry as manifest":  {func(l *orbitlog.Log) { l.Address = "/orbitdb/" + l.Heads[0] }, api.CodeInvalid, "not an OrbitDB manifest"},
		"old version":        {changed("v", 1), api.CodeInvalid, "version 1"},
		"malformed next":     {changed("next", []string{"junk"}), api.CodeInvalid, `"junk"`},
		"unknown controller": {controlledBy("/contract/0x12"), api.CodeUnsupported, `"/contract/0x12"`},
		"missing controller": {controlledBy("/ipfs/" + absent), api.CodeNotFound, "sent access controller"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newMemoryNode()
			log := n.store().Database("notes", "keyvalue", ann.ID)
			base := n.mustBuild(t, index{}, log, log.Fill(ann, 2))
			c.spoil(log)
			_, err := n.build(t.Context(), base, log, log.Fill(ann, 2)) // valid entries follow the bad one
			if api.CodeOf(err) != c.code || !strings.Contains(err.Error(), c.text) {
				t.Errorf("got %v, want %s with %q", err, c.code, c.text)
			}
		})
	}
}

func TestNewEntriesAreLimitedPerRequest(t *testing.T) {
	n := newMemoryNode()
	log := n.store().Database("notes", "keyvalue", ann.ID)
	middle, last := log.Fill(ann, 5), log.Fill(ann, 5)
	build := func(base index, head string) (index, error) {
		b := newBuilder(&store{node: n}, base, unlimited)
		b.maxEntries = 5
		return b.build(t.Context(), mustHash(log.Address), []hash{mustHash(head)}, nil)
	}
	if _, err := build(index{}, last); api.CodeOf(err) != api.CodeTooLarge {
		t.Errorf("ten entries: %v", err)
	}
	base, _ := build(index{}, middle)
	if x, err := build(base, last); err != nil || x.Log.Count != 10 {
		t.Errorf("in two steps: %+v, %v", x.Log, err)
	}
}

func TestAccessControllerDatabase(t *testing.T) {
	n := newMemoryNode()
	access := n.store().Database("permissions", "keyvalue", ann.ID)
	log := n.store().ControlledBy("notes", "keyvalue", access.Address)
	build := func(base index, accessHeads ...string) (index, error) {
		return newBuilder(&store{node: n}, base, unlimited).build(t.Context(), mustHash(log.Address), mustHashes(log.Heads), mustHashes(accessHeads))
	}
	base := n.mustBuild(t, index{}, log, log.Fill(ann, 1)) // an administrator needs no grant
	log.Fill(bob, 1)
	if _, err := build(base, access.Put(ann, "read", []string{bob.ID})); err == nil || !strings.Contains(err.Error(), "access-head") {
		t.Errorf("without a grant: %v", err)
	}
	forged := *access
	if _, err := build(base, forged.Put(bob, "write", []string{bob.ID})); err == nil || !strings.Contains(err.Error(), "may not write to "+access.Address) {
		t.Errorf("with a grant by the writer itself: %v", err)
	}
	grant, revocation := access.Put(ann, "write", []string{bob.ID}), access.Put(ann, "write", []string{})
	base, err := build(base, revocation)
	if err != nil {
		t.Fatal(err)
	}
	x := n.mustBuild(t, base, log, log.Fill(bob, 1)) // the index remembers the grant
	if kept := n.pinned(t, x); !kept[mustHash(grant)] || !kept[mustHash(access.Address)] || !slices.Equal(x.Access.Heads, []string{revocation}) {
		t.Errorf("the access controller's log is %+v", x.Access)
	}
	nested := n.store().ControlledBy("nested", "events", log.Address)
	if _, err := n.build(t.Context(), index{}, nested); api.CodeOf(err) != api.CodeUnsupported {
		t.Errorf("a controller that is controlled by a database: %v", err)
	}
}
