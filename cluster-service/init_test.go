package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/config"
)

// shownSettings returns the values that 'config show' prints for the peer in dir.
func shownSettings(t *testing.T, dir string, assignments ...string) map[string]string {
	t.Helper()
	args := []string{"config", "show", "--dir", dir, "--local", "--enc", "json"}
	for _, text := range assignments {
		args = append(args, "--set", text)
	}
	var lines []config.Line
	if out := mustRun(t, args...); json.Unmarshal([]byte(out), &lines) != nil {
		t.Fatalf("%v: there is a warning:\n%s", assignments, out)
	}
	values := map[string]string{}
	for _, line := range lines {
		values[line.Key] = formatSetting(line.Value)
	}
	return values
}

func TestKuboDefaults(t *testing.T) {
	created, upgraded := t.TempDir(), t.TempDir()
	mustRun(t, "init", "--dir", created)
	mustRun(t, "init", "--dir", upgraded)
	if err := os.RemoveAll(filepath.Join(upgraded, "kubo-defaults")); err != nil { // as an earlier release leaves it
		t.Fatal(err)
	}
	const (
		earlier  = "/ip4/0.0.0.0/tcp/4001,/ip4/0.0.0.0/udp/4001/quic-v1"
		loopback = "/ip4/127.0.0.1/tcp/4001"
		router   = "https://cid.contact/routing/v1/providers"
		all      = earlier + ",/ip4/0.0.0.0/udp/4001/quic-v1/webtransport,/ip4/0.0.0.0/udp/4001/webrtc-direct," +
			"/ip6/::/tcp/4001,/ip6/::/udp/4001/quic-v1,/ip6/::/udp/4001/quic-v1/webtransport,/ip6/::/udp/4001/webrtc-direct"
	)
	for name, test := range map[string]struct {
		dir       string
		set, want []string // want: the swarm, the routers and HTTP retrieval
	}{
		"new":           {created, nil, []string{all, router, "true"}},
		"upgraded":      {upgraded, nil, []string{earlier, "", "false"}},
		"opted in":      {upgraded, []string{"ipfs.kubo_defaults=true"}, []string{all, router, "true"}},
		"opted out":     {created, []string{"ipfs.kubo_defaults=false"}, []string{earlier, "", "false"}},
		"private":       {created, []string{"ipfs.public=false"}, []string{earlier, "", "false"}},
		"external node": {created, []string{"ipfs.node=http://127.0.0.1:1"}, []string{earlier, "", "false"}},
		"loopback":      {created, []string{"ipfs.swarm=" + loopback}, []string{loopback, "", "false"}},
		"own swarm":     {created, []string{"ipfs.swarm=" + earlier}, []string{earlier, router, "true"}},
		"no sources":    {created, []string{"ipfs.delegated_routers=", "ipfs.http_retrieval=false"}, []string{all, "", "false"}},
	} {
		values := shownSettings(t, test.dir, test.set...)
		if got := []string{values["ipfs.swarm"], values["ipfs.delegated_routers"], values["ipfs.http_retrieval"]}; !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestInitSaysPublic(t *testing.T) {
	out := mustRun(t, "init", "--dir", t.TempDir())
	for _, want := range []string{"this peer is public", "TCP port 4001 and UDP port 4001", "cid.contact", "ipfs.public"} {
		if !strings.Contains(out, want) {
			t.Errorf("init does not say %q:\n%s", want, out)
		}
	}
	if out := mustRun(t, "init", "--dir", t.TempDir(), "--private"); strings.Contains(out, "is public") {
		t.Errorf("init --private says:\n%s", out)
	}
}

func TestInitWarnsOfInvalidSetting(t *testing.T) {
	for name, value := range map[string]string{"CLUSTER_IPFS_PORT_MAPPING": "off", "CLUSTER_IPFS_PUBLIC": "no", "CLUSTER_IPFS_APPEND_ANNOUNCE": "nowhere"} {
		var out, notes strings.Builder
		p := program{streams{out: &out, err: &notes}, environment{lookup: func(asked string) (string, bool) { return value, asked == name }}}
		if err := p.run(t.Context(), []string{"cluster-service", "init", "--dir", t.TempDir()}); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"warning: correct this before starting the peer", `"` + value + `"`, "this peer is public", "cid.contact"} {
			if !strings.Contains(notes.String(), want) {
				t.Errorf("%s: init does not say %q:\n%s", name, want, &notes)
			}
		}
	}
}

func TestLongValueWidensOnlyItsRow(t *testing.T) {
	dir := t.TempDir()
	mustRun(t, "init", "--dir", dir)
	out, swarm := mustRun(t, "config", "show", "--dir", dir, "--local"), shownSettings(t, dir)["ipfs.swarm"]
	if !strings.Contains(strings.Join(strings.Fields(out), " "), " ipfs.swarm "+swarm+" default CLUSTER_IPFS_SWARM ") {
		t.Errorf("the row of ipfs.swarm is incomplete:\n%s", out)
	}
	for line := range strings.Lines(out) {
		if strings.HasPrefix(line, "ipfs.public ") && len(line) > 160 {
			t.Errorf("a row has %d columns: %s", len(line), line)
		}
	}
}

func TestJoinSaysWhoseRoutersApply(t *testing.T) {
	for own, flags := range map[bool]map[string]string{false: nil, true: {"ipfs.delegated_routers": "https://router.example"}} {
		joined, err := config.Load("", func(string) (string, bool) { return "", false }, flags)
		if err != nil {
			t.Fatal(err)
		}
		joined.IPFSDelegatedRouters = []string{"https://router.example"}
		var out strings.Builder
		program{streams: streams{err: &out}}.noteJoinedPublic(joined)
		if got := out.String(); strings.Count(got, "router.example") != 1 || strings.Contains(got, "the cluster's") == own {
			t.Errorf("routers of its own: %t:\n%s", own, got)
		}
	}
}
