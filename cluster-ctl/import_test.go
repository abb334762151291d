package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/source/fake"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

func rawCid(t *testing.T, text string) api.Cid {
	t.Helper()
	digest, err := multihash.Sum([]byte(text), multihash.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, digest))
}

// ctl runs a command line against an in-memory cluster.
func ctl(t *testing.T, cluster *fakeCluster, args ...string) (code int, out, problems string) {
	t.Helper()
	server := httptest.NewServer(restapi.New(cluster, cluster, restapi.Config{}))
	defer server.Close()
	var stdout, stderr bytes.Buffer
	p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &stdout, Err: &stderr}}
	code = p.run(t.Context(), append([]string{"cluster-ctl", "--host", server.URL}, args...))
	return code, stdout.String(), stderr.String()
}

// TestImportPins checks that the pins of a Kubo node and of a pinning service are imported once,
// with their options, and that failures are reported by CID.
func TestImportPins(t *testing.T) {
	a, b, direct := rawCid(t, "a"), rawCid(t, "b"), rawCid(t, "direct")
	pins := []fake.Pin{{Cid: a.String(), Name: "first", Meta: map[string]string{"k": "v"}}, {Cid: b.String()}, {Cid: "nonsense"}, {Cid: direct.String(), Direct: true},
		{Cid: rawCid(t, "note").String(), Name: "holdfast: node of peer X"}}
	for name, serve := range map[string]func(*testing.T, string, []fake.Pin) string{"kubo": fake.Kubo, "service": fake.Service} {
		t.Run(name, func(t *testing.T) {
			cluster := newFakeCluster()
			url := serve(t, "secret", pins)
			if code, _, problems := ctl(t, cluster, "import-pins", "--from", url, "--from-token", "wrong"); code != exitLocalError || !strings.Contains(problems, "401") {
				t.Errorf("with a wrong token: exit code %d\n%s", code, problems)
			}
			with := []string{"import-pins", "--from", url, "--from-token", "secret", "--replication", "2"}
			code, out, problems := ctl(t, cluster, append(with, "--dry-run", "--enc", "json")...)
			var line api.BulkLine
			first, _, _ := strings.Cut(out[max(0, strings.Index(out, `{"cid":"`+a.String())):], "\n")
			if err := json.Unmarshal([]byte(first), &line); err != nil || code != exitPeerError || line.Options.Name != "first" || line.Options.ReplicationFactorMin != 2 || len(cluster.pins) != 0 {
				t.Errorf("a dry run: exit code %d, %v, %d pins\n%s%s", code, err, len(cluster.pins), out, problems)
			}
			if !strings.Contains(problems, "3 pins would be stored") || !strings.Contains(problems, "1 would fail") {
				t.Errorf("a dry run counts wrongly:\n%s", problems)
			}
			for _, want := range []string{"3 stored, 0 already in the cluster, 1 failed", "0 stored, 3 already in the cluster, 1 failed"} {
				code, out, problems := ctl(t, cluster, with...)
				if code != exitPeerError || !strings.Contains(out, want) || !strings.Contains(problems, "nonsense: ") {
					t.Errorf("exit code %d, want %q\n%s%s", code, want, out, problems)
				}
			}
			got := cluster.pins[a.String()]
			if got.Name != "first" || got.Mode != api.ModeRecursive || len(got.Origins) != 1 || name == "service" && got.Metadata["k"] != "v" {
				t.Errorf("the pin is %+v", got)
			}
			if got := cluster.pins[direct.String()].Mode; name == "kubo" && got != api.ModeDirect {
				t.Errorf("the direct pin is %s", got)
			}
		})
	}
}

// TestImportFromOwnNode checks that --from rejects the contacted peer's own node.
func TestImportFromOwnNode(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"Version":"0.43.0","ID":"`+fakePeers[0].ipfs+`"}`) // write errors do not matter
	}))
	defer node.Close()
	if code, _, problems := ctl(t, newFakeCluster(), "import-pins", "--from", node.URL); code != exitLocalError || !strings.Contains(problems, "--from-node") {
		t.Errorf("exit code %d, %s", code, problems)
	}
}

// TestImportFromNode checks that pre-existing pins are allocated to their own peer and removed from the
// node.
func TestImportFromNode(t *testing.T) {
	cluster := newFakeCluster()
	a, b := rawCid(t, "a"), rawCid(t, "b")
	cluster.nodePins = []api.NodePin{{Cid: a, Mode: api.ModeRecursive, Name: "mine"}, {Cid: b, Mode: api.ModeDirect}}
	if _, out, _ := ctl(t, cluster, "ipfs", "pins"); out != a.String()+" | recursive | mine\n"+b.String()+" | direct | \n" {
		t.Errorf("the node has pins\n%s", out)
	}
	if code, _, problems := ctl(t, cluster, "ipfs", "unpin", b.String()); code != exitOK {
		t.Errorf("unpin: %d %s", code, problems)
	}
	if code, _, _ := ctl(t, cluster, "ipfs", "unpin", b.String()); code != exitPeerError {
		t.Errorf("unpinned twice: %d", code)
	}
	code, out, problems := ctl(t, cluster, "import-pins", "--from-node", "--enc", "json")
	var result importResult
	if err := json.Unmarshal([]byte(out), &result); err != nil || code != exitOK || result.Stored != 1 || *result.Handover != (api.Handover{Taken: 1}) {
		t.Errorf("exit code %d, %v\n%s%s", code, err, out, problems)
	}
	if len(cluster.nodePins) != 0 || cluster.pins[a.String()].Name != "mine" {
		t.Errorf("the node has %v, the cluster %+v", cluster.nodePins, cluster.pins)
	}
	for _, args := range [][]string{{"import-pins"}, {"import-pins", "--from", "http://x", "--from-node"}, {"import-pins", "--from", "x:y:z"}} {
		if code, _, problems := ctl(t, cluster, args...); code != exitLocalError {
			t.Errorf("%v: exit code %d, %s", args, code, problems)
		}
	}
}

// --max-depth limits the pins that are deeper, and leaves the others as they are.
func TestImportWithMaxDepth(t *testing.T) {
	deep, direct := rawCid(t, "deep").String(), rawCid(t, "direct").String()
	cluster, url := newFakeCluster(), fake.Kubo(t, "secret", []fake.Pin{{Cid: deep}, {Cid: direct, Direct: true}})
	for _, want := range []string{"2 stored, 0 already", "0 stored, 2 already"} {
		if code, out, problems := ctl(t, cluster, "import-pins", "--from", url, "--from-token", "secret", "--max-depth", "2"); code != exitOK || !strings.Contains(out, want) {
			t.Errorf("exit code %d, want %q\n%s%s", code, want, out, problems)
		}
	}
	if a, b := cluster.pins[deep].Mode, cluster.pins[direct].Mode; a != "recursive-2" || b != api.ModeDirect {
		t.Errorf("the modes are %s and %s", a, b)
	}
}

func TestImportDryRunFailsIfEveryPinWould(t *testing.T) {
	url := fake.Kubo(t, "secret", []fake.Pin{{Cid: "nonsense"}, {Cid: "more"}})
	code, _, problems := ctl(t, newFakeCluster(), "import-pins", "--from", url, "--from-token", "secret", "--dry-run")
	if code != exitPeerError || !strings.Contains(problems, "2 would fail") {
		t.Errorf("exit code %d\n%s", code, problems)
	}
}
