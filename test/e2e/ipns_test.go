//go:build e2e

package e2e

import (
	"strings"
	"syscall"
	"testing"
	"time"
)

// In a private cluster, an IPNS name published by one peer resolves on the others, even after they restart.
func TestNames(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	publisher, other, third := c.peers[0], c.peers[1], c.peers[2]
	for _, p := range c.peers { // records are sent to connected nodes
		p.waitMetric("holdfast_node_connected_nodes", 2)
	}
	field := func(answer, name string) string {
		_, rest, _ := strings.Cut(answer, `"`+name+`":"`)
		value, _, _ := strings.Cut(rest, `"`)
		if value == "" {
			t.Fatalf("no %s in %s", name, answer)
		}
		return value
	}
	var name, latest string
	for _, content := range []string{"the first edition", "the second edition"} {
		latest = field(publisher.proxied("add?cid-version=1", content), "Hash")
		name = field(publisher.proxied("name/publish?arg=/ipfs/"+latest, ""), "Name")
	}
	resolves := func(when string, p *testPeer) {
		t.Helper()
		if answer := p.proxied("name/resolve?nocache=true&arg="+name, ""); !strings.Contains(answer, latest) {
			t.Errorf("%s: %s, want %s", when, answer, latest)
		}
	}
	resolves("at another peer", other)
	publisher.signal(syscall.SIGSTOP) // must not delay resolution for long
	begun := time.Now()
	resolves("while the publisher hangs", third)
	if took := time.Since(begun); took > 10*time.Second {
		t.Errorf("that took %s", took)
	}
	publisher.signal(syscall.SIGCONT)
	publisher.kill()
	other.kill()
	other.startReady()
	resolves("after a restart, without the publisher", other)
}
