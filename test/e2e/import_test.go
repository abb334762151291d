//go:build e2e

package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/version"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// program is a third-party program, which can import only public packages.
const program = `package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/holdfast-ipfs/holdfast"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

func main() {
	peer, err := holdfast.New(holdfast.Options{Dir: os.Args[1], Settings: map[string]string{"ipfs.public": "false", "disk.reserve": "0",
		"cluster.listen": "/ip4/127.0.0.1/tcp/0", "ipfs.swarm": "/ip4/127.0.0.1/tcp/0", "restapi.listen": "/ip4/127.0.0.1/tcp/0",
		"ipfsproxy.listen": "", "pinsvc.listen": ""}})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	ended := make(chan error, 1)
	go func() { ended <- peer.Run(ctx) }()
	if err := peer.Ready(ctx); err != nil {
		log.Fatal(err)
	}
	cid, err := api.DecodeCid("bafkqabtimvwgy3yk") // holds its content itself
	if err != nil {
		log.Fatal(err)
	}
	cluster, err := client.New(client.Config{Addrs: peer.Addresses()["restapi.listen"]})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := cluster.Pin(ctx, cid, api.PinOptions{}); err != nil {
		log.Fatal(err)
	}
	if _, err := peer.Client().WaitFor(ctx, cid, api.StatusPinned, 0, 10*time.Millisecond); err != nil {
		log.Fatal(err)
	}
	stop()
	fmt.Println("pinned, and stopped with", <-ended)
}
`

// TestExternalModule builds and runs a program in another module that uses the root package and client.
func TestExternalModule(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mod, err := os.ReadFile(filepath.Join(repoRoot, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	// Reusing this module's requirements avoids network lookups. With its version, the test of "go install" reuses the build.
	_, requires, ok := strings.Cut(string(mod), "module github.com/holdfast-ipfs/holdfast\n")
	if !ok {
		t.Fatal("go.mod names another module")
	}
	sums, err := os.ReadFile(filepath.Join(repoRoot, "go.sum"))
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"main.go": program, "go.sum": string(sums),
		"go.mod": "module example.org/program\n" + requires + "\nrequire github.com/holdfast-ipfs/holdfast v" + version.Version +
			"\n\nreplace github.com/holdfast-ipfs/holdfast => " + repoRoot + "\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run := exec.CommandContext(t.Context(), "go", "run", "-mod=mod", ".", filepath.Join(dir, "peer"))
	run.Dir, run.Env = dir, append(os.Environ(), fixture.QuickBuild(), "GOPROXY=off", "GOWORK=off", "GOGC=400")
	var complaints bytes.Buffer
	run.Stderr = &complaints
	out, err := run.Output()
	if err != nil || string(out) != "pinned, and stopped with <nil>\n" {
		t.Errorf("%v, it prints %q\n%s", err, out, complaints.String())
	}
}
