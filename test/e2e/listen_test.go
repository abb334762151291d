//go:build e2e

package e2e

import (
	"strings"
	"testing"
)

// A new peer refuses a TLS address. One that has run before starts, and names each address that it skips.
func TestUnusableListenAddresses(t *testing.T) {
	t.Parallel()
	p := newPeer(t, workDir(t), "peer", nil)
	p.mustService("init", "--private")
	const variable = "CLUSTER_IPFS_SWARM"
	usable := p.env[variable] + ",/ip4/127.0.0.1/tcp/0/ws,/ip4/127.0.0.1/udp/0/quic-v1/webtransport"
	skipped := []string{"/ip4/127.0.0.1/tcp/0/tls/ws", "/ip4/127.0.0.1/tcp/0/wss", "/ip4/127.0.0.1/udp/0/quic"}
	all := usable + "," + strings.Join(skipped, ",")
	p.env[variable] = all
	if out, err := p.service("daemon"); exitCode(err) != 1 || !strings.Contains(out, "no TLS certificate") {
		t.Fatalf("the first start: %v\n%s", err, out)
	}
	p.env[variable] = usable
	p.startReady()
	p.env[variable] = all
	p.restartWith("")
	if lines := p.logLines("cannot listen on"); len(lines) != len(skipped) {
		t.Errorf("want a warning for each of %v:\n%s", skipped, strings.Join(lines, "\n"))
	}
}
