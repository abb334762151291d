package dev

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"runtime/debug"
	"testing"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// A peer with 512 MiB serves one namespace 16 downloads at a time, also of a file with large chunks.
func TestSlowDownloadsOfLargeChunks(t *testing.T) {
	slow.Test(t)
	limit := debug.SetMemoryLimit(512 << 20)
	defer debug.SetMemoryLimit(limit)
	p := startPeers(t, 1, freeShift(t, 1))[0]
	debug.SetMemoryLimit(limit) // the peer has computed its shares
	c, params, data := newTenant(t, p, "a", api.NamespaceChange{}), api.NewAddParams(), must(io.ReadAll(content(1, 24<<20)))(t)
	params.Chunker = "size-1048576"
	var root string
	files := client.Files{Paths: []string{"-"}, Stdin: bytes.NewReader(data)}
	must(0, c.AddPaths(t.Context(), files, params, func(out api.AddedOutput) error { root = out.Cid.String(); return nil }))(t)
	_, car := c.call(p.REST, "GET", "/content/car/ipfs/"+root, "")
	_, export := c.call(p.Proxy, "POST", "/api/v0/dag/export?arg="+root, "")
	for name, test := range map[string]struct {
		addr, method, path string
		from               int
		want               []byte
	}{
		"file":   {p.REST, "GET", "/content/file/ipfs/" + root, 0, data},
		"range":  {p.REST, "GET", "/content/file/ipfs/" + root, 1_500_000, data},
		"car":    {p.REST, "GET", "/content/car/ipfs/" + root, 0, []byte(car)},
		"export": {p.Proxy, "POST", "/api/v0/dag/export?arg=" + root, 0, []byte(export)},
		"cat":    {p.Proxy, "POST", "/api/v0/cat?arg=" + root, 0, data},
	} {
		t.Run(name, func(t *testing.T) {
			host := must(manet.ToNetAddr(multiaddr.StringCast(test.addr)))(t)
			var responses []*http.Response
			for i := range 16 {
				r := must(http.NewRequestWithContext(t.Context(), test.method, fmt.Sprint("http://", host, test.path), nil))(t)
				if r.Header.Set("Authorization", "Bearer "+c.token.Secret); test.from > 0 {
					r.Header.Set("Range", fmt.Sprintf("bytes=%d-", test.from))
				}
				responses = append(responses, must(http.DefaultClient.Do(r))(t))
				if t.Cleanup(func() { _ = responses[i].Body.Close() }); responses[i].StatusCode >= http.StatusMultipleChoices {
					t.Fatalf("download %d: %s", i, must(io.ReadAll(responses[i].Body))(t))
				}
			}
			for i, response := range responses {
				sum := crc32.NewIEEE()
				if n, err := io.Copy(sum, response.Body); err != nil || sum.Sum32() != crc32.ChecksumIEEE(test.want[test.from:]) {
					t.Errorf("download %d is wrong after %d bytes: %v", i, n, err)
				}
			}
		})
	}
}
