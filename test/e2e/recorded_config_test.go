//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/client"
)

const (
	recordedUser     = "ann"
	recordedPassword = "hunter2"
	recordedPage     = "the page of a site"
)

// recordedConfig describes a cluster with cluster-wide settings and sites.
type recordedConfig struct {
	Sites map[string]int // the gateway's status for each IPNS name
	Month string         // of the traffic
}

// The cluster-wide settings, users, rotated secret, allowed erasure codes, blocked sites and traffic of a release
// are in effect after the upgrade, also on a peer that joins then.
func TestRecordedConfig(t *testing.T) {
	r := recording[recordedConfig]{kind: "config", releases: releasesSince(release05), peers: []string{"a", "b"}, write: recordConfig}
	r.each(t, func(t *testing.T, _ string, c *testCluster, want recordedConfig) {
		for _, p := range c.peers {
			p.useRecordedUser()
		}
		c.startUpgraded()
		joined := c.join("joined", nil)
		joined.useRecordedUser()
		joined.waitReady(startTime)
		for _, p := range c.peers {
			want.check(t, p)
		}
	})
}

func (p *testPeer) useRecordedUser() {
	var err error
	p.rest, err = client.New(client.Config{Addrs: []string{loopback(p.ports.rest)}, User: recordedUser, Password: recordedPassword})
	if err != nil {
		p.t.Fatal(err)
	}
}

func recordConfig(t *testing.T, c *testCluster) recordedConfig {
	want := recordedConfig{Sites: map[string]int{}, Month: time.Now().UTC().Format("2006-01")}
	run, files := c.peers[0].mustOwnCtl, t.TempDir()
	c.peers[0].onceSupported("config set replication.max=7 ipfs.gateway_urls=https://gateway.example")
	page, names := newOneCID(c.peers[0], recordedPage).cid.String(), map[string]string{}
	for namespace, status := range map[string]int{"online": http.StatusOK, "denied": http.StatusGone, "offline": http.StatusGone} {
		in := "--namespace " + namespace
		run("namespace create --erasure-allowed 4+2 " + namespace)
		run(in + " name create site")
		names[namespace] = strings.TrimPrefix(run(in+" name publish -Q --no-pin site "+page), "/ipns/")
		want.Sites[names[namespace]] = status
	}
	// The report also denies the name's target. Without that rule, only the one for the name blocks the site.
	run("deny add --reason phishing /ipns/" + names["denied"])
	run("deny rm " + page)
	run("namespace suspend --sites-offline --reason phishing offline")

	run("namespace create billed")
	run("--namespace billed config set restapi.origins=https://shop.example")
	run("--namespace billed add --wait --cid-version 1 " + writeKeyFile(t, filepath.Join(files, "page"), recordedPage))
	run("--namespace billed cat " + page)
	run("secret rotate")
	run("config set --file " + writeKeyFile(t, filepath.Join(files, "password"), recordedPassword) + " http.users." + recordedUser)
	for _, p := range c.peers {
		p.useRecordedUser()
		want.check(t, p)
	}
	return want
}

func (want recordedConfig) check(t *testing.T, p *testPeer) {
	t.Helper()
	p.awaitSecret(1)
	outputs := map[string]string{
		"config get replication.max":                    "7",
		"config get ipfs.gateway_urls":                  "https://gateway.example",
		"--namespace billed config get restapi.origins": "https://shop.example",
		"--enc json namespace ls":                       `"4+2"`,
	}
	if want.Month >= time.Now().UTC().AddDate(-1, 0, 0).Format("2006-01") { // reports cover 400 days
		outputs["--namespace billed usage --traffic --month "+want.Month] = fmt.Sprintf("served: %d bytes", len(recordedPage))
	}
	for line, text := range outputs {
		eventually(t, startTime, p.name+": "+line, func(context.Context) error {
			out, err := p.ownCtl("--basic-auth " + recordedUser + ":" + recordedPassword + " " + line)
			if err != nil || !strings.Contains(out, text) {
				return fmt.Errorf("%v, want %q in\n%s", err, text, out)
			}
			return nil
		})
	}
	p.checkClosed()
	for name, status := range want.Sites {
		if got := newOneCID(p, recordedPage).send("gateway GET /ipns/" + name); got.status != status {
			t.Errorf("%s answers %d for the site %s, want %d: %s", p.name, got.status, name, status, got.body)
		}
	}
}

// checkClosed requires that the APIs refuse requests without the stored password.
func (p *testPeer) checkClosed() {
	p.t.Helper()
	for _, request := range []string{"rest GET /pins", "pinsvc GET /pins", "proxy POST /api/v0/pin/ls"} {
		if got := newOneCID(p, recordedPage).send(request); got.status != http.StatusUnauthorized {
			p.t.Errorf("%s answers %d to %s without credentials", p.name, got.status, request)
		}
	}
}
