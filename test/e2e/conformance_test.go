//go:build e2e

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// conformance returns the path of the IPFS project's gateway-conformance program. TestMain warns if
// it is not set.
func conformance() string { return os.Getenv("GATEWAY_CONFORMANCE") }

// conformanceTests is the minimum number of tests, excluding groups, in a complete run of the suite.
const conformanceTests = 1000

// TestGatewayConformance runs the suite against a peer's gateway: paths, subdomains, DNSLink, IPNS,
// _redirects, ranges, raw blocks and CARs.
func TestGatewayConformance(t *testing.T) {
	if conformance() == "" {
		return
	}
	t.Parallel()
	files := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), conformance(), "extract-fixtures", "--merged", "--directory", files).CombinedOutput(); err != nil {
		t.Fatalf("extract-fixtures: %v\n%s", err, out)
	}
	read := func(name string) string {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	peer := newCluster(t, 1, map[string]string{"CLUSTER_IPFS_GATEWAY_DOMAINS": "example.com", "IPFS_NS_MAP": read(filepath.Join(files, "dnslinks.IPFS_NS_MAP"))}).peers[0]
	send := func(target, content string) {
		t.Helper()
		answer, err := roundTrip(t.Context(), fmt.Sprintf("http://127.0.0.1:%d", peer.ports.proxy), proxied{method: "POST", target: target, upload: content})
		if err != nil || !strings.Contains(answer, "200 OK") {
			t.Fatalf("%s: %v %.500s", target, err, answer)
		}
	}
	send("dag/import?pin-roots=false", read(filepath.Join(files, "fixtures.car")))
	records, err := filepath.Glob(filepath.Join(files, "*.ipns-record"))
	if err != nil || len(records) == 0 {
		t.Fatalf("there are no IPNS records: %v", err)
	}
	for _, name := range records {
		key, _, _ := strings.Cut(strings.TrimSuffix(filepath.Base(name), ".ipns-record"), "_")
		send("routing/put?allow-offline=true&arg=/ipns/"+key, read(name))
	}

	report := filepath.Join(files, "report.json")
	suite := exec.CommandContext(t.Context(), conformance(), "test", "--gateway-url", fmt.Sprintf("http://127.0.0.1:%d", peer.ports.gateway),
		"--subdomain-url", fmt.Sprintf("http://example.com:%d", peer.ports.gateway), "--json-output", report)
	out, err := suite.CombinedOutput() // the report describes failures better than err
	passed, failed := countTests(t, report)
	t.Logf("%d tests passed, %d failed", passed, len(failed))
	for _, name := range failed {
		t.Error(name)
	}
	if err != nil && len(failed) == 0 || passed+len(failed) < conformanceTests {
		t.Errorf("the suite did not run as a whole: %v\n%s", err, out[max(0, len(out)-2000):])
	}
}

// countTests reads the events of "go test -json".
func countTests(t *testing.T, report string) (passed int, failed []string) {
	t.Helper()
	f, err := os.Open(report)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		var event struct{ Action, Test string }
		if json.Unmarshal(lines.Bytes(), &event) != nil || event.Test == "" {
			continue
		}
		switch event.Action {
		case "pass":
			passed++
		case "fail":
			failed = append(failed, event.Test)
		}
	}
	if err := lines.Err(); err != nil {
		t.Fatal(err)
	}
	return passed, failed
}
