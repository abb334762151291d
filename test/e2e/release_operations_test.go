//go:build e2e

package e2e

import (
	"context"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Leader operations work through a follower, whichever of it and the leader has been upgraded.
func TestReleaseLeaderOperations(t *testing.T) {
	eachReleaseSince(t, claimsRelease, mixLeaderOperations)
}

func mixLeaderOperations(t *testing.T, release string) {
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer endpoint.Close()
	settings := map[string]string{"CLUSTER_WEBHOOKS_ALLOW": "127.0.0.1"}
	c := &testCluster{t: t, base: workDir(t)}
	older := newPeer(t, c.base, "older", settings)
	older.program = releaseProgram(t, release, "cluster-service")
	older.mustService("init", "--private")
	older.startReady()
	c.peers = append(c.peers, older)
	first, second := c.join("first", settings), c.join("second", settings)
	first.waitReady(time.Minute)
	second.waitReady(time.Minute)
	c.waitHealthy()

	useLeaderOperations(t, first, endpoint.URL)
	eventually(t, time.Minute, "an upgraded leader", func(context.Context) error {
		_, _, err := first.ctl(time.Minute, "peers", "transfer-leadership", first.name)
		return err
	})
	useLeaderOperations(t, older, endpoint.URL)
	useLeaderOperations(t, second, endpoint.URL)
	c.noPanic()
}

func useLeaderOperations(t *testing.T, p *testPeer, hookURL string) {
	const name = "/ipns/12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X"
	run := func(command string) string { return p.mustCtl(time.Minute, strings.Fields("--enc json "+command)...) }
	idOf := func(output string) string { return regexp.MustCompile(`"id": ?"(\w+)"`).FindStringSubmatch(output)[1] }
	in := "--namespace " + p.name + " "
	run("namespace create " + p.name)
	if got := run("namespace update --max-pins 4321 " + p.name); !strings.Contains(got, "4321") {
		t.Errorf("%s: the changed namespace is %s", p.name, got)
	}
	run("token revoke " + idOf(run(in+"token create --scope read")))
	hook := idOf(run(in + "webhook add " + hookURL))
	for _, command := range []string{
		"webhook retry " + hook, "webhook rm " + hook,
		in + "follow add " + name, in + "follow ls", in + "follow rm --keep-pins " + name,
		"maintenance on", "maintenance off", "repair status", "rebalance status", "policy status",
		"namespace rm " + p.name,
	} {
		run(command)
	}
	if _, err := p.rest.Drain(t.Context(), api.DrainRequest{Peer: p.id}); err != nil {
		t.Errorf("%s: drain: %v", p.name, err)
	}
}
