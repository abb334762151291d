package dev

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"testing"
	"testing/iotest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// randomFile is a pinned file without repeated blocks.
type randomFile struct {
	root api.Cid
	data []byte
}

func (c tenant) addRandom(size int, options api.PinOptions) randomFile {
	f, params := randomFile{data: make([]byte, size)}, api.NewAddParams()
	must(rand.NewChaCha8([32]byte{byte(size)}).Read(f.data))(c.t)
	options.Mode = params.Mode
	params.PinOptions = options
	files := client.Files{Paths: []string{"-"}, Stdin: bytes.NewReader(f.data)}
	must(0, c.AddPaths(c.t.Context(), files, params, func(out api.AddedOutput) error { f.root = out.Cid; return nil }))(c.t)
	return f
}

func (c tenant) wantFile(f randomFile) {
	c.t.Helper()
	file := must(c.ReadFile(c.t.Context(), f.root.String(), 0, 0))(c.t)
	defer file.Close()
	if !bytes.Equal(must(io.ReadAll(file))(c.t), f.data) {
		c.t.Errorf("%s has other content", f.root)
	}
}

// intercepted passes the body of each request with content, and its number, to send.
type intercepted struct {
	*client.Client
	send  func(request int, body io.Reader) (api.RestoreResult, error)
	sizes []int
}

func (c *intercepted) RestoreContent(_ context.Context, body io.Reader) (api.RestoreResult, error) {
	data, err := io.ReadAll(body)
	if err != nil {
		return api.RestoreResult{}, err
	}
	c.sizes = append(c.sizes, len(data))
	return c.send(len(c.sizes), bytes.NewReader(data))
}

const resumedBytes = 24 << 20

// resumption is a snapshot of a file, and two peers of a cluster that lacks it.
type resumption struct {
	*backedUp
	file        randomFile
	first, next tenant
}

func newResumption(t *testing.T, source tenant, options api.PinOptions) (r resumption) {
	r.file = source.addRandom(resumedBytes, options)
	r.backedUp = snapshotOf(t, source)
	source.unpin(r.file.root)
	return r
}

func (r resumption) intoNewCluster(t *testing.T, size int) resumption {
	peers := startPeersWith(t, size, freeShift(t, size), nil)
	newTenant(t, peers[0], api.DefaultNamespace, api.NamespaceChange{})
	r.first, r.next = connectAs(t, peers[0], api.Token{}), connectAs(t, peers[size-1], api.Token{})
	return r
}

// cut breaks off a request shortly before its end.
func (r resumption) cut(body io.Reader) (api.RestoreResult, error) {
	body = io.MultiReader(io.LimitReader(body, resumedBytes-1<<20), iotest.ErrReader(io.ErrClosedPipe))
	return r.first.In(api.AllNamespaces).RestoreContent(r.first.t.Context(), body)
}

func (r resumption) pass(_ int, body io.Reader) (api.RestoreResult, error) {
	return r.next.In(api.AllNamespaces).RestoreContent(r.next.t.Context(), body)
}

func (r resumption) interruptRun(t *testing.T) {
	to := &intercepted{Client: r.first.In(api.AllNamespaces), send: func(_ int, body io.Reader) (api.RestoreResult, error) {
		_, _ = r.cut(body)
		return api.RestoreResult{}, api.Errorf(api.CodeInternal, "killed")
	}}
	if _, _, err := r.restore(t, to, restore.Options{SkipTokens: true}); err == nil || to.sizes[0] < resumedBytes {
		t.Fatalf("the first run has sent %v bytes, and ended with %v", to.sizes, err)
	}
}

// finish restores the file, reads it, and returns the size of the last request.
func (r resumption) finish(t *testing.T, send func(int, io.Reader) (api.RestoreResult, error)) int {
	t.Helper()
	to := &intercepted{Client: r.next.In(api.AllNamespaces), send: send}
	var done, total uint64
	summary, failures, err := r.restore(t, to, restore.Options{SkipTokens: true, Progress: func(d, of uint64) { done, total = d, of }})
	if err != nil || summary.Pinned != 1 || done != total {
		t.Fatalf("got %+v, %v, %v, with %d of %d bytes", summary, failures, err, done, total)
	}
	t.Logf("requests of %v bytes", to.sizes)
	r.next.wantFile(r.file)
	return to.sizes[len(to.sizes)-1]
}

func TestRestoreResumesInsideAPin(t *testing.T) {
	slow.Test(t)
	source := resumption{}.intoNewCluster(t, 3).first
	for name, options := range map[string]api.PinOptions{
		"whole":   {ReplicationFactorMin: 1, ReplicationFactorMax: 1},
		"sharded": {ReplicationFactorMin: 1, ReplicationFactorMax: 1, Shard: true, ShardSize: 4 << 20},
		"coded":   {Erasure: "2+1", ShardSize: 2 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			r := newResumption(t, source, options).intoNewCluster(t, 3)
			retried := r.finish(t, func(request int, body io.Reader) (api.RestoreResult, error) {
				if request == 1 {
					return r.cut(body)
				}
				return r.pass(request, body)
			})
			r = r.intoNewCluster(t, 3)
			r.interruptRun(t)
			if again := r.finish(t, r.pass); max(retried, again) > resumedBytes*3/4 { // buffers and queues are lost
				t.Errorf("of %d bytes, a retry has sent %d and a second run %d", resumedBytes, retried, again)
			}
		})
	}
}

// withoutLookup is a peer of an earlier release.
type withoutLookup struct{ *client.Client }

func (withoutLookup) RestoreBlocks(context.Context, []api.Cid) ([]api.Cid, error) {
	return nil, api.ErrNotFound
}

func TestRestoreThatCannotResumeSendsEverything(t *testing.T) {
	slow.Test(t)
	source, _ := newRestoreTarget(t)
	r := newResumption(t, source, api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1})
	for name, send := range map[string]func(int, io.Reader) (api.RestoreResult, error){
		"a GC after the lookup": func(request int, body io.Reader) (api.RestoreResult, error) {
			if request == 1 {
				r.first.call(r.first.peer.REST, "POST", "/ipfs/gc", "")
			}
			return r.pass(request, body)
		},
		"an earlier release behind a load balancer": func(request int, body io.Reader) (api.RestoreResult, error) {
			var read bytes.Buffer
			for _, err := range must(wire.Read(io.TeeReader(body, &read)))(t).Blocks(func([]api.Block) error { return api.ErrInvalid }) {
				if err != nil {
					return api.RestoreResult{}, err
				}
			}
			return r.pass(request, &read)
		},
	} {
		r = r.intoNewCluster(t, 1)
		r.interruptRun(t)
		if sent := r.finish(t, send); sent < resumedBytes {
			t.Errorf("with %s, the last request had only %d bytes", name, sent)
		}
	}
	summary, failures, err := r.restore(t, withoutLookup{r.intoNewCluster(t, 1).next.In(api.AllNamespaces)}, restore.Options{SkipTokens: true})
	if err != nil || summary.Pinned != 1 {
		t.Errorf("got %+v, %v, %v", summary, failures, err)
	}
}
