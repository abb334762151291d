package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// stoppedPeer is the data directory of a peer that has never run.
type stoppedPeer struct {
	t   *testing.T
	dir string
}

func newStoppedPeer(t *testing.T) stoppedPeer {
	p := stoppedPeer{t, filepath.Join(t.TempDir(), "peer")}
	mustRun(t, "init", "--dir", p.dir, "--private")
	return p
}

func (p stoppedPeer) tryImport(text string, flags ...string) (string, error) {
	path := filepath.Join(p.t.TempDir(), "import")
	writeFile(p.t, path, text)
	return runWith(p.t, slices.Concat([]string{"state", "import", "--dir", p.dir}, flags, []string{path})...)
}

func (p stoppedPeer) mustImport(text, want string, flags ...string) {
	p.t.Helper()
	if out, err := p.tryImport(text, flags...); err != nil || !strings.Contains(out, want) {
		p.t.Fatalf("import %v: %v, want %q in:\n%s", flags, err, want, out)
	}
}

func (p stoppedPeer) export(flags ...string) string {
	p.t.Helper()
	path := filepath.Join(p.t.TempDir(), "export")
	mustRun(p.t, append([]string{"state", "export", "--dir", p.dir, "--out", path}, flags...)...)
	text, err := os.ReadFile(path)
	if err != nil {
		p.t.Fatal(err)
	}
	return string(text)
}

// wantNames checks the sorted NAMESPACE/NAME of the pins and claims in an export.
func (p stoppedPeer) wantNames(want string, flags ...string) {
	p.t.Helper()
	var names []string
	_, err := backup.Read(strings.NewReader(p.export(flags...)), backup.Rules{}, func(e backup.Entry) error {
		names = append(names, cmp.Or(e.Pin.Namespace, "default")+"/"+e.Pin.Name)
		return nil
	})
	if slices.Sort(names); err != nil || strings.Join(names, " ") != want {
		p.t.Fatalf("the peer has\n%s, want\n%s; %v", strings.Join(names, " "), want, err)
	}
}

func namespaceLine(name string) string {
	return fmt.Sprintf(`{"type":"namespace","namespace":%q,"created":"2020-01-01T00:00:00Z","quota":{"max_pins":1},`+
		`"days":[{"day":%q,"byte_hours":24}]}`+"\n", name, time.Now().AddDate(0, 0, -2).Format(time.DateOnly))
}

func tokenLine(namespace, id string) string {
	return fmt.Sprintf(`{"type":"token","namespace":%q,"id":%q,"scopes":"read","created":"2020-01-01T00:00:00Z","sha256":%q}`+"\n",
		namespace, id, strings.Repeat("ab", 32))
}

// claimLine returns a claim on CID number root, which is named after both.
func claimLine(t *testing.T, namespace string, root int, key string) string {
	return strings.TrimSuffix(lineOf(t, root, fmt.Sprint(root, key)), "}") + fmt.Sprintf(
		`,"type":"claim","namespace":%q,"claim":{"key":%q,"created":"2020-01-01T00:00:%02d.00000%dZ","creator":"user:x"}}`+"\n",
		namespace, key, root, len(key))
}

func plainLine(t *testing.T, root int) string {
	return strings.TrimSuffix(lineOf(t, root, fmt.Sprint(root)), "}") + `,"timestamp":"2019-01-01T00:00:00Z"}` + "\n"
}

func twoTenants(t *testing.T) string {
	return namespaceLine("a") + namespaceLine("b") + tokenLine("a", "ta") + tokenLine("b", "tb") + tokenLine("default", "td") +
		plainLine(t, 1) + plainLine(t, 2) + claimLine(t, "default", 3, "k") + claimLine(t, "default", 3, "kk") +
		claimLine(t, "a", 1, "") + claimLine(t, "a", 1, "k") + claimLine(t, "a", 4, "") + claimLine(t, "b", 1, "") + claimLine(t, "b", 4, "k")
}

// withoutHolders removes the allocations, which differ between clusters.
func withoutHolders(t *testing.T, export string) (lines []string) {
	for line := range strings.Lines(export) {
		var fields map[string]json.RawMessage
		if err := json.Unmarshal([]byte(line), &fields); err != nil {
			t.Fatal(err)
		}
		delete(fields, "allocations")
		lines = append(lines, fmt.Sprintf("%s", fields))
	}
	return lines
}

func TestTenantsAreRebuiltOnANewPeer(t *testing.T) {
	first, second := newStoppedPeer(t), newStoppedPeer(t)
	first.mustImport(twoTenants(t), "9 stored") // more than the quotas allow
	export := first.export()
	for _, want := range []string{`"byte_hours":24`, `"max_pins":1`, `"id":"td"`, `"key":"kk","created":"2020-01-01T00:00:03.000002Z","creator":"user:x"`} {
		if !strings.Contains(export, want) {
			t.Errorf("no %s in:\n%s", want, export)
		}
	}
	second.mustImport(export, "added 3 tokens")
	if again := second.export(); !slices.Equal(withoutHolders(t, again), withoutHolders(t, export)) {
		t.Errorf("exported\n%s\nafter importing\n%s", again, export)
	}
	hash := func() string { return strings.Fields(mustRun(t, "state", "hash", "--dir", second.dir))[0] }
	before := hash()
	second.mustImport(export, "0 stored, 9 already present", "--replace")
	mustRun(t, "recover", "--dir", second.dir, "--force-new-cluster", "--yes")
	if after := hash(); after != before {
		t.Errorf("the hash changed from %s to %s", before, after)
	}
	mustRun(t, "state", "check", "--dir", second.dir)
	second.wantNames("a/1 a/1k a/4", "--namespace", "a")
	second.wantNames("default/1 default/2 default/3k default/3kk", "--namespace", "default")
	if one := second.export("--namespace", "a"); strings.Count(one, `"type":"token"`) != 1 || strings.Count(one, `"type":"namespace"`) != 1 {
		t.Errorf("namespace a is exported as:\n%s", one)
	}
	if _, err := runWith(t, "state", "export", "--dir", second.dir, "--namespace", "c"); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("export of an unknown namespace: %v", err)
	}
}

func TestReplaceStaysInItsNamespaces(t *testing.T) {
	slow.Test(t)
	p := newStoppedPeer(t)
	p.mustImport(twoTenants(t), "")
	if out, err := p.tryImport(claimLine(t, "a", 1, "k"), "--replace"); err == nil || !strings.Contains(out, "2 pins that are not in the file will be removed (namespaces: a)") {
		t.Errorf("without an answer: %v\n%s", err, out)
	}
	p.mustImport(claimLine(t, "a", 1, "k"), "removed 2", "--replace", "--yes")
	p.wantNames("a/1k b/1 b/4k default/1 default/2 default/3k default/3kk")
	// The plain pin 2 becomes a claim while the import runs.
	p.mustImport(claimLine(t, "default", 3, "k")+claimLine(t, "a", 2, ""), "removed 4", "--replace", "--yes")
	p.wantNames("a/2 b/1 b/4k default/3k")
	// A CID in a list stands for all claims on it.
	var listed struct{ Cid string }
	if err := json.Unmarshal([]byte(plainLine(t, 4)), &listed); err != nil {
		t.Fatal(err)
	}
	p.mustImport(listed.Cid+"\n"+plainLine(t, 5), "removed 1", "--replace", "--yes", "--namespace", "b")
	p.wantNames("a/2 b/4k b/5 default/3k")
	p.mustImport(plainLine(t, 2), "removed 1", "--replace", "--yes")
	p.wantNames("a/2 b/4k b/5 default/2")
	mustRun(t, "state", "check", "--dir", p.dir)
}

func TestImportIntoOneNamespace(t *testing.T) {
	slow.Test(t)
	p := newStoppedPeer(t)
	p.mustImport(twoTenants(t), "added 1 tokens", "--namespace", "b")
	p.wantNames("b/1 b/4k")
	p.mustImport(twoTenants(t), "skipped 6 pins of other namespaces than a", "--namespace", "b", "--from-namespace", "a")
	p.mustImport(plainLine(t, 5), "1 stored", "--namespace", "b")
	p.mustImport(plainLine(t, 5), "0 stored", "--namespace", "b")
	p.mustImport(strings.Replace(plainLine(t, 6), "{", `{"namespace":"b",`, 1), "1 stored") // as the REST API lists it
	p.mustImport(twoTenants(t), "2 stored", "--namespace", "default", "--from-namespace", "b")
	p.wantNames("b/1 b/1k b/4 b/4k b/5 b/6 default/1 default/4k")
	if export := p.export(); strings.Count(export, `"type":"token"`) != 1 || !strings.Contains(export, `"usage":{"pins":6,"pending":4,`) {
		t.Errorf("exported:\n%s", export)
	}
}

func TestRefusedImportsChangeNothing(t *testing.T) {
	p := newStoppedPeer(t)
	plain, deep := plainLine(t, 1), strings.Replace(plainLine(t, 2), "{", `{"max_depth":2,`, 1)
	for _, test := range []struct{ text, flags, problem string }{
		{plain + claimLine(t, "a", 1, ""), "", "the cluster lacks these namespaces, and the import does not define them: a"},
		{plain + tokenLine("a", "t"), "", "the cluster lacks these namespaces"},
		{plain, "--namespace a", "the cluster lacks these namespaces"},
		{plain, "--namespace=", "--namespace: invalid namespace name"},
		{plain, "--from-namespace a", "needs --namespace"},
		{plain + deep, "--namespace a", "line 2: only the default namespace can have depth-limited pins"},
		{plain + claimLine(t, "default", 1, ""), "", "is a duplicate of line 1"},
		{claimLine(t, "default", 1, "") + plain, "", "is a duplicate of line 1"},
		{twoTenants(t) + claimLine(t, "a", 1, "k"), "", ".k is a duplicate of line 11"},
		{twoTenants(t), "--namespace c", "the file has nothing of namespace c (it has: a, b, default)"},
		{claimLine(t, "a", 1, ""), "--namespace default", "use --from-namespace"},
		{namespaceLine("a"), "--replace", "the file has no pins"},
		{twoTenants(t), "--set cluster.hold_version=true", "need command version 8"},
		{plain + claimLine(t, "default", 1, "k"), "--set cluster.hold_version=true", "need command version 8"},
	} {
		if _, err := p.tryImport(test.text, strings.Fields(test.flags)...); err == nil || !strings.Contains(err.Error(), test.problem) {
			t.Errorf("%s: %v, want %s", test.flags, err, test.problem)
		}
	}
	if export := p.export(); export != "" {
		t.Errorf("the peer has:\n%s", export)
	}
}

// A backup from before a namespace existed must not fill it with the default namespace's pins.
func TestImportOfAnOldExportIntoANamespace(t *testing.T) {
	p := newStoppedPeer(t)
	p.mustImport(plainLine(t, 1), "")
	export := p.export()
	p.mustImport(namespaceLine("a")+claimLine(t, "a", 2, ""), "")
	if _, err := p.tryImport(export, "--namespace", "a"); err == nil || !strings.Contains(err.Error(), "use --from-namespace") {
		t.Errorf("error %v", err)
	}
}

func TestImportRefusesAReusedNamespaceName(t *testing.T) {
	p := newStoppedPeer(t)
	p.mustImport(strings.Replace(namespaceLine("a"), "2020-01-01", "2021-01-01", 1)+claimLine(t, "a", 1, ""), "")
	before := p.export()
	if _, err := p.tryImport(namespaceLine("a") + claimLine(t, "a", 2, "")); err == nil || !strings.Contains(err.Error(), "another customer's") {
		t.Errorf("error %v", err)
	}
	if after := p.export(); strings.Count(after, "\n") != strings.Count(before, "\n") {
		t.Errorf("the import added lines:\n%s", after)
	}
}
