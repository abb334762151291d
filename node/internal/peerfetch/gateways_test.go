package peerfetch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	car "github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
)

// gatewayRig serves a tree of 85 blocks without sockets. The host "good" is a correct gateway, and fault
// answers for every other.
type gatewayRig struct {
	*Gateways
	t        testing.TB
	root     cid.Cid
	nodes    map[cid.Cid]ipld.Node
	urls     sourcegateway.List
	fault    gatewayFault
	log      bytes.Buffer
	requests atomic.Int64
}

// gatewayFault changes a correct response.
type gatewayFault func(*gatewayRig, *http.Request, *http.Response) error

const treeBlocks = 1 + 4 + 16 + 64

func newGatewayRig(t testing.TB, fault gatewayFault, hosts ...string) *gatewayRig {
	r := &gatewayRig{t: t, nodes: map[cid.Cid]ipld.Node{}, fault: fault}
	for _, host := range hosts {
		r.urls = append(r.urls, "https://me:SECRET@"+host+"?token=SECRET")
	}
	r.Gateways = NewGateways(r.urls, slog.New(slog.NewTextHandler(&r.log, nil)))
	r.client.Transport, r.root = r, r.grow(3).Cid()
	return r
}

func (r *gatewayRig) check(err error) {
	if err != nil {
		r.t.Error(err)
	}
}

func (r *gatewayRig) grow(levels int) (node ipld.Node) {
	node = merkledag.NewRawNode(fmt.Appendf(nil, "%1000d", len(r.nodes)))
	if levels > 0 {
		inner := new(merkledag.ProtoNode)
		for range 4 {
			r.check(inner.AddNodeLink("", r.grow(levels-1)))
		}
		node = inner
	}
	r.nodes[node.Cid()] = node
	return node
}

func (r *gatewayRig) below(c cid.Cid) []blocks.Block {
	all := []blocks.Block{r.nodes[c]}
	for _, link := range r.nodes[c].Links() {
		all = append(all, r.below(link.Cid)...)
	}
	return all
}

func (r *gatewayRig) encode(all []blocks.Block) []byte {
	var out bytes.Buffer
	writer, err := storage.NewWritable(&out, []cid.Cid{r.root}, car.WriteAsCarV1(true), car.AllowDuplicatePuts(true))
	r.check(err)
	for _, b := range all {
		r.check(writer.Put(context.Background(), b.Cid().KeyString(), b.RawData()))
	}
	return out.Bytes()
}

func bodyOf(data []byte) io.ReadCloser { return io.NopCloser(bytes.NewReader(data)) }
func wantsCAR(q *http.Request) bool    { return q.URL.Query().Get("format") == formatCAR }

func (r *gatewayRig) cidOf(q *http.Request) cid.Cid {
	if c, err := cid.Decode(path.Base(q.URL.Path)); err == nil && r.nodes[c] != nil {
		return c
	}
	return r.root
}

func (r *gatewayRig) RoundTrip(q *http.Request) (*http.Response, error) {
	r.requests.Add(1)
	if _, password, _ := q.BasicAuth(); password != "SECRET" || q.URL.Query().Get("token") != "SECRET" {
		r.t.Errorf("no credentials for %s", q.URL)
	}
	a := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, ContentLength: -1, Body: bodyOf(r.nodes[r.cidOf(q)].RawData())}
	if wantsCAR(q) {
		a.Body = bodyOf(r.encode(r.below(r.cidOf(q))))
	}
	if q.URL.Host != "good" {
		if err := r.fault(r, q, a); err != nil {
			return nil, err
		}
	}
	return a, nil
}

// readAll requires the entire tree.
func (r *gatewayRig) readAll() {
	reader := r.NewReader("", true)
	defer reader.Release()
	walk, err := dag.NewWalk(r.root, -1)
	r.check(err)
	for c, ok := walk.Next(); ok; c, ok = walk.Next() {
		b := reader.Get(r.t.Context(), c, func() []cid.Cid { return walk.Peek(0, sourcegateway.Lookahead) })
		if b == nil || b.Cid() != c || !bytes.Equal(b.RawData(), r.nodes[c].RawData()) {
			r.t.Errorf("got %v for %s: %s", b, c, reader.Problems())
			return
		}
		r.check(walk.Visit(b))
	}
}

func onCARs(fault gatewayFault) gatewayFault {
	return func(r *gatewayRig, q *http.Request, a *http.Response) error {
		if wantsCAR(q) {
			return fault(r, q, a)
		}
		return nil
	}
}

func editedCAR(edit func([]blocks.Block) []blocks.Block) gatewayFault {
	return onCARs(func(r *gatewayRig, q *http.Request, a *http.Response) error {
		a.Body = bodyOf(r.encode(edit(r.below(r.cidOf(q)))))
		return nil
	})
}

func answering(status int, header http.Header, body []byte) gatewayFault {
	return func(_ *gatewayRig, _ *http.Request, a *http.Response) error {
		a.StatusCode, a.Header, a.Body = status, header, bodyOf(body)
		return nil
	}
}

func stallingBody(_ *gatewayRig, q *http.Request, a *http.Response) error {
	rest, end := io.Pipe()
	context.AfterFunc(q.Context(), func() { end.CloseWithError(context.Canceled) })
	a.Body = io.NopCloser(io.MultiReader(io.LimitReader(a.Body, 100), rest))
	return nil
}

func TestGatewayCARs(t *testing.T) {
	foreign := blocks.Block(merkledag.NewRawNode(make([]byte, 1<<20)))
	for name, test := range map[string]struct {
		fault    gatewayFault
		requests int64 // at most
	}{
		"correct":       {editedCAR(slices.Clone), 2},
		"foreign block": {editedCAR(func(all []blocks.Block) []blocks.Block { return slices.Insert(all, 2, foreign) }), 2},
		"only foreign":  {editedCAR(func([]blocks.Block) []blocks.Block { return slices.Repeat([]blocks.Block{foreign}, 6) }), treeBlocks + 3},
		"reversed":      {editedCAR(func(all []blocks.Block) []blocks.Block { slices.Reverse(all); return all }), treeBlocks + 1},
		"unsupported":   {onCARs(answering(http.StatusNotAcceptable, nil, nil)), treeBlocks + maxCARFailures},
		"stalling":      {onCARs(stallingBody), treeBlocks + maxCARFailures},
		"cut": {onCARs(func(_ *gatewayRig, _ *http.Request, a *http.Response) error {
			a.Body = io.NopCloser(io.LimitReader(a.Body, 30_000))
			return nil
		}), 12},
		"forged": {editedCAR(func(all []blocks.Block) []blocks.Block {
			all[len(all)-1], _ = blocks.NewBlockWithCid([]byte("forged"), all[len(all)-1].Cid())
			return all
		}), 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newGatewayRig(t, test.fault, "odd")
			if r.readAll(); r.requests.Load() > test.requests || t.Failed() {
				t.Errorf("%s: %d requests, want at most %d", name, r.requests.Load(), test.requests)
			}
		})
	}
}

// A failing gateway is explained without its credentials, and delays the next one only once.
func TestFailingGateways(t *testing.T) {
	for want, fault := range map[string]gatewayFault{
		"does not accept connections": func(_ *gatewayRig, q *http.Request, _ *http.Response) error {
			return &net.OpError{Op: "dial", Err: errors.New(q.URL.String())}
		},
		"sent nothing for": func(_ *gatewayRig, q *http.Request, _ *http.Response) error {
			<-q.Context().Done()
			return q.Context().Err()
		},
		"sent nothing for 35s":          stallingBody,
		"answered 401 Unauthorized":     answering(401, nil, []byte("SECRET")),
		"answered 503":                  answering(503, nil, nil),
		"sent data that does not match": answering(200, nil, []byte("<html>")),
		"sent more than 2 MiB":          answering(200, nil, make([]byte, MaxGatewayBlock+1)),
		"answered 429 Too Many Requests and asks to wait until 2000-01-01T01:00:00Z": answering(429, http.Header{"Retry-After": {"3600"}}, nil),
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newGatewayRig(t, fault, "odd")
			ctx, cancel := context.WithTimeout(t.Context(), sourcegateway.Timeout+5*time.Second)
			defer cancel()
			reader := r.NewReader("", true)
			found := reader.Find(ctx, []cid.Cid{r.root}, r.root)
			reader.Release()
			if got := reader.Problems(); found.Defined() || !strings.HasPrefix(got, "source gateway 1 "+want) ||
				strings.Contains(got+r.log.String(), "SECRET") || r.requests.Load() > 6 {
				t.Errorf("%s: %q after %d requests; log: %s", want, got, r.requests.Load(), &r.log)
			}
			r, began := newGatewayRig(t, fault, "odd", "good"), time.Now()
			r.readAll()
			if r.readAll(); time.Since(began) > hedgeDelay {
				t.Errorf("%s: two pins took %s", want, time.Since(began))
			}
		})
	}
}

func TestNextGatewayTakesOverACAR(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if newGatewayRig(t, onCARs(stallingBody), "odd", "good").readAll(); time.Since(began) != hedgeDelay {
			t.Errorf("took %s", time.Since(began))
		}
	})
}

func TestRetryAfterHoldsAllPins(t *testing.T) {
	for _, status := range []int{429, 503} {
		for _, header := range []http.Header{
			{"Retry-After": {"90"}},
			{"Retry-After": {"Sat, 01 Jan 2000 00:01:30 GMT"}},
			{"Retry-After": {"Sun, 02 Jan 2000 00:01:30 GMT"}, "Date": {"Sun, 02 Jan 2000 00:00:00 GMT"}},
		} {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				r := newGatewayRig(t, func(r *gatewayRig, _ *http.Request, a *http.Response) error {
					if r.requests.Load() == 1 {
						a.StatusCode, a.Header = status, header
					} else if time.Since(began) != 90*time.Second {
						t.Errorf("%d %v: a request after %s", status, header, time.Since(began))
					}
					return nil
				}, "odd")
				var pins sync.WaitGroup
				pins.Go(r.readAll)
				synctest.Wait()
				pins.Go(r.readAll)
				pins.Wait()
			})
		}
	}
}

func TestGatewayRedirects(t *testing.T) {
	for to, followed := range map[string]bool{
		"/ipfs/CID/": true, "https://CID.ipfs.odd/": true,
		"/admin": false, "/ipfs/CID/../../admin": false, "/ipfs/bafkqaaa": false, "https://CID.ipfs.odd/admin": false,
		"http://odd/ipfs/CID": false, "https://odd:5001/ipfs/CID": false, "https://other/ipfs/CID": false, "https://CID.ipfs.odd.other/": false,
	} {
		r := newGatewayRig(t, func(r *gatewayRig, _ *http.Request, a *http.Response) error {
			if r.requests.Load() == 1 {
				a.StatusCode = http.StatusFound
				a.Header.Set("Location", strings.ReplaceAll(to, "CID", cid.NewCidV1(cid.DagProtobuf, r.root.Hash()).String()))
			}
			return nil
		}, "odd")
		_, err := r.listed()[0].block(t.Context(), "", r.root)
		if followed && err != nil || !followed && (describe(err) != errRedirect || r.requests.Load() != 1) {
			t.Errorf("%s: %v after %d requests", to, err, r.requests.Load())
		}
	}
}

// bitswapOf has all blocks of a rig except the root.
type bitswapOf struct {
	exchange.Fetcher
	rig *gatewayRig
}

func (b bitswapOf) GetBlocks(_ context.Context, wanted []cid.Cid) (<-chan blocks.Block, error) {
	out := make(chan blocks.Block, len(wanted))
	for _, c := range wanted {
		if c != b.rig.root {
			out <- b.rig.nodes[c]
		}
	}
	return out, nil
}

func TestBitswapTakesOverAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newGatewayRig(t, onCARs(stallingBody), "odd"), time.Now()
		var order sourcegateway.Order
		fetcher := r.NewFetcher("", r.root, func() exchange.Fetcher { return bitswapOf{rig: r} }, noMemberHas, &order)
		defer fetcher.Close()
		for i, b := range r.below(r.root) {
			if _, err := fetcher.GetBlock(t.Context(), b.Cid()); err != nil || order.Strict() != (i == 0) {
				t.Fatalf("block %d: strict: %t, %v", i, order.Strict(), err)
			}
		}
		if time.Since(began) != ProbeInterval {
			t.Errorf("took %s", time.Since(began))
		}
	})
}

// No CAR keeps a reader from returning the right blocks.
func FuzzGatewayCAR(f *testing.F) {
	r := newGatewayRig(f, nil, "good")
	f.Add(r.encode(r.below(r.root)[:5]))
	f.Add([]byte("\xff\xff\xff\xff\x0f"))
	f.Fuzz(func(t *testing.T, data []byte) { newGatewayRig(t, onCARs(answering(200, nil, data)), "odd").readAll() })
}

func noMemberHas(context.Context, []cid.Cid) Finding { return Finding{Denied: true} }

func TestStreamWaitsForSlowMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newGatewayRig(t, nil, "good")
		fetcher := r.NewFetcher("", r.root, func() exchange.Fetcher { return bitswapOf{rig: r} }, func(context.Context, []cid.Cid) Finding {
			time.Sleep(time.Minute)
			return Finding{Block: r.nodes[r.root]}
		}, new(sourcegateway.Order))
		defer fetcher.Close()
		if _, err := fetcher.GetBlock(t.Context(), r.root); err != nil || r.requests.Load() > 0 {
			t.Errorf("%d requests: %v", r.requests.Load(), err)
		}
	})
}

func TestMissingCIDsDelayNoOtherCustomer(t *testing.T) {
	lost := merkledag.NewRawNode([]byte("lost")).Cid()
	for name, fault := range map[string]gatewayFault{
		"503": answering(503, nil, nil),
		"silence": func(_ *gatewayRig, q *http.Request, _ *http.Response) error {
			<-q.Context().Done()
			return q.Context().Err()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newGatewayRig(t, func(r *gatewayRig, q *http.Request, a *http.Response) error {
				if path.Base(q.URL.Path) == lost.String() {
					return fault(r, q, a)
				}
				return nil
			}, "odd")
			for range 500 {
				go func() {
					reader := r.NewReader("other", true)
					defer reader.Release()
					reader.Find(t.Context(), []cid.Cid{lost}, lost)
				}()
			}
			synctest.Wait()
			began := time.Now()
			if r.readAll(); time.Since(began) > 0 {
				t.Errorf("%s: waited %s", name, time.Since(began))
			}
		})
	}
}

func TestFailedCARsAffectNoOtherPin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newGatewayRig(t, onCARs(answering(http.StatusGatewayTimeout, nil, nil)), "odd")
		r.readAll()
		r.fault = editedCAR(slices.Clone)
		r.requests.Store(0)
		if r.readAll(); r.requests.Load() != 2 {
			t.Errorf("%d requests", r.requests.Load())
		}
	})
}

// repeating yields its data again and again.
type repeating struct {
	data []byte
	sent int
}

func (e *repeating) Read(into []byte) (int, error) {
	n := copy(into, e.data[e.sent%len(e.data):])
	e.sent += n
	return n, nil
}

func TestEndlessCARs(t *testing.T) {
	r := newGatewayRig(t, nil, "good")
	header, padded := r.encode(nil), bytes.NewBuffer(slices.Clone(car.Pragma))
	section := r.encode([]blocks.Block{merkledag.NewRawNode(make([]byte, 64<<10))})[len(header):]
	_, err := car.NewHeader(1).WithDataPadding(1 << 50).WriteTo(padded)
	r.check(err)
	for name, start := range map[string][]byte{"blocks": header, "padding": padded.Bytes()} {
		synctest.Test(t, func(t *testing.T) {
			const limit = 32 << 20
			var first sync.Once
			rest := &repeating{data: section}
			newGatewayRig(t, onCARs(func(_ *gatewayRig, _ *http.Request, a *http.Response) error {
				first.Do(func() { a.Body = io.NopCloser(io.MultiReader(bytes.NewReader(start), io.LimitReader(rest, limit))) })
				return nil
			}), "odd").readAll()
			if rest.sent == 0 || rest.sent == limit {
				t.Errorf("%s: read %d bytes", name, rest.sent)
			}
		})
	}
}
