//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"
)

// sharer is a namespace that sends plain HTTP requests.
type sharer struct {
	t     *testing.T
	token string
}

func newSharer(t *testing.T, p *testPeer, name string, quota ...string) sharer {
	p.mustCtl(time.Minute, append([]string{"namespace", "create", name}, quota...)...)
	return sharer{t, p.mustCtl(time.Minute, "token", "create", "--namespace", name, "--scope", "add,read,pin", "-Q")}
}

const (
	sharerForm     = "multipart/form-data; boundary=cut"
	sharerFilePart = "--cut\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n"
)

func sharerFile(content string) string { return sharerFilePart + "\r\n" + content + "\r\n--cut--\r\n" }

// send returns the status and the start of the response. The status is 0 if the connection broke.
func (s sharer) send(port int, request, body string) (int, string) {
	method, target, _ := strings.Cut(request, " ")
	r, _ := http.NewRequestWithContext(s.t.Context(), method, fmt.Sprintf("http://127.0.0.1:%d%s", port, target), strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+s.token)
	if strings.HasPrefix(body, "--") {
		r.Header.Set("Content-Type", sharerForm)
	} else if body != "" {
		r.Header.Set("Content-Type", "application/x-ndjson")
	}
	response, err := (&http.Client{Timeout: time.Minute}).Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	start, _ := io.ReadAll(io.LimitReader(response.Body, 400))
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(start)
}

func (s sharer) want(status, port int, request, body string) string {
	s.t.Helper()
	got, text := s.send(port, request, body)
	if got != status {
		s.t.Errorf("%s: status %d, want %d: %q", request, got, status, text)
	}
	return text
}

// occupy starts n requests that do not end, and returns the status of the first that is refused.
func (s sharer) occupy(port, n int, request, rest string) (status int, release func()) {
	var conns []net.Conn
	refused := make(chan int, n)
	for range n {
		conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			s.t.Fatal(err)
		}
		conns = append(conns, conn)
		fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n%s", request, s.token, rest)
		go func() {
			if response, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil && response.StatusCode != http.StatusOK {
				refused <- response.StatusCode
			}
		}()
	}
	select {
	case status = <-refused:
	case <-time.After(30 * time.Second):
	}
	return status, func() {
		for _, conn := range conns {
			_ = conn.Close()
		}
	}
}

// singleBlockCAR returns the CID of a block and a CAR that has only that block.
func singleBlockCAR(codec uint64, block string) (root, car string) {
	c, _ := cid.V1Builder{Codec: codec, MhType: multihash.SHA2_256}.Sum([]byte(block))
	section := func(data string) string { return string(binary.AppendUvarint(nil, uint64(len(data)))) + data }
	return c.String(), section("\xa2eroots\x81\xd8\x2a\x58\x25\x00"+c.KeyString()+"gversion\x01") + section(c.KeyString()+block)
}

// smallRecords returns a CBOR list of n maps, which takes over a hundred times its size once decoded.
func smallRecords(n uint32) string {
	return string(binary.BigEndian.AppendUint32([]byte{0x9a}, n)) + strings.Repeat("\xa1\x61a\x01", int(n))
}

// numberedText repeats a format with the numbers below n.
func numberedText(format string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}

// directoryNode returns a directory with n numbered links to one CID.
func directoryNode(name string, n int, target string) *merkledag.ProtoNode {
	node := unixfs.EmptyDirNode()
	for i := range n {
		_ = node.AddRawLink(fmt.Sprint(name, i), &ipld.Link{Cid: cid.MustParse(target)})
	}
	return node
}

func (s sharer) putNode(port int, node *merkledag.ProtoNode) string {
	s.want(http.StatusOK, port, "POST /api/v0/block/put?cid-codec=dag-pb", sharerFile(string(node.RawData())))
	return node.Cid().String()
}

// putLargeBlocks stores a directory of n blocks of 2 MiB on one peer.
func (s sharer) putLargeBlocks(port, n int) string {
	node := unixfs.EmptyDirNode()
	for i := range n {
		block := bytes.Repeat([]byte{byte(i)}, 2<<20)
		s.want(http.StatusOK, port, "POST /api/v0/block/put", sharerFile(string(block)))
		_ = node.AddNodeLink(fmt.Sprint(i), merkledag.NewRawNode(block))
	}
	return s.putNode(port, node)
}

// sendUnfinishedHeaders opens n connections whose headers take about 10 MiB each, and leaves them open.
func (s sharer) sendUnfinishedHeaders(port, n int) {
	header := "GET / HTTP/1.1\r\n" + numberedText("%x:\r\n", 120_000)
	for range n {
		if conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			s.t.Cleanup(func() { _ = conn.Close() })
			_, _ = io.WriteString(conn, header) // the peer may close the connection
		}
	}
}

// A peer stays within 1 GiB, and serves one namespace while another sends every kind of costly request.
func TestCostlyRequestsStayWithinMemory(t *testing.T) {
	peers := newCluster(t, 2, map[string]string{"GOMEMLIMIT": "920MiB", // what a cgroup of 1 GiB sets
		"CLUSTER_RAFT_HEARTBEAT_TIMEOUT": "2s"}).peers // the requests keep all cores busy
	p, other := peers[0], peers[1].ports.proxy
	a, b := newSharer(t, p, "a"), newSharer(t, p, "b")
	rest, proxy, block := p.ports.rest, p.ports.proxy, smallRecords(250_000)
	root, car := singleBlockCAR(cid.DagCBOR, block)
	b.want(http.StatusOK, proxy, "POST /api/v0/dag/put?input-codec=dag-cbor&pin=true", sharerFile(block))
	long := strings.Repeat("x", 9<<20)
	directory, remote := b.putNode(proxy, directoryNode(long[:300], 5000, "bafkqaaa")), b.putLargeBlocks(other, 8)
	var pins strings.Builder
	for n := range 20 {
		c, _ := singleBlockCAR(cid.Raw, fmt.Sprint(n))
		fmt.Fprintf(&pins, `{"cid":%q,"metadata":{%s"k":""}}`+"\n", c, numberedText(`"%d":"",`, 1000))
	}
	b.want(http.StatusOK, rest, "POST /pins", pins.String())
	var requests sync.WaitGroup
	for _, c := range []struct {
		port          int
		request, body string
	}{
		{proxy, "POST /api/v0/dag/put", sharerFile("[" + strings.Repeat(`{"a":1},`, 950_000) + "1]")},
		{proxy, "POST /api/v0/dag/put?input-codec=dag-cbor", sharerFile(block)},
		{proxy, "POST /api/v0/block/put?cid-codec=dag-cbor&pin=true", sharerFile(block)},
		{proxy, "POST /api/v0/dag/import?pin-roots=false", sharerFile(car)},
		{proxy, "POST /api/v0/dag/import", sharerFile(car)},
		{proxy, "POST /api/v0/dag/get?arg=" + root, ""},
		{proxy, "POST /api/v0/dag/stat?arg=" + root, ""},
		{proxy, "POST /api/v0/dag/export?arg=" + root, ""},
		{proxy, "POST /api/v0/refs?arg=" + root, ""},
		{proxy, "POST /api/v0/pin/add", sharerFile(strings.Repeat(long[:60]+"\n", 900_000))},
		{rest, "POST /pins/ipfs/" + root + "/0/a", ""},
		{rest, "POST /pins", strings.Repeat(fmt.Sprintf(`{"cid":%q,"metadata":{"k":%q}}`+"\n", root, long[:15_000]), 50)},
		{rest, "GET /pins", ""},
		{p.ports.pinsvc, "GET /pins?limit=1000&status=queued,pinning,pinned,failed", ""},
		{proxy, "POST /api/v0/ls?arg=" + directory, ""},
		{p.ports.gateway, "GET /ipfs/" + directory + "?format=car", ""},
		{proxy, "POST /api/v0/dag/stat?progress=false&arg=" + remote, ""},
		{proxy, "POST /api/v0/pin/add?arg=" + remote, ""},
		{rest, "POST /add?wrap-with-directory=true", numberedText(strings.Replace(sharerFilePart, `"f"`, `"%d"`, 1)+"\r\nx\r\n", 500) + "--cut--\r\n"},
		{rest, "POST /add", sharerFilePart + "X-Long: " + long + "\r\n\r\nx\r\n--cut--\r\n"},
		{rest, "POST /add?chunker=size-1048576", sharerFile(long)},
	} {
		for range 4 {
			requests.Go(func() {
				switch status, text := b.send(c.port, c.request, c.body); {
				case status == 0 && (c.request == "POST /pins" || strings.Contains(c.request, "wrap-with") || strings.Contains(c.request, "=car")): // refused after its first results
				case status != http.StatusOK && status != http.StatusRequestEntityTooLarge && status != http.StatusTooManyRequests &&
					status != http.StatusServiceUnavailable:
					t.Errorf("%s: status %d: %q", c.request, status, text)
				}
			})
		}
	}
	for n := range 10 {
		a.want(http.StatusOK, rest, "POST /add", sharerFile(fmt.Sprint("file ", n)))
		a.want(http.StatusOK, proxy, "POST /api/v0/dag/put", sharerFile(fmt.Sprint(n)))
	}
	requests.Wait()
	b.sendUnfinishedHeaders(p.ports.pinsvc, 100)

	// A block that is too costly to decode can still be stored, pinned and read.
	block = smallRecords(520_000)
	root, _ = singleBlockCAR(cid.DagCBOR, block)
	b.want(http.StatusOK, proxy, "POST /api/v0/block/put?cid-codec=dag-cbor&pin=true", sharerFile(block))
	b.want(http.StatusOK, proxy, "POST /api/v0/block/get?arg="+root, "")
	b.want(http.StatusOK, p.ports.gateway, "GET /ipfs/"+root+"?format=raw", "")
	b.want(http.StatusRequestEntityTooLarge, proxy, "POST /api/v0/dag/get?arg="+root, "")
	b.want(http.StatusRequestEntityTooLarge, p.ports.gateway, "GET /ipfs/"+root+"/0/a", "")

	// Listings that would take more than a share: of one directory many times, and below a long path.
	b.want(http.StatusRequestEntityTooLarge, proxy, "POST /api/v0/ls?size=false&resolve-type=false"+strings.Repeat("&arg="+directory, 100), "")
	parent := b.putNode(proxy, directoryNode(long[:60_000], 1, directory))
	b.want(http.StatusRequestEntityTooLarge, p.ports.gateway, "GET /ipfs/"+parent+"/"+long[:60_000]+"0/", "")

	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	_, peak, _ := bytes.Cut(status, []byte("VmHWM:"))
	var kib int
	if _, err := fmt.Sscan(string(peak), &kib); err != nil || kib > 900<<10 {
		t.Errorf("the peak exceeds 900 MiB or is unknown: %v", err)
	}
	t.Logf("peak resident memory: %d MiB", kib>>10)
}

func TestSharesOfNamespaces(t *testing.T) {
	t.Parallel()
	p := newPeer(t, workDir(t), "peer0", map[string]string{"GOMEMLIMIT": "512MiB"})
	p.files = 8192 // about 180 connections per address
	p.mustService("init", "--private")
	p.startReady()
	a, rest, proxy := newSharer(t, p, "a"), p.ports.rest, p.ports.proxy

	status, release := newSharer(t, p, "uploads").occupy(proxy, 80, "POST /api/v0/add",
		"Content-Type: "+sharerForm+"\r\nContent-Length: 1000000\r\n\r\n"+sharerFilePart+"\r\nx")
	if a.want(http.StatusOK, rest, "POST /add", sharerFile("beside slow uploads")); status != http.StatusTooManyRequests {
		t.Errorf("too many uploads: status %d", status)
	}
	release()

	status, release = newSharer(t, p, "streams").occupy(rest, 150, "GET /events", "\r\n")
	if a.want(http.StatusOK, rest, "GET /allocations", ""); status != http.StatusTooManyRequests {
		t.Errorf("too many streams: status %d", status)
	}
	release()

	small, text := newSharer(t, p, "small", "--max-bytes", "2MB"), strings.Repeat("0123456789", 45_000)
	_, car := singleBlockCAR(cid.Raw, text)
	for _, status := range []int{http.StatusOK, http.StatusForbidden} {
		small.want(status, rest, "POST /add?no-pin=true", sharerFile(text))
		small.want(status, proxy, "POST /api/v0/block/put", sharerFile(text))
		small.want(status, proxy, "POST /api/v0/dag/put", sharerFile(`"`+text+`"`))
		small.want(status, proxy, "POST /api/v0/dag/import?pin-roots=false", sharerFile(car))
	}
	small.want(http.StatusOK, proxy, "POST /api/v0/block/put?pin=true", sharerFile(text))
}
