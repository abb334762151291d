package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rivo/uniseg"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pinwait"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// listingCommands print a table on a terminal, and CSV.
var listingCommands = []string{
	"peers ls", "peers ls --wide", "pin ls", "pin ls --sort name --limit 2", "pin ls --sort size", "pin ls --name none", "pin ls --count",
	"pin explain --name broken", "status", "changes", "usage", "scrub status", "repair status", "maintenance status",
	"rebalance plan", "policy diff", "ipfs pins", "namespace ls", "token ls", "audit", "allocations simulate --from-cluster --pins 100",
	"health alerts", "health alerts --history", "health metrics", "health bandwidth",
}

// onTerminal returns a function that runs commands on an 80-column terminal, against a cluster with a
// few pins.
func onTerminal(t *testing.T) func(args ...string) (code int, output string) {
	cluster, tenancy := newFakeCluster(), newFakeTenancy()
	config := restapi.Config{Observer: cluster, AlertHistory: cluster.AlertHistory, Tenancy: tenancy}
	server := httptest.NewServer(tenancy.authenticate(restapi.New(cluster, cluster, config)))
	t.Cleanup(server.Close)
	run := func(args ...string) (int, string) {
		var out strings.Builder
		width := func() int { return 80 }
		p := &program{Screen: show.Screen{Out: &out, Err: &out, Terminal: true, Columns: width, ErrColumns: width}}
		return p.run(t.Context(), append([]string{"cluster-ctl", "--host", server.URL}, args...)), out.String()
	}
	for _, name := range []string{"broken", "=1+1 \x1b[2J", "バックアップ/" + strings.Repeat("long name ", 8)} {
		run("pin", "add", "--no-status", "--protect", "--metadata", "k=v", "--name", name, rawCid(t, name).String())
	}
	run("namespace", "create", "acme", "--max-bytes", "1TiB", "--max-rate", "5")
	run("token", "create", "--namespace", "acme", "--scope", "read,pin", "--name", "uploads")
	return run
}

// TestListings compares each listing with testdata/listings.golden. UPDATE_SCRIPTS=1 rewrites the file;
// CSV columns may only be added at the end.
func TestListings(t *testing.T) {
	run := onTerminal(t)
	var got strings.Builder
	for _, line := range listingCommands {
		code, table := run(strings.Fields(line)...)
		csvCode, csv := run(strings.Fields(line + " --enc csv")...)
		if code != exitOK || csvCode != exitOK {
			t.Errorf("%s: exit codes %d and %d\n%s%s", line, code, csvCode, table, csv)
		}
		for row := range strings.Lines(table) {
			if uniseg.StringWidth(row) > 80 {
				t.Errorf("%s is too wide: %s", line, row)
			}
		}
		fmt.Fprintf(&got, "$ %s\n%s$ %[1]s --enc csv\n%[3]s\n", line, table, csv)
	}
	const path = "testdata/listings.golden"
	if os.Getenv("UPDATE_SCRIPTS") != "" {
		if err := os.WriteFile(path, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(path); err != nil || string(want) != got.String() {
		t.Errorf("%s differs (%v); run the test with UPDATE_SCRIPTS=1 and read the diff", path, err)
	}
}

func TestCompatOutputIsTheSameOnATerminal(t *testing.T) {
	if _, out := onTerminal(t)("--compat", "pin", "ls", "--name", "broken"); strings.Count(out, "\n") != 1 || !strings.Contains(out, " | broken | PIN | ") {
		t.Error(out)
	}
}

func TestWaitShowsWhatItWaitsFor(t *testing.T) {
	code, out := onTerminal(t)("pin", "add", "--wait", "--name", "broken", rawCid(t, "new").String())
	if code != exitPeerError || !strings.HasPrefix(out, "waiting until it is pinned on 2 peers: 1 done (") ||
		!strings.Contains(out, "s)\n  peer1: pin_error, no_providers\n\r\x1b[2A\x1b[J") {
		t.Errorf("exit code %d: %q", code, out)
	}
}

func TestWaitShowsWhatALookupFound(t *testing.T) {
	const finding = "found 3 providers, none reachable"
	info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{
		"a": {PeerName: "peer0", Status: api.StatusPinning, Reason: api.ReasonNoProviders, Error: finding},
		"b": {PeerName: "peer1", Status: api.StatusPinning, Reason: api.ReasonNoProviders},
	}}
	_, got := describeWait(info, pinwait.Pin{}, api.StatusPinned, 0)
	if want := []string{"peer0: pinning, " + finding, "peer1: pinning, no_providers"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestCommandsWithoutATableRefuseCSVBeforeAnyRequest(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s %s was sent", r.Method, r.URL) }))
	defer server.Close()
	tree := &program{}
	var check func(path []string, commands []*cli.Command)
	check = func(path []string, commands []*cli.Command) {
		for _, command := range commands {
			args := slices.Concat(path, []string{command.Name})
			if check(args, command.Subcommands); slices.Contains(tree.listings, command) || len(command.Subcommands) > 0 && command.Description == "" {
				continue
			}
			var out strings.Builder
			if code := (&program{Screen: show.Screen{Out: &out, Err: &out}}).run(t.Context(), args); code != exitLocalError || !strings.Contains(out.String(), "no CSV output") {
				t.Errorf("%s: exit code %d: %s", args, code, out.String())
			}
		}
	}
	check([]string{"cluster-ctl", "--host", server.URL, "--enc", "csv"}, tree.app().Commands)
}

func TestPinLsShowsCompleteCopies(t *testing.T) {
	run := onTerminal(t)
	for want, args := range map[string][]string{" 1 of 2": {"--name", "broken"}, "Complete copies: 1\n": {rawCid(t, "broken").String()}} {
		if _, out := run(append([]string{"pin", "ls"}, args...)...); !strings.Contains(out, want) {
			t.Errorf("one of two holders has failed:\n%s", out)
		}
	}
}

func TestShardsAreNotCompleteCopies(t *testing.T) {
	pin := api.Pin{Cid: rawCid(t, "x"), Sharding: &api.Sharding{State: api.ShardsStored}}
	pin.Mode = api.ModeRecursive
	if got := describeCopies(copies.Summary{Pin: pin}); !strings.HasPrefix(got, "In shards") {
		t.Error(got)
	}
}

func TestHolderOfShardsIsNotRemote(t *testing.T) {
	var out strings.Builder
	info := api.GlobalPinInfo{Cid: rawCid(t, "x"), PeerMap: map[string]api.PinInfoShort{"a": {Status: api.StatusRemote, Shards: 3}}}
	err := show.OneStatus(&show.Screen{Out: &out, Columns: func() int { return 80 }}, info)
	if err != nil || strings.Contains(out.String(), "REMOTE") || !strings.Contains(out.String(), "3 shards") {
		t.Errorf("%v:\n%s", err, &out)
	}
}
