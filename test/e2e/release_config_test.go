//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/client"
)

// releasedConfig is a cluster with the records that configRelease added to the stored formats.
// TestScrubMigratesBlocks covers its small blocks in packs.
type releasedConfig struct {
	*testCluster
	ctl   string         // of the release
	sites map[string]int // the gateway's status for each IPNS name
}

const (
	releasedUser     = "ann"
	releasedPassword = "hunter2"
	releasedPage     = "the page of a site"
)

// The cluster-wide settings, users, rotated secret, allowed erasure codes, blocked sites and traffic of a release
// are in effect after kill -9, at each step of a rolling upgrade, and on a peer that joins afterwards.
func TestReleaseConfig(t *testing.T) { eachReleaseSince(t, configRelease, upgradeConfig) }

func upgradeConfig(t *testing.T, release string) {
	c := &releasedConfig{testCluster: newClusterOf(t, releaseProgram(t, release, "cluster-service"), 2, nil),
		ctl: releaseProgram(t, release, "cluster-ctl"), sites: map[string]int{}}
	c.fill(c.peers[0])
	for _, p := range c.peers {
		c.logIn(p)
		c.check(p)
	}
	for _, p := range c.upgradeOrder(seeded(t)) {
		p.restartWith("")
		c.checkClosed(p)
		c.waitHealthy()
		c.check(p)
	}
	c.program = ""
	joined := c.join("joined", nil)
	c.logIn(joined)
	joined.waitReady(startTime)
	c.check(joined)
	c.noPanic()
}

func (c *releasedConfig) logIn(p *testPeer) {
	var err error
	p.rest, err = client.New(client.Config{Addrs: []string{loopback(p.ports.rest)}, User: releasedUser, Password: releasedPassword})
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *releasedConfig) fill(p *testPeer) {
	run := func(line string) string {
		c.t.Helper()
		out, err := p.ctlOf(c.ctl, strings.Fields(line)...)
		if err != nil {
			c.t.Fatalf("%s: %v\n%s", line, err, out)
		}
		return out
	}
	eventually(c.t, startTime, "the cluster version allows settings", func(context.Context) error {
		_, err := p.ctlOf(c.ctl, "config", "set", "replication.max=7", "ipfs.gateway_urls=https://gateway.example")
		return err
	})
	page, names := newOneCID(p, releasedPage).cid.String(), map[string]string{}
	for namespace, status := range map[string]int{"online": http.StatusOK, "denied": http.StatusGone, "offline": http.StatusGone} {
		in := "--namespace " + namespace
		run("namespace create --erasure-allowed 4+2 " + namespace)
		run(in + " name create site")
		names[namespace] = strings.TrimPrefix(run(in+" name publish -Q --no-pin site "+page), "/ipns/")
		c.sites[names[namespace]] = status
	}
	// The report also denies the name's target. Without that rule, only the one for the name blocks the site.
	run("deny add --reason phishing /ipns/" + names["denied"])
	run("deny rm " + page)
	run("namespace suspend --sites-offline --reason phishing offline")

	run("namespace create billed")
	run("--namespace billed config set restapi.origins=https://shop.example")
	run("--namespace billed add --wait --cid-version 1 " + writeKeyFile(c.t, filepath.Join(c.base, "page"), releasedPage))
	run("--namespace billed cat " + page)
	run("secret rotate")
	run("config set --file " + writeKeyFile(c.t, filepath.Join(c.base, "password"), releasedPassword) + " http.users." + releasedUser)
}

func (c *releasedConfig) check(p *testPeer) {
	c.t.Helper()
	p.awaitSecret(1)
	for line, want := range map[string]string{
		"config get replication.max":                    "7",
		"config get ipfs.gateway_urls":                  "https://gateway.example",
		"--namespace billed config get restapi.origins": "https://shop.example",
		"--namespace billed usage --traffic":            fmt.Sprintf("served: %d bytes", len(releasedPage)),
		"--enc json namespace ls":                       `"4+2"`,
	} {
		eventually(c.t, startTime, p.name+": "+line, func(context.Context) error {
			out, err := p.ctlOf(c.ctl, strings.Fields("--force-http --basic-auth "+releasedUser+":"+releasedPassword+" "+line)...)
			if err != nil || !strings.Contains(out, want) {
				return fmt.Errorf("%v, want %q in\n%s", err, want, out)
			}
			return nil
		})
	}
	c.checkClosed(p)
	for name, want := range c.sites {
		if got := newOneCID(p, releasedPage).send("gateway GET /ipns/" + name); got.status != want {
			c.t.Errorf("%s answers %d for the site %s, want %d: %s", p.name, got.status, name, want, got.body)
		}
	}
}

// checkClosed requires that the APIs refuse requests without the stored password.
func (c *releasedConfig) checkClosed(p *testPeer) {
	c.t.Helper()
	for _, request := range []string{"rest GET /pins", "pinsvc GET /pins", "proxy POST /api/v0/pin/ls"} {
		if got := newOneCID(p, releasedPage).send(request); got.status != http.StatusUnauthorized {
			c.t.Errorf("%s answers %d to %s without credentials", p.name, got.status, request)
		}
	}
}

// A peer that is rolled back loads and changes the settings although it does not know the keys of the public
// network, and keeps those for the next upgrade.
func TestReleaseKeepsNetworkSettings(t *testing.T) {
	t.Parallel()
	const router = "http://127.0.0.1:1"
	old := releaseProgram(t, configRelease, "cluster-service")
	p := newPeerOf(t, configRelease, workDir(t), "peer")
	p.startReady()
	set := func(values ...string) {
		t.Helper()
		eventually(t, startTime, "config set", func(context.Context) error {
			_, _, err := p.ctl(startTime, append([]string{"config", "set"}, values...)...)
			return err
		})
	}
	set("replication.max=3")
	p.env[holdVersion] = "true"
	p.restartWith("")
	set("ipfs.bootstrap=auto", "ipfs.delegated_routers="+router)
	p.restartWith(old)
	set("replication.max=4")
	p.restartWith("")
	for key, want := range map[string]string{"ipfs.delegated_routers": router, "replication.max": "4"} {
		if got := strings.TrimSpace(p.mustCtl(startTime, "config", "get", key)); got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
}
