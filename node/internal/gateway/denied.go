package gateway

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/ipfs/boxo/blockstore"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/path/resolver"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
)

// filter ends requests that meet what is denied.
type filter struct{ denied *denylist.Lists }

// before checks what is asked for: nothing may be read for it, and answers such as
// "not modified" would read nothing.
func (b filteredBackend) before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if b.path(r.Context(), r.URL.Path) != nil {
			w.WriteHeader(http.StatusGone)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// deny ends the request if there is a denial, whatever the reader of a block makes of
// the error.
func (r *request) deny(err error) error {
	if denial := (*denylist.Denial)(nil); errors.As(err, &denial) {
		r.denial.CompareAndSwap(nil, denial)
		r.fail(err)
	}
	return err
}

// filtered is a store whose denied blocks cannot be read.
type filtered struct {
	blockstore.Blockstore
	filter
}

func (s filtered) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := from(ctx).deny(s.denied.Block(c)); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err // the store would not ask
	}
	b, err := s.Blockstore.Get(ctx, c)
	if err == nil {
		err = from(ctx).again(c, len(b.RawData()))
	}
	return b, err
}

// filteredBackend checks the paths that others lead to: names, and lines of _redirects.
type filteredBackend struct {
	*boxo.BlocksBackend
	filter
	plain *plainHosts
}

// path checks a requested path. With a trailing slash, a directory shows its index.html.
func (b filteredBackend) path(ctx context.Context, p string) error {
	err := b.denied.Path(p)
	if err == nil && strings.HasSuffix(p, "/") {
		err = b.index(ctx, p+"index.html")
	}
	return from(ctx).deny(err)
}

// read checks a path that boxo reads. Before it lists a directory, boxo tries its index.html.
func (b filteredBackend) read(ctx context.Context, p string) error {
	if strings.HasSuffix(p, "/index.html") {
		return from(ctx).deny(b.index(ctx, p))
	}
	return b.path(ctx, p)
}

// index returns the denial of an index.html unless the file is known not to exist, so that
// a rule for all files of a directory does not deny its listing.
func (b filteredBackend) index(ctx context.Context, p string) error {
	denial := b.denied.Path(p)
	if denial == nil || b.absent(ctx, p) {
		return nil
	}
	return denial
}

// absent reports whether a directory on the path was read and lacks the next name.
func (b filteredBackend) absent(ctx context.Context, p string) bool {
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
		err = b.path(ctx, to.String())
	}
	return to, ttl, changed, err
}

func (b filteredBackend) Get(ctx context.Context, p path.ImmutablePath, ranges ...boxo.ByteRange) (boxo.ContentPathMetadata, *boxo.GetResponse, error) {
	if err := b.read(ctx, p.String()); err != nil {
		return boxo.ContentPathMetadata{}, nil, err
	}
	return b.BlocksBackend.Get(ctx, p, ranges...)
}

func (b filteredBackend) Head(ctx context.Context, p path.ImmutablePath) (boxo.ContentPathMetadata, *boxo.HeadResponse, error) {
	if err := b.read(ctx, p.String()); err != nil {
		return boxo.ContentPathMetadata{}, nil, err
	}
	return b.BlocksBackend.Head(ctx, p)
}

// refusable is an answer that becomes a refusal if something denied was met before
// it began, or says what is missing.
type refusable struct {
	http.ResponseWriter
	asked          *request
	begun, refused bool
}

func (a *refusable) WriteHeader(status int) {
	if a.begun || status < http.StatusOK {
		a.ResponseWriter.WriteHeader(status)
		return
	}
	a.begun = true
	a.asked.answered()
	denial, missed, text := a.asked.denial.Load(), a.asked.missed(), ""
	switch {
	case denial != nil:
		text, status = denial.Error(), denial.Status
	case missed != nil && status == http.StatusInternalServerError:
		// boxo forgets why when it reads ahead.
		text, status = missed.Error(), api.CodeOf(missed).HTTPStatus()
		if ipld.IsNotFound(missed) {
			status = http.StatusNotFound
		}
	default:
		a.ResponseWriter.WriteHeader(status)
		return
	}
	a.refused = true
	for name := range a.Header() { // what describes the content, or has it kept for ever
		if !strings.HasPrefix(name, "Access-Control-") {
			a.Header().Del(name)
		}
	}
	a.Header().Set("Cache-Control", "no-store") // lists change, and peers come back
	http.Error(a.ResponseWriter, text, status)
}

func (a *refusable) Write(data []byte) (int, error) {
	if !a.begun {
		a.WriteHeader(http.StatusOK)
	}
	if a.refused {
		return len(data), nil
	}
	return a.ResponseWriter.Write(data)
}

// Flush sends what was written.
func (a *refusable) Flush() {
	if !a.begun {
		a.WriteHeader(http.StatusOK)
	}
	_ = http.NewResponseController(a.ResponseWriter).Flush() // a client that went away ends the context
}

// ReadFrom keeps the way of files into the network short.
func (a *refusable) ReadFrom(r io.Reader) (int64, error) {
	if !a.begun {
		a.WriteHeader(http.StatusOK)
	}
	if a.refused {
		return io.Copy(io.Discard, r)
	}
	return io.Copy(a.ResponseWriter, r)
}

// Unwrap is for http.ResponseController.
func (a *refusable) Unwrap() http.ResponseWriter { return a.ResponseWriter }
