package main

import (
	"context"
	"errors"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// fullDisk fails its first write, as a disk does on which space is freed afterwards.
type fullDisk struct{ writes int }

func (d *fullDisk) Write(p []byte) (int, error) {
	if d.writes++; d.writes == 1 {
		return 0, syscall.ENOSPC
	}
	return len(p), nil
}

// runAgainst runs a command line against a server, and returns the exit code and the standard error.
func runAgainst(ctx context.Context, url string, out io.Writer, line string) (int, string) {
	var errOut strings.Builder
	p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: out, Err: &errOut}}
	return p.run(ctx, append([]string{"cluster-ctl", "--host", url}, strings.Fields(line)...)), errOut.String()
}

func TestUnwrittenOutputFailsTheCommand(t *testing.T) {
	cluster := newFakeCluster()
	server := httptest.NewServer(restapi.New(cluster, cluster, restapi.Config{}))
	defer server.Close()
	t.Chdir(t.TempDir())
	id := rawCid(t, "a").String()
	if err := os.WriteFile("list", []byte(id), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"pin add --from list", "pin ls", "pin ls --count", "pin ls --enc csv", "pin ls --enc json", "pin ls " + id,
		"status", "add -Q list", "id", "peers ls", "commands", "--help", "pin --help", "--version", "completion bash"} {
		disk := &fullDisk{}
		code, text := runAgainst(t.Context(), server.URL, disk, line)
		if code != exitLocalError || strings.Count(text, syscall.ENOSPC.Error()) != 1 || disk.writes != 1 {
			t.Errorf("%s: exit code %d after %d writes: %s", line, code, disk.writes, text)
		}
	}
}

// A listing that never ends must stop too.
func TestListingStopsAtUnwrittenOutput(t *testing.T) {
	err := show.All(&show.Screen{Out: &fullDisk{}}, show.Values("a", "b"), func(w io.Writer, text string) { _, _ = io.WriteString(w, text) })
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v", err)
	}
}

func TestListInAnotherEncodingPinsNothing(t *testing.T) {
	cluster := newFakeCluster()
	server := httptest.NewServer(restapi.New(cluster, cluster, restapi.Config{}))
	defer server.Close()
	list := filepath.Join(t.TempDir(), "list.csv")
	if err := os.WriteFile(list, []byte("cid,name\n"+rawCid(t, "a").String()+",Warszawa\n"+rawCid(t, "b").String()+",Pozna\xf1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"pin add", "import-pins"} {
		code, text := runAgainst(t.Context(), server.URL, io.Discard, command+" --from "+list)
		if code == exitOK || !strings.Contains(text, "line 3: the text is not UTF-8") || len(cluster.pins) > 0 {
			t.Errorf("%s: exit code %d with %d pins: %s", command, code, len(cluster.pins), text)
		}
	}
}
