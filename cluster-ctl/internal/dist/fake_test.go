package dist

import (
	"context"
	"errors"
	"io"
	"iter"
	"maps"
	"mime"
	"mime/multipart"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	car "github.com/ipld/go-car/v2"

	"github.com/holdfast-ipfs/holdfast/api"
)

const fakeName = "/ipns/k51example"

// store is the state of a fake cluster, which reads uploads with boxo and go-car.
type store struct {
	dag ipld.DAGService

	mu       sync.Mutex
	pins     map[api.Cid]api.Pin
	writes   int64
	name     api.Name
	targets  []api.Path // every target that the name has had
	received uint64     // bytes of blocks
}

func newStore() *store { return &store{dag: mdtest.Mock(), pins: map[api.Cid]api.Pin{}} }

// fakeCluster is one publisher's connection to a store.
type fakeCluster struct {
	*store
	// before, if set, runs before each request for pins or names, and can fail it.
	before func() error
}

func (s *store) site(before func() error) Site {
	return Site{Cluster: fakeCluster{s, before}, Name: "releases"}
}

// locked runs a request for pins or names.
func (f fakeCluster) locked(request func() error) error {
	if f.before != nil {
		if err := f.before(); err != nil {
			return err
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return request()
}

func (f fakeCluster) Add(ctx context.Context, body io.Reader, contentType string, params api.AddParams, _ func(api.AddedOutput) error) error {
	_, media, _ := mime.ParseMediaType(contentType)
	part, err := multipart.NewReader(body, media["boundary"]).NextPart()
	if err != nil {
		return err
	}
	blocks, err := car.NewBlockReader(part)
	for err == nil {
		err = f.addBlock(ctx, blocks)
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	if err := merkledag.Walk(ctx, merkledag.GetLinksDirect(f.dag), blocks.Roots[0], cid.NewSet().Visit); err != nil {
		return err
	}
	_, err = f.Pin(ctx, api.NewCid(blocks.Roots[0]), params.PinOptions)
	return err
}

func (s *store) addBlock(ctx context.Context, from *car.BlockReader) error {
	block, err := from.Next()
	if err != nil {
		return err
	}
	decoded, err := merkledag.DecodeProtobufBlock(block)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.received += uint64(len(block.RawData()))
	return s.dag.Add(ctx, decoded)
}

func (f fakeCluster) Pin(_ context.Context, id api.Cid, options api.PinOptions) (api.PinResult, error) {
	return api.PinResult{}, f.locked(func() error {
		f.writes++
		f.pins[id] = api.Pin{Cid: id, PinOptions: options, Timestamp: time.Unix(f.writes, 0)}
		return nil
	})
}

func (f fakeCluster) Unpin(_ context.Context, id api.Cid) (api.PinResult, error) {
	return api.PinResult{}, f.locked(func() error {
		delete(f.pins, id)
		return nil
	})
}

func (f fakeCluster) Allocations(_ context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	var pins []api.Pin
	err := f.locked(func() error {
		pins = slices.SortedFunc(maps.Values(f.pins), func(a, b api.Pin) int { return strings.Compare(a.Cid.String(), b.Cid.String()) })
		return nil
	})
	return sequence(slices.DeleteFunc(pins, func(pin api.Pin) bool { return !filter.Selects(pin) }), err)
}

func sequence[T any](items []T, err error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for _, item := range items {
			if !yield(item, nil) {
				return
			}
		}
		if err != nil {
			yield(*new(T), err)
		}
	}
}

func (f fakeCluster) Name(context.Context, string) (name api.Name, err error) {
	err = f.locked(func() error {
		if name = f.name; name.Name == "" {
			return api.ErrNotFound
		}
		return nil
	})
	return name, err
}

func (f fakeCluster) PublishName(_ context.Context, key string, update api.NameUpdate) (name api.Name, err error) {
	err = f.locked(func() error {
		if f.name.Name == "" {
			f.name = api.Name{Key: key, Name: fakeName}
		}
		if update.Cid.Defined() {
			if update.Previous != f.name.Path {
				return api.ErrConflict
			}
			f.name.Path = api.Path("/ipfs/" + update.Cid.String())
			f.targets = append(f.targets, f.name.Path)
		}
		name = f.name
		return nil
	})
	return name, err
}

func (s *store) resolve(ctx context.Context, path string) (ipld.Node, error) {
	s.mu.Lock()
	path = strings.Replace(path, fakeName, string(s.name.Path), 1)
	s.mu.Unlock()
	names := strings.Split(strings.TrimPrefix(path, "/ipfs/"), "/")
	root, err := cid.Decode(names[0])
	if err != nil {
		return nil, err
	}
	at, err := s.dag.Get(ctx, root)
	for _, name := range names[1:] {
		if err == nil {
			at, err = at.(*merkledag.ProtoNode).GetLinkedNode(ctx, s.dag, name)
		}
	}
	return at, err
}

func (s *store) Stat(ctx context.Context, path string) (api.Entry, error) {
	at, err := s.resolve(ctx, path)
	if err != nil {
		return api.Entry{}, err
	}
	entry := api.Entry{Cid: api.NewCid(at.Cid()), Type: api.EntryFile}
	if fs, err := unixfs.ExtractFSNode(at); err == nil && fs.IsDir() {
		entry.Type = api.EntryDirectory
	}
	entry.Size, err = at.Size()
	return entry, err
}

func (s *store) List(ctx context.Context, path string, _ api.Page) iter.Seq2[api.Entry, error] {
	dir, err := s.resolve(ctx, path)
	var entries []api.Entry
	for i := 0; err == nil && i < len(dir.Links()); i++ {
		var entry api.Entry
		entry, err = s.Stat(ctx, dir.Links()[i].Cid.String())
		entry.Name = dir.Links()[i].Name
		entries = append(entries, entry)
	}
	return sequence(entries, err)
}

func (s *store) ReadFile(ctx context.Context, path string, _, _ uint64) (api.Download, error) {
	at, err := s.resolve(ctx, path)
	if err != nil {
		return api.Download{}, err
	}
	file, err := uio.NewDagReader(ctx, at, s.dag)
	return api.Download{ReadCloser: file}, err
}

func (fakeCluster) Now(context.Context) (time.Time, error) { return time.Now(), nil }
