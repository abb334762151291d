//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/testing/collector"
)

// traceClient sends requests with a sampled traceparent and checks the traces that result.
type traceClient struct {
	t         *testing.T
	collector *collector.Collector
	token     string   // API token; may be empty
	traces    []string // IDs, one per request
}

const traceClientSpan = "00f067aa0ba902b7"

func tracingSettings(c *collector.Collector) map[string]string {
	return map[string]string{"CLUSTER_TRACING_ENDPOINT": c.URL, "CLUSTER_TRACING_SAMPLE_RATIO": "0",
		"CLUSTER_TRACING_HEADERS": "Authorization=Bearer%20collector-key", "CLUSTER_REPLICATION_MIN": "3", "CLUSTER_REPLICATION_MAX": "3"}
}

// send sends a request in a new trace, and returns the response body.
func (c *traceClient) send(method string, port int, target string, body io.Reader, contentType string) []byte {
	c.t.Helper()
	c.traces = append(c.traces, fmt.Sprintf("%032x", len(c.traces)+1))
	r, err := http.NewRequestWithContext(c.t.Context(), method, fmt.Sprintf("http://127.0.0.1:%d%s", port, target), body)
	if err != nil {
		c.t.Fatal(err)
	}
	r.Header.Set("Traceparent", "00-"+c.lastTrace()+"-"+traceClientSpan+"-01")
	r.Header.Set("Content-Type", contentType)
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= 300 {
		c.t.Fatalf("%s %s: %s %s, %v", method, target, resp.Status, text, err)
	}
	return text
}

func (c *traceClient) lastTrace() string { return c.traces[len(c.traces)-1] }

// newBlock stores a new block on p without pinning it, and returns its CID.
func (c *traceClient) newBlock(p *testPeer) string {
	c.t.Helper()
	body, contentType := upload(fmt.Sprintf("block %04d", len(c.traces)))
	var block struct{ Key string }
	if err := json.Unmarshal(c.send("POST", p.ports.proxy, "/api/v0/block/put", body, contentType), &block); err != nil {
		c.t.Fatal(err)
	}
	return block.Key
}

// paths describes each span of a trace as NAME@PEER, after its ancestors up to the client's span.
func (c *traceClient) paths(trace string) []string {
	spans := map[string]collector.Span{}
	for _, s := range c.collector.Spans() {
		if s.Trace == trace {
			spans[s.ID] = s
		}
	}
	var paths []string
	for id := range spans {
		var path []string
		for ; spans[id].ID != ""; id = spans[id].Parent {
			path = slices.Insert(path, 0, spans[id].Name+"@"+spans[id].Attributes["holdfast.peer.name"])
		}
		if id == traceClientSpan {
			paths = append(paths, strings.Join(path, " > "))
		}
	}
	slices.Sort(paths)
	return paths
}

// expect checks, when the test ends, that the last request's trace has the given paths. Spans
// are exported once a second, so waiting after each request would be slow.
func (c *traceClient) expect(want ...string) {
	trace := c.lastTrace()
	c.t.Cleanup(func() {
		err := poll(context.Background(), 20*time.Second, func(context.Context) error {
			got := c.paths(trace)
			for _, path := range want {
				if !slices.Contains(got, path) {
					return fmt.Errorf("no span\n%s\namong\n%s", path, strings.Join(got, "\n"))
				}
			}
			return nil
		})
		if err != nil {
			c.t.Error(err)
		}
	})
}

// decisionPaths returns the paths of a decision's commit and of the fetches on holders.
func decisionPaths(decision string, leader *testPeer, holders []*testPeer) []string {
	paths := []string{decision + " > commit@" + leader.name}
	for _, p := range holders {
		paths = append(paths, decision+" > fetch@"+p.name)
	}
	return paths
}

func TestTraces(t *testing.T) {
	t.Parallel()
	spans := collector.Start(t)
	c := newCluster(t, 3, tracingSettings(spans))
	leader := c.leader()
	followers := slices.DeleteFunc(slices.Clone(c.peers), func(p *testPeer) bool { return p == leader })
	entry := followers[0]
	entry.mustCtl(time.Minute, "namespace", "create", "acme")
	token := entry.mustCtl(time.Minute, "token", "create", "--namespace", "acme", "--scope", "add,pin,read", "-Q")
	sender := &traceClient{t: t, collector: spans}
	var uploadPath, pinned string
	t.Run("structure", func(t *testing.T) {
		sender.t = t
		pinned = sendTracedWrites(sender, c, entry, token)
		tenant, err := client.New(client.Config{Addrs: []string{loopback(entry.ports.rest)}, Token: token})
		if err != nil {
			t.Fatal(err)
		}
		link, err := tenant.CreateUploadURL(t.Context(), api.NewAddParams(), 0)
		if err != nil {
			t.Fatal(err)
		}
		uploadPath = link.Path
		body, contentType := upload("through an upload URL")
		sender.send("POST", entry.ports.rest, uploadPath, body, contentType)
	})
	if _, err := entry.stop(time.Minute); err != nil { // exports what is left
		t.Fatal(err)
	}
	fetched := 0
	for _, s := range spans.Spans() {
		if s.Trace == sender.lastTrace() || !slices.Contains(sender.traces, s.Trace) {
			t.Errorf("a trace that no authenticated client asked for: %+v", s)
		}
		if s.Name == "fetch" && s.Attributes["holdfast.cid"] == pinned && s.Attributes["holdfast.fetch.bytes"] == "10" && !s.Failed {
			fetched++
		}
	}
	if fetched != 3 {
		t.Errorf("%d spans show a fetch of the 10 bytes of %s", fetched, pinned)
	}
	for _, secret := range []string{token, uploadPath, "private", "collector-key", "127.0.0.1"} {
		if strings.Contains(spans.Payload(), secret) {
			t.Errorf("the spans contain %q", secret)
		}
	}
	if got := spans.Headers()[0].Get("Authorization"); got != "Bearer collector-key" {
		t.Errorf("the collector got the credentials %q", got)
	}
	c.noPanic()
}

// sendTracedWrites writes through every API, and returns the CID of the first pin.
func sendTracedWrites(s *traceClient, c *testCluster, entry *testPeer, token string) string {
	leader := c.leader()
	forwarded := func(route, method, decision string, holders []*testPeer) []string {
		return decisionPaths(fmt.Sprintf("%[1]s@%[4]s > %[2]s@%[4]s > %[2]s@%[5]s > %[3]s@%[5]s", route, method, decision, entry.name, leader.name),
			leader, holders)
	}
	first := s.newBlock(entry)
	s.send("POST", entry.ports.rest, "/pins/"+first+"?name=private-name&meta-owner=private-owner", nil, "")
	s.expect(forwarded("POST /pins/{cid}", "Cluster.Pin", "decide pin", c.peers)...)

	s.send("POST", leader.ports.rest, "/pins/"+s.newBlock(entry)+"?replication=-1", nil, "")
	s.expect(decisionPaths(fmt.Sprintf("POST /pins/{cid}@%[1]s > decide pin@%[1]s", leader.name), leader, c.peers)...)

	s.send("POST", entry.ports.rest, "/pins", strings.NewReader(`{"cid":"`+s.newBlock(entry)+`"}`+"\n"), "application/x-ndjson")
	s.expect(forwarded("POST /pins", "Cluster.Bulk", "decide bulk", c.peers)...)

	last := s.newBlock(entry)
	s.send("POST", entry.ports.proxy, "/api/v0/pin/add?arg="+last, nil, "")
	s.expect(forwarded("POST /api/v0/pin/add", "Cluster.Pin", "decide pin", c.peers)...)

	block := s.newBlock(entry)
	s.token = token
	s.send("POST", entry.ports.pinsvc, "/pins", strings.NewReader(`{"cid":"`+block+`","meta":{"owner":"private-owner"}}`), "application/json")
	s.expect(forwarded("POST /pins", "Cluster.Pin", "decide pin", c.peers)...)

	body, contentType := upload("private content")
	s.send("POST", entry.ports.rest, "/add?name=private-name", body, contentType)
	add := "POST /add@" + entry.name
	s.expect(append(forwarded("POST /add", "Cluster.Pin", "decide pin", c.peers),
		add+" > Cluster.Allocate@"+entry.name, add+" > Node.PutBlocks@"+entry.name)...)

	s.token = ""
	waitReplicas(s.t, entry.allNamespaces(), 6*len(c.peers))
	s.send("DELETE", entry.ports.rest, "/pins/"+last, nil, "")
	s.expect(forwarded("DELETE /pins/{cid}", "Cluster.Unpin", "decide unpin", nil)...)
	return first
}

// allNamespaces returns a client of the peer that reads the pins of all namespaces.
func (p *testPeer) allNamespaces() *client.Client {
	p.t.Helper()
	all, err := client.New(client.Config{Addrs: []string{loopback(p.ports.rest)}, Namespace: api.AllNamespaces})
	if err != nil {
		p.t.Fatal(err)
	}
	return all
}

// waitReplicas waits until the statuses of all pins show the given number of pinned replicas.
func waitReplicas(t *testing.T, via *client.Client, want int) {
	t.Helper()
	eventually(t, time.Minute, "all replicas are pinned", func(ctx context.Context) error {
		got := 0
		for pin, err := range via.StatusAll(ctx, api.StatusQuery{}) {
			if err != nil {
				return err
			}
			for _, replica := range pin.PeerMap {
				if replica.Status == api.StatusPinned {
					got++
				}
			}
		}
		if got != want {
			return fmt.Errorf("%d are, want %d", got, want)
		}
		return nil
	})
}
