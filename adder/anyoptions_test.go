package adder

import (
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"mime/multipart"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/files"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/coreapi"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/coreiface/options"

	"github.com/holdfast-ipfs/holdfast/api"
)

// stat is the metadata that a client sends for a file or directory.
type stat struct {
	mode os.FileMode
	time time.Time
}

func (stat) Name() string         { return "" }
func (stat) Size() int64          { return 0 }
func (s stat) Mode() fs.FileMode  { return s.mode }
func (s stat) ModTime() time.Time { return s.time }
func (stat) IsDir() bool          { return false }
func (stat) Sys() any             { return nil }

// anyTree returns a small random directory.
func anyTree(rng *rand.Rand, depth int) files.Directory {
	entries := map[string]files.Node{}
	for n := range rng.IntN(14) {
		about := stat{mode: os.FileMode(rng.IntN(0o1000)), time: time.Unix(rng.Int64N(2e9), rng.Int64N(2)*7)}
		name := fmt.Sprint("entry ", n)
		switch kind := rng.IntN(8); {
		case kind == 0 && depth < 3:
			entries[name] = anyTree(rng, depth+1)
		case kind == 1:
			entries[name] = files.NewLinkFile("to "+name, about)
		case kind == 2:
			entries[name] = files.NewMapStatDirectory(nil, about)
		default:
			entries[name] = files.NewBytesStatFile(noise(rng.Uint64(), rng.IntN(1<<rng.IntN(13))), about)
		}
	}
	return files.NewMapStatDirectory(entries, stat{mode: 0o755, time: time.Unix(rng.Int64N(2e9), 0)})
}

// anyOptions returns equivalent random options for the adder and for Kubo.
func anyOptions(rng *rand.Rand) (api.AddParams, []options.UnixfsAddOption) {
	params, theirs := api.NewAddParams(), []options.UnixfsAddOption{options.Unixfs.Pin(false, "")}
	params.OnlyHash = true
	u := &params.Unixfs
	sometimes := func() bool { return rng.IntN(3) == 0 }
	choose := func(option options.UnixfsAddOption) { theirs = append(theirs, option) }
	params.Chunker = fmt.Sprint("size-", 50+rng.IntN(3000))
	choose(options.Unixfs.Chunker(params.Chunker))
	params.CidVersion = rng.IntN(2)
	choose(options.Unixfs.CidVersion(params.CidVersion))
	if sometimes() {
		params.Layout = "trickle"
		choose(options.Unixfs.Layout(options.TrickleLayout))
	}
	if sometimes() {
		u.Inline, u.InlineLimit = true, rng.IntN(maxIdentity+1)
		choose(options.Unixfs.Inline(true))
		choose(options.Unixfs.InlineLimit(u.InlineLimit))
	}
	if sometimes() {
		u.FileLinks = 2 + rng.IntN(8)
		choose(options.Unixfs.MaxFileLinks(u.FileLinks))
	}
	if sometimes() {
		u.DirectoryLinks = rng.IntN(8)
		choose(options.Unixfs.MaxDirectoryLinks(u.DirectoryLinks))
	}
	if sometimes() {
		u.HAMTFanout = 8 << rng.IntN(8)
		choose(options.Unixfs.MaxHAMTFanout(u.HAMTFanout))
	}
	if sometimes() {
		u.NoEmptyFolders = true
		choose(options.Unixfs.IncludeEmptyDirs(false))
	}
	by := rng.IntN(3)
	u.ShardBy = []string{"links", "block", "disabled"}[by]
	choose(options.Unixfs.SizeEstimationMode([]uio.SizeEstimationMode{uio.SizeEstimationLinks, uio.SizeEstimationBlock, uio.SizeEstimationDisabled}[by]))
	if sometimes() {
		u.KeepMode = true
		choose(options.Unixfs.PreserveMode(true))
	}
	if sometimes() {
		u.KeepMtime = true
		choose(options.Unixfs.PreserveMtime(true))
	}
	if sometimes() {
		u.Mode = os.FileMode(1 + rng.IntN(0o777))
		choose(options.Unixfs.Mode(u.Mode))
	}
	if sometimes() {
		seconds, nanoseconds := 1+rng.Int64N(2e9), rng.Uint32N(2)*5
		u.Mtime = time.Unix(seconds, int64(nanoseconds))
		choose(options.Unixfs.Mtime(seconds, nanoseconds))
	}
	params.RawLeaves = sometimes() && !u.KeepMode && !u.KeepMtime && u.Mode == 0 && u.Mtime.IsZero()
	choose(options.Unixfs.RawLeaves(params.RawLeaves))
	return params, theirs
}

// TestAnyOptions adds small trees with random options, here and in Kubo, and compares every CID.
func TestAnyOptions(t *testing.T) {
	node, err := core.NewNode(t.Context(), &core.BuildCfg{})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	kubo, err := coreapi.NewCoreAPI(node)
	if err != nil {
		t.Fatal(err)
	}
	seeds := uint64(150)
	if raced {
		seeds = 15
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			sent := func() (*multipart.Reader, api.AddParams, []options.UnixfsAddOption) {
				rng := rand.New(rand.NewPCG(seed, 0))
				params, theirs := anyOptions(rng)
				form := files.NewMultiFileReader(dir(map[string]files.Node{"tree": anyTree(rng, 0), "z": file([]byte("a file"))}), true, false)
				return multipart.NewReader(form, form.Boundary()), params, theirs
			}
			ours, params, _ := sent()
			outputs, err := newWorld(1).added(t.Context(), Config{}, ours, params)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, out := range outputs {
				got = append(got, fmt.Sprintf("%s %s %d", out.Name, out.Cid, out.Size))
			}
			upload, _, theirs := sent()
			want := addedByKubo(t, kubo, upload, theirs)
			slices.Sort(got)
			slices.Sort(want)
			if !slices.Equal(got, want) {
				t.Errorf("%+v\ngot\n%s\nwant\n%s", params.Unixfs, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		})
	}
}

func addedByKubo(t *testing.T, kubo coreiface.CoreAPI, upload *multipart.Reader, opts []options.UnixfsAddOption) []string {
	t.Helper()
	top, err := files.NewFileFromPartReader(upload, "multipart/form-data")
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	entries := top.Entries()
	for entries.Next() {
		events := make(chan any, 1<<10)
		if _, err := kubo.Unixfs().Add(t.Context(), entries.Node(), append(slices.Clone(opts), options.Unixfs.Events(events))...); err != nil {
			t.Fatal(err)
		}
		close(events)
		for event := range events {
			e := event.(*coreiface.AddEvent)
			name := entries.Name()
			if _, dir := entries.Node().(files.Directory); dir {
				name = strings.Trim(name+"/"+e.Name, "/")
			}
			out = append(out, fmt.Sprintf("%s %s %s", name, e.Path.RootCid(), e.Size))
		}
	}
	if err := entries.Err(); err != nil && err != io.EOF {
		t.Fatal(err)
	}
	return out
}
