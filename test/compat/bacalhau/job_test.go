package bacalhau

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestJob runs a job through peer0, on input that only the other peers hold, and then kills peer0.
func TestJob(t *testing.T) {
	if !isolated(t) {
		return
	}
	peers := startCluster(t)
	local, other := peers[0], peers[1]

	texts := t.TempDir()
	var want strings.Builder
	for i, words := range []int{0, 3, 100_000} { // the last file has several blocks
		name := fmt.Sprintf("%d.txt", i)
		var text strings.Builder
		for n := range words {
			fmt.Fprintf(&text, "word-%d\n", n)
		}
		write(t, filepath.Join(texts, name), text.String())
		fmt.Fprintf(&want, "%d %s\n", words, name)
	}
	wasm := filepath.Join(t.TempDir(), "wordcount.wasm")
	run(t, "env", "GOOS=wasip1", "GOARCH=wasm", "go", "build", "-o", wasm, "./"+example+"wordcount")

	var inputs []string
	for _, path := range []string{wasm, texts} {
		cid := other.ctl(t, "add", "-r", "-Q", "--wait", "--replication", "2", "--allocations", "peer1,peer2", path)
		if local.hasBlock(t, cid) || !other.hasBlock(t, cid) {
			t.Fatalf("%s must be on peer1 and not on peer0", path)
		}
		inputs = append(inputs, cid)
	}

	result := run(t, example+"job.sh", inputs...)
	local.kill()

	if pin := other.ctl(t, "pin", "ls", result); !strings.Contains(pin, result) {
		t.Errorf("the result %s is not in the pinset: %s", result, pin)
	}
	for _, p := range peers[1:] {
		if got := p.ctl(t, "cat", result+"/outputs/counts.txt"); got != strings.TrimSpace(want.String()) {
			t.Errorf("%s reads\n%s\nwant\n%s", p.name, got, want.String())
		}
		p.ctl(t, "get", "-o", filepath.Join(t.TempDir(), "result"), result)
	}
}

func TestExample(t *testing.T) {
	if isolated(t) {
		t.Log(run(t, example+"run.sh"))
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
		t.Fatal(err)
	}
}
