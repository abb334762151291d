package node

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// edit calls change for the first repository file of the given kind that contains the bytes with,
// at offset at.
func edit(t *testing.T, dir, kind string, with []byte, change func(path string, data []byte, at int)) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "pebbleds*", "*."+kind))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range files {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if at := bytes.Index(data, with); at >= 0 {
			change(path, data, at)
			return
		}
	}
	t.Fatalf("no %s file of %d holds it", kind, len(files))
}

// flip changes one bit in the middle of those bytes.
func flip(t *testing.T, dir, kind string, with []byte) {
	t.Helper()
	edit(t, dir, kind, with, func(path string, data []byte, at int) {
		data[at+len(with)/2] ^= 4
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	})
}

// chunk is the leaf size. The leaves are in a pack, and their parent is in a blob file.
const chunk = 8 << 10

// stored creates a closed repository with one pinned file and one unreferenced block.
func stored(t *testing.T, c Config) (data []byte, pin api.Pin, leaf cid.Cid) {
	t.Helper()
	n, stop := startStoppable(t, c)
	data = random(t, 174*chunk)
	pin = dataPin(add(t, n, data, "pin=false&chunker=size-8192"))
	if err := n.Pin(testContext(t), []api.Pin{pin}); err != nil {
		t.Fatal(err)
	}
	if err := n.PutBlocks(testContext(t), []blocks.Block{rawBlock(t, []byte("needed by nobody"))}); err != nil {
		t.Fatal(err)
	}
	stop()
	return data, pin, rawBlock(t, leafOf(data)).Cid()
}

// leafOf returns the content of a leaf in the middle of a stored file.
func leafOf(data []byte) []byte { return data[3*chunk : 4*chunk] }

// corruptions are ways to corrupt a leaf or an inner block of a stored file.
var corruptions = []struct {
	name  string
	inner bool
	spoil func(t *testing.T, dir string, data []byte)
}{
	{"a flipped bit in a leaf", false, func(t *testing.T, dir string, data []byte) { flip(t, dir, "car", leafOf(data)) }},
	{"a flipped bit in an inner block", true, func(t *testing.T, dir string, data []byte) {
		flip(t, dir, "blob", linkTo(t, leafOf(data)))
	}},
}

// linkTo returns the bytes of a link to leaf that appear verbatim on disk. Compression may alter
// the first and last bytes of a digest.
func linkTo(t *testing.T, leaf []byte) []byte {
	t.Helper()
	hash := rawBlock(t, leaf).Cid().Hash()
	return hash[2+8 : len(hash)-8]
}

// Every way of reading a corrupt file fails, and none removes blocks. (INV-PINNED)
func TestCorruptionIsAnError(t *testing.T) {
	for _, damage := range corruptions {
		t.Run(damage.name, func(t *testing.T) {
			ctx := testContext(t)
			c := testConfig(t)
			data, pin, leaf := stored(t, c)
			damage.spoil(t, c.Dir, data)
			n := start(t, c)
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.HasPrefix(r.URL.Path, "/api/") {
					n.RPC().ServeHTTP(w, r)
					return
				}
				n.Gateway(nil).ServeHTTP(w, r)
			}))
			defer server.Close()
			// Run GC first, so that it has to detect a corrupt inner block itself.
			collect := func() {
				t.Helper()
				removed := 0
				err := n.GC(ctx, func(k api.RepoGCKey) { removed++ })
				if damage.inner != (err != nil) || damage.inner && removed > 0 {
					t.Errorf("collection removed %d blocks and ended with %v", removed, err)
				}
			}
			collect()
			root := pin.Cid.String()
			bad := leaf.String()
			if damage.inner {
				bad = root
			}
			for _, path := range []string{
				"POST /api/v0/block/get?arg=" + bad, "POST /api/v0/cat?arg=" + root, "POST /api/v0/get?arg=" + root,
				"POST /api/v0/dag/export?arg=" + root, "GET /ipfs/" + root, "GET /ipfs/" + bad + "?format=raw", "GET /ipfs/" + root + "?format=car",
			} {
				mustFail(t, server.URL, path)
			}
			if complete, _, err := n.Complete(ctx, pin); err != nil || complete {
				t.Errorf("complete is %v, %v", complete, err)
			}
			if len(n.Damaged()) == 0 {
				t.Error("no block is said to be damaged")
			}
			if found := n.Conditions(); len(found) == 0 || found[0].Name != api.AlertDamage || found[0].Message == "" {
				t.Errorf("conditions are %+v", found)
			}
			collect()
		})
	}
}

// mustFail makes a request that must not appear to succeed.
func mustFail(t *testing.T, base, request string) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, base+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode == http.StatusOK && resp.Trailer.Get("X-Stream-Error") == "" {
		t.Errorf("%s ended well, with %d bytes", request, len(got))
	}
}

// A leaf that is corrupted after an open node has read it is never served with wrong bytes,
// regardless of caches. (INV-BYTES)
func TestCorruptionWhileOpen(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	data, pin, leaf := stored(t, c)
	n := start(t, c)
	if _, err := n.ops.open.read(ctx, leaf); err != nil {
		t.Fatal(err)
	}
	corruptions[0].spoil(t, c.Dir, data)
	for range 3 {
		if got, err := n.ops.open.read(ctx, leaf); err == nil && !bytes.Equal(got.RawData(), leafOf(data)) {
			t.Fatal("a leaf is read as another")
		}
		if _, _, err := n.Complete(ctx, pin); err != nil { // reads all other blocks
			t.Fatal(err)
		}
	}
}

// If another node has the file, a read returns all of it and repairs the local copy.
func TestCorruptionIsRepaired(t *testing.T) {
	for _, damage := range corruptions {
		t.Run(damage.name, func(t *testing.T) {
			ctx := testContext(t)
			c := testConfig(t)
			data, pin, _ := stored(t, c)
			other := start(t, testConfig(t))
			if root := add(t, other, data, "pin=false&chunker=size-8192"); root != pin.Cid.Cid {
				t.Fatalf("the same file is %s here and %s there", pin.Cid, root)
			}
			damage.spoil(t, c.Dir, data)
			n := start(t, c)
			joinCluster(n, other)
			n.peers.connectHolder(ctx, n.ops.open, info(other))
			if code, body := rpc(t, n, "cat?arg="+pin.Cid.String()); code != http.StatusOK || body != string(data) {
				t.Errorf("cat: %d with %d bytes of %d", code, len(body), len(data))
			}
			if err := n.Fetch(ctx, pin, []peer.AddrInfo{info(other)}, nil, nil); err != nil {
				t.Fatal(err)
			}
			if complete, missing, err := n.Complete(ctx, pin); err != nil || !complete {
				t.Errorf("%s is missing still, %v", missing, err)
			}
			if left := n.Damaged(); len(left) > 0 || len(n.ops.open.corrupt.Conditions(time.Now().Add(time.Minute))) > 0 {
				t.Errorf("still damaged: %v", left)
			}
			if err := n.GC(ctx, nil); err != nil {
				t.Error(err)
			}
		})
	}
}

// Right after start, a read of a corrupt block waits for the members to connect.
func TestCorruptionBeforeFirstConnection(t *testing.T) {
	c := testConfig(t)
	data, pin, _ := stored(t, c)
	other := start(t, testConfig(t))
	add(t, other, data, "pin=false&chunker=size-8192")
	corruptions[0].spoil(t, c.Dir, data)
	n := start(t, c)
	n.Peer([]peer.AddrInfo{{ID: other.ID()}}) // no address, so bitswap cannot connect
	var meeting sync.WaitGroup
	t.Cleanup(meeting.Wait)
	meeting.Go(func() {
		select {
		case <-n.DamageFound():
			joinCluster(n, other)
		case <-t.Context().Done():
		}
	})
	if code, body := rpc(t, n, "cat?arg="+pin.Cid.String()); code != http.StatusOK || body != string(data) {
		t.Errorf("cat: %d with %d bytes of %d", code, len(body), len(data))
	}
}

// A corrupt block in a pack is detected, fetched and collected like any other. (INV-BYTES)
func TestCorruptionInPacks(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	n, stop := startStoppable(t, c)
	data := random(t, 20<<20)
	pin := dataPin(add(t, n, data, "pin=false&raw-leaves=true&chunker=size-65536"))
	if err := n.Pin(ctx, []api.Pin{pin}); err != nil {
		t.Fatal(err)
	}
	name, err := n.RepoID(ctx)
	if err != nil {
		t.Fatal(err)
	}
	stop()
	flip(t, c.Dir, "car", data[19<<20:][:64])
	n = start(t, c)
	if again, err := n.RepoID(ctx); err != nil || again != name {
		t.Errorf("the repository was %s and is %s, %v", name, again, err)
	}
	if complete, _, err := n.Complete(ctx, pin); err != nil || complete || len(n.Damaged()) != 1 {
		t.Errorf("complete is %v, %v, with %d damaged blocks", complete, err, len(n.Damaged()))
	}
	other := start(t, testConfig(t))
	add(t, other, data, "pin=false&raw-leaves=true&chunker=size-65536")
	joinCluster(n, other)
	if err := n.Fetch(ctx, pin, []peer.AddrInfo{info(other)}, nil, nil); err != nil {
		t.Fatal(err)
	}
	if complete, missing, err := n.Complete(ctx, pin); err != nil || !complete || len(n.Damaged()) > 0 {
		t.Errorf("%s is missing still, %v", missing, err)
	}
	if err := errors.Join(n.Unpin(ctx, []cid.Cid{pin.Cid.Cid}), n.GC(ctx, nil)); err != nil {
		t.Fatal(err)
	}
	if stat, err := n.RepoStat(ctx); err != nil || stat.NumObjects > 5 {
		t.Errorf("after a collection there are %d blocks, %v", stat.NumObjects, err)
	}
}

// One check finds several corrupt leaves of a pin, so that one fetch repairs them all.
func TestCheckFindsSeveralCorruptBlocks(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	n, stop := startStoppable(t, c)
	data := random(t, 20<<20)
	pin := dataPin(add(t, n, data, "pin=false&raw-leaves=true&chunker=size-65536"))
	if err := n.Pin(ctx, []api.Pin{pin}); err != nil {
		t.Fatal(err)
	}
	stop()
	for _, place := range []int{5, 7, 11} {
		flip(t, c.Dir, "car", data[place<<20:][:64])
	}
	n = start(t, c)
	if complete, _, err := n.Complete(ctx, pin); err != nil || complete || len(n.Damaged()) != 3 {
		t.Errorf("complete is %v, %v, with %d damaged blocks of 3", complete, err, len(n.Damaged()))
	}
}

// An unreadable table blocks GC even after its blocks are repaired. An alert names the fix until a
// GC run succeeds.
func TestUnreadableTable(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	n, stop := startStoppable(t, c)
	garbage := make([]blocks.Block, 1000)
	for i := range garbage {
		garbage[i] = rawBlock(t, random(t, 500))
	}
	if err := n.PutBlocks(ctx, garbage); err != nil {
		t.Fatal(err)
	}
	stop()
	// The middle of the table holds only garbage.
	slices.SortFunc(garbage, func(a, b blocks.Block) int { return bytes.Compare(a.Cid().Hash(), b.Cid().Hash()) })
	bad := bytes.Clone(garbage[len(garbage)/2].RawData())
	flip(t, c.Dir, "sst", bad)
	n = startUnwatched(t, c)
	expectAlert := func(want bool) {
		t.Helper()
		found := n.Conditions()
		if is := len(found) == 1 && found[0].Name == api.AlertGC && strings.Contains(found[0].Message, "docs/operations/recovery.md"); is != want || !want && len(found) > 0 {
			t.Errorf("conditions are %+v", found)
		}
	}
	expectAlert(false)
	if err := n.GC(ctx, nil); err == nil {
		t.Error("a collection ended well")
	}
	expectAlert(true)
	n.gc.setLastErr(nil) // as the scheduler does below the watermark
	expectAlert(true)
	bad[len(bad)/2] ^= 4
	flip(t, c.Dir, "sst", bad)
	if err := n.GC(ctx, nil); err != nil {
		t.Error(err)
	}
	expectAlert(false)
}

// A corrupt block requested over bitswap or block transfer is not accepted, and its holder detects
// the corruption.
func TestCorruptBlockIsNotServed(t *testing.T) {
	slow.Test(t)
	for _, lends := range []bool{false, true} {
		ctx := testContext(t)
		c := testConfig(t)
		n, stop := startStoppable(t, c)
		data := random(t, 1<<20)
		pin := dataPin(add(t, n, data, "pin=false&raw-leaves=true&chunker=size-65536"))
		if err := n.Pin(ctx, []api.Pin{pin}); err != nil {
			t.Fatal(err)
		}
		stop()
		flip(t, c.Dir, "car", data[100<<10:][:64])
		n = start(t, c)
		asking := testConfig(t)
		asking.StallTimeout, asking.StallLimit = asking.StallTimeout/10, 2
		if lends {
			asking.Lend, _ = lending(n, -1)
		}
		other := start(t, asking)
		joinCluster(n, other)
		if err := other.Fetch(ctx, pin, []peer.AddrInfo{info(n)}, nil, nil); !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("a fetch of what is damaged, lent %v: %v", lends, err)
		}
		if got := n.Damaged(); len(got) != 1 || got[0] != rawBlock(t, data[64<<10:][:64<<10]).Cid() {
			t.Errorf("damaged are %v, lent %v", got, lends)
		}
	}
}

// protobufBlock is a dag-pb block with these links.
func protobufBlock(t testing.TB, links ...cid.Cid) blocks.Block {
	t.Helper()
	var data []byte
	for _, c := range links {
		data = append(append(data, 0x12, byte(2+c.ByteLen()), 0x0a, byte(c.ByteLen())), c.Bytes()...)
	}
	c, err := cid.V1Builder{Codec: cid.DagProtobuf, MhType: rawBlock(t, nil).Cid().Prefix().MhType}.Sum(data)
	if err != nil {
		t.Fatal(err)
	}
	b, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// INV-COPIES: the source of a pin may discard the content once the pin is complete.
func TestNewPinHashesStoredLeaves(t *testing.T) {
	c, data := testConfig(t), random(t, 174*chunk)
	c.StallTimeout, c.StallLimit = 50*time.Millisecond, 1
	n, stop := startStoppable(t, c)
	pin := dataPin(add(t, n, data, "pin=false&chunker=size-8192&raw-leaves=false"))
	stop()
	flip(t, c.Dir, "car", leafOf(data))
	if err := start(t, c).Fetch(testContext(t), pin, nil, nil, nil); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("the fetch of a DAG with a corrupt leaf ends with %v", err)
	}
}
