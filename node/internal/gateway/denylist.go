package gateway

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/files"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/path/resolver"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/readahead"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
)

type filter struct{ denied *denylist.Lists }

// checkRequestPath is middleware that checks the URL path before anything is read. Responses such
// as 304 read no block and would otherwise escape the denylists.
func (b filteredBackend) checkRequestPath(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if b.checkPath(r.Context(), r.URL.Path) != nil {
			w.WriteHeader(http.StatusGone)
			return
		}
		requestFrom(r.Context()).path = r.URL.Path
		expect(r.Context(), r.URL.Path)
		next.ServeHTTP(w, r)
	})
}

// deny cancels the request if err is a denial, because boxo may ignore the error. It returns err.
func (r *request) deny(err error) error {
	if denial := (*denylist.Denial)(nil); errors.As(err, &denial) {
		r.denial.CompareAndSwap(nil, denial)
		r.cancel(err)
	}
	return err
}

// checkBlock counts a block as read and, in an archive, checks its entries.
func (r *request) checkBlock(b blocks.Block) error {
	if err := r.countRead(b.Cid(), len(b.RawData())); err != nil {
		return err
	}
	return r.deny(r.archive.Load().Read(b.Cid(), b.RawData()))
}

// filteredStore is a blockstore that refuses to read denied blocks.
type filteredStore struct {
	blockstore.Blockstore
	filter
}

func (s filteredStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := requestFrom(ctx).deny(s.denied.Block(c)); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err // the store ignores cancellation
	}
	logBlock(ctx, c)
	b, err := s.Blockstore.Get(ctx, c)
	if err == nil {
		err = requestFrom(ctx).checkBlock(b)
	}
	return b, err
}

// Put counts a fetched block as read. One that is not stored is fetched for every read, and so never
// passes through Get.
func (s filteredStore) Put(ctx context.Context, b blocks.Block) error {
	if err := requestFrom(ctx).checkBlock(b); err != nil {
		return err
	}
	return s.Blockstore.Put(ctx, b)
}

// filteredBackend applies the denylists to paths, including those reached through names and
// _redirects rules.
type filteredBackend struct {
	*boxo.BlocksBackend
	paced *boxo.BlocksBackend // for the content of files; see readahead.Pace
	filter
	noDNSLink *noDNSLinkCache
}

// checkPath checks a path against the denylists. With a trailing slash it also checks index.html,
// which is served.
func (b filteredBackend) checkPath(ctx context.Context, p string) error {
	err := b.denied.Path(p)
	if err == nil && strings.HasSuffix(p, "/") {
		err = b.checkIndex(ctx, p+"index.html")
	}
	return requestFrom(ctx).deny(err)
}

// checkRead checks a path that boxo reads against the denylists. Before it lists a directory, boxo
// tries its index.html, which is not denied if it does not exist.
func (b filteredBackend) checkRead(ctx context.Context, p string) error {
	if strings.HasSuffix(p, "/index.html") {
		return requestFrom(ctx).deny(b.checkIndex(ctx, p))
	}
	return b.checkPath(ctx, p)
}

// checkIndex returns the denial of an index.html unless the file is known not to exist, so that a
// rule for all files of a directory does not deny its listing.
func (b filteredBackend) checkIndex(ctx context.Context, p string) error {
	denial := b.denied.Path(p)
	if denial == nil || b.isAbsent(ctx, p) {
		return nil
	}
	return denial
}

// isAbsent reports whether path p certainly does not exist: a directory on it lacks the next name.
func (b filteredBackend) isAbsent(ctx context.Context, p string) bool {
	ctx, cancel := context.WithTimeout(ctx, boxo.DefaultRetrievalTimeout)
	defer cancel()
	parsed, err := path.NewPath(p)
	if err != nil {
		return false
	}
	immutable, err := path.NewImmutablePath(parsed)
	if parsed.Mutable() {
		immutable, _, _, err = b.BlocksBackend.ResolveMutable(ctx, parsed)
	}
	if err == nil {
		_, err = b.ResolvePath(ctx, immutable)
	}
	return errors.Is(err, &resolver.ErrNoLink{})
}

func (b filteredBackend) ResolveMutable(ctx context.Context, p path.Path) (path.ImmutablePath, time.Duration, time.Time, error) {
	to, ttl, changed, err := b.BlocksBackend.ResolveMutable(ctx, p)
	if err == nil {
		err = b.checkPath(ctx, to.String())
		expect(ctx, to.String())
	}
	for _, via := range requestFrom(ctx).via {
		if err == nil {
			err = b.checkPath(ctx, via)
		}
	}
	return to, ttl, changed, err
}

// ResolvePath also checks the block at the end of the path, which is not read when a cache revalidates its copy.
func (b filteredBackend) ResolvePath(ctx context.Context, p path.ImmutablePath) (boxo.ContentPathMetadata, error) {
	resolved, err := b.BlocksBackend.ResolvePath(ctx, p)
	if err == nil {
		err = requestFrom(ctx).deny(b.denied.Block(resolved.LastSegment.RootCid()))
	}
	return resolved, err
}

func (b filteredBackend) Get(ctx context.Context, p path.ImmutablePath,
	ranges ...boxo.ByteRange) (boxo.ContentPathMetadata, *boxo.GetResponse, error) {
	growStack()
	if err := b.checkRead(ctx, p.String()); err != nil {
		return boxo.ContentPathMetadata{}, nil, err
	}
	return b.paced.Get(ctx, p, ranges...)
}

func (b filteredBackend) Head(ctx context.Context, p path.ImmutablePath) (boxo.ContentPathMetadata, *boxo.HeadResponse, error) {
	if err := b.checkRead(ctx, p.String()); err != nil {
		return boxo.ContentPathMetadata{}, nil, err
	}
	return b.BlocksBackend.Head(ctx, p)
}

// checkTree checks a request for an archive of p, to which its path has resolved.
func (b filteredBackend) checkTree(ctx context.Context, p path.ImmutablePath) error {
	r, archive := requestFrom(ctx), b.denied.NewArchive()
	if err := cmp.Or(archive.Path(r.path), archive.Path(p.String())); err != nil || archive == nil {
		return r.deny(err)
	}
	for _, via := range r.via {
		if err := archive.Path(via); err != nil {
			return r.deny(err)
		}
	}
	resolved, err := b.ResolvePath(ctx, p)
	if errors.Is(err, &resolver.ErrNoLink{}) {
		return nil // boxo responds, for a CAR with the blocks that prove the absence
	} else if err != nil {
		return err
	}
	r.archive.Store(archive)
	return r.deny(archive.Root(resolved.LastSegment.RootCid()))
}

func (b filteredBackend) GetAll(ctx context.Context, p path.ImmutablePath) (boxo.ContentPathMetadata, files.Node, error) {
	if err := b.checkTree(ctx, p); err != nil {
		return boxo.ContentPathMetadata{}, nil, err
	}
	readahead.ReadsWhole(ctx)
	return b.paced.GetAll(ctx, p)
}

func (b filteredBackend) GetCAR(ctx context.Context, p path.ImmutablePath, params boxo.CarParams) (boxo.ContentPathMetadata, io.ReadCloser, error) {
	requestFrom(ctx).car.Store(true)
	if params.Scope == boxo.DagScopeAll {
		if err := b.checkTree(ctx, p); err != nil {
			return boxo.ContentPathMetadata{}, nil, err
		}
		readahead.ReadsWhole(ctx)
	}
	meterCAR(ctx, params)
	resolved, car, err := b.BlocksBackend.GetCAR(ctx, p, params)
	if err != nil {
		return resolved, nil, err
	}
	if err := b.checkCARRoot(ctx, resolved.LastSegment.RootCid()); err != nil {
		return resolved, nil, cmp.Or(err, car.Close())
	}
	return resolved, car, nil
}
