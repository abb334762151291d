//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// TestMigrateFromIPFSCluster follows docs/guides/migrate.md with an IPFS Cluster peer's directory
// and its exported pins.
func TestMigrateFromIPFSCluster(t *testing.T) {
	t.Parallel()
	base := workDir(t)
	old := filepath.Join(base, "ipfs-cluster")
	before := newPeer(t, base, "before", nil) // generates a key in the format that both programs use
	before.mustService("init")
	key, err := os.ReadFile(filepath.Join(before.dir, "identity.json"))
	if err != nil {
		t.Fatal(err)
	}
	var identity struct{ ID string }
	if err := json.Unmarshal(key, &identity); err != nil {
		t.Fatal(err)
	}
	pin := rawCid(t, 1, 1)
	if err := os.Mkdir(old, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"identity.json": string(key),
		"service.json": `{"cluster":{"peername":"keeper","replication_factor_min":-1,"replication_factor_max":-1,"disable_repinning":false},
			"consensus":{"raft":{}},"api":{"restapi":{},"ipfsproxy":{},"pinsvcapi":{"ssl_cert_file":"cert.pem","ssl_key_file":"key.pem"}},"informer":{"tags":{"tags":{"zone":"eu-1"}}}}`,
		"pins.ndjson": `{"replication_factor_min":-1,"replication_factor_max":-1,"name":"kept","mode":"recursive","shard_size":0,"user_allocations":null,
			"expire_at":"0001-01-01T00:00:00Z","metadata":{"k":"v"},"pin_update":null,"origins":[],"cid":"` + pin.String() + `","type":"pin","allocations":[],
			"max_depth":-1,"reference":null,"timestamp":"2026-11-20T23:35:21Z"}` + "\n",
	} {
		if err := os.WriteFile(filepath.Join(old, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	writeCertificate(t, filepath.Join(old, "cert.pem"), filepath.Join(old, "key.pem"), 1)

	p := newPeer(t, base, "after", nil)
	if out, err := p.service("init", "--from-ipfs-cluster", base); exitCode(err) != 1 || !strings.Contains(out, "service.json") {
		t.Errorf("a folder that is none: %v\n%s", err, out)
	}
	out := p.mustService("init", "--from-ipfs-cluster", old)
	for _, want := range []string{identity.ID, "replication.min = -1", `tags = {"zone":"eu-1"}`, "note: disable_repinning"} {
		if !strings.Contains(out, want) {
			t.Errorf("init did not say %q:\n%s", want, out)
		}
	}
	// Only the API that had the (self-signed) certificate uses TLS.
	if !strings.Contains(out, `http.tls_except = ["restapi","ipfsproxy"]`) {
		t.Fatalf("the certificate applies to all APIs:\n%s", out)
	}
	p.startReady()
	if conn, err := tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", p.ports.pinsvc), &tls.Config{InsecureSkipVerify: true}); err != nil || conn.Close() != nil {
		t.Errorf("TLS to the Pinning Service API: %v", err)
	}
	p.mustService("state", "import", filepath.Join(old, "pins.ndjson"))
	id, err := p.rest.ID(t.Context())
	if err != nil || id.ID.String() != identity.ID {
		t.Errorf("the peer is %s (%v), want %s", id.ID, err, identity.ID)
	}
	got, err := p.rest.Allocation(t.Context(), pin)
	if err != nil || got.Name != "kept" || got.ReplicationFactorMin != api.Everywhere || got.Metadata["k"] != "v" {
		t.Errorf("the pin is %+v (%v)", got, err)
	}
	if out, err := newPeer(t, base, "after", nil).service("init", "--from-ipfs-cluster", old); exitCode(err) != 1 || !strings.Contains(out, "already has settings") {
		t.Errorf("taken over twice: %v\n%s", err, out)
	}
}

// startKubo runs 'ipfs daemon' on the repository of u until stop is called.
func startKubo(t testing.TB, u kuboUser) (stop func()) {
	t.Helper()
	cmd := exec.Command(u.bin, "daemon")
	cmd.Env = []string{"HOME=" + u.home, "IPFS_PATH=" + filepath.Join(u.home, "repo"), "IPFS_TELEMETRY=off"}
	log, err := os.Create(filepath.Join(u.home, "daemon.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close() // the process has its own descriptor
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { _ = cmd.Wait(); close(ended) }()
	stopped := false
	stop = func() {
		if !stopped {
			stopped = true
			_ = cmd.Process.Signal(os.Interrupt) // it may have ended
			<-ended
		}
	}
	t.Cleanup(stop)
	eventually(t, startTime, "the ipfs daemon answers", func(context.Context) error {
		// Without this file the command would open the repository and lock the daemon out.
		if _, err := os.Stat(filepath.Join(u.home, "repo", "api")); err != nil {
			return fmt.Errorf("%w\n%s", err, tail(log.Name(), 10))
		}
		_, _, err := u.try(nil, "swarm", "addrs", "local")
		return err
	})
	return stop
}

// newKuboRepo creates a repository with a pinned directory, a pinned block and a file in MFS, and
// returns the first two CIDs. Kubo adds a third pin, of the empty directory.
func newKuboRepo(t testing.TB, profile string) (u kuboUser, folder, block api.Cid) {
	t.Helper()
	u = kuboUser{t, kuboCLI(t), t.TempDir(), ""}
	u.run(nil, "init", "--empty-repo", "--profile", profile)
	for setting, value := range map[string]string{"Addresses.Swarm": `["` + loopback(freePort(t)) + `"]`, "Addresses.API": `"` + loopback(freePort(t)) + `"`, "Addresses.Gateway": `""`} {
		u.run(nil, "config", "--json", setting, value)
	}
	root := u.run(nil, "add", "--recursive", "--quieter", "--pin=false", writeTestDir(t, u.home))
	u.run(nil, "pin", "add", "--name", "the folder", root)
	single := u.run([]byte("one block"), "block", "put")
	u.run(nil, "pin", "add", "--recursive=false", "--name", "the block", single)
	u.run([]byte("kept in files"), "files", "write", "--create", "/note")
	var err error
	if folder, err = api.DecodeCid(root); err == nil {
		block, err = api.DecodeCid(single)
	}
	if err != nil {
		t.Fatal(err)
	}
	return u, folder, block
}

// TestMovingKuboInPlace follows docs/guides/migrate.md with a Kubo repository.
func TestMovingKuboInPlace(t *testing.T) {
	t.Parallel()
	for _, profile := range []string{"test", "test,pebbleds"} {
		t.Run(profile, func(t *testing.T) {
			old, folder, block := newKuboRepo(t, profile)
			repo := filepath.Join(old.home, "repo")
			stop := startKubo(t, old)
			p := newPeer(t, workDir(t), "heir", nil)
			if out, err := p.service("init", "--ipfs-repo", repo); exitCode(err) != 1 || !strings.Contains(out, "shutdown") {
				t.Errorf("while Kubo runs: %v\n%s", err, out)
			}
			id := old.run(nil, "id", "--format", "<id>")
			stop()

			if out := p.mustService("init", "--ipfs-repo", repo); !strings.Contains(out, id) || !strings.Contains(out, "(3)") {
				t.Errorf("init says\n%s", out)
			}
			p.startReady()
			if got, err := p.rest.ID(t.Context()); err != nil || got.IPFS.ID.String() != id {
				t.Errorf("the node is %s (%v), want %s", got.IPFS.ID, err, id)
			}
			if out := p.mustCtl(time.Minute, "ipfs", "pins"); !strings.Contains(out, "the folder") || !strings.Contains(out, "the block") {
				t.Errorf("the node's pins are\n%s", out)
			}
			if out := p.mustCtl(time.Minute, "import-pins", "--from-node"); !strings.Contains(out, "3 stored") || !strings.Contains(out, "3 handed over to the cluster") {
				t.Errorf("import-pins says\n%s", out)
			}
			waitStatus(t, p, folder, api.StatusPinned)
			waitStatus(t, p, block, api.StatusPinned)
			if out := p.mustCtl(time.Minute, "ipfs", "pins"); out != "" {
				t.Errorf("the node still has pins\n%s", out)
			}
			p.scrubNow()
			p.mustCtl(time.Minute, "ipfs", "gc")
			if text, err := p.cat(t.Context(), folder.String()+"/a.txt"); err != nil || string(text) != "text of a" {
				t.Errorf("the folder has %q (%v)", text, err)
			}
			here := kuboUser{t, old.bin, old.home, loopback(p.ports.proxy)}
			if text := here.run(nil, "files", "read", "/note"); text != "kept in files" {
				t.Errorf("the file in MFS is %q", text)
			}
			large := strings.Repeat("large", 60_000)
			added := here.run([]byte(large), "add", "--quieter")
			if _, err := p.stop(startTime); err != nil {
				t.Fatal(err)
			}
			// Kubo can still use the repository.
			if size := len(old.run(nil, "cat", added)); size < len(large) {
				t.Errorf("Kubo reads %d bytes of a file that the peer added", size)
			}
			if out := old.run(nil, "pin", "ls", "--type", "all"); !strings.Contains(out, folder.String()+" recursive") || !strings.Contains(out, block.String()+" direct") {
				t.Errorf("Kubo lists the pins\n%s", out)
			}
			if text := old.run(nil, "cat", folder.String()+"/a.txt"); text != "text of a" {
				t.Errorf("Kubo reads %q", text)
			}
		})
	}
}

// TestMovingFromRunningKubo imports the pins of a running Kubo, then imports them into a second
// cluster through the Pinning Service API.
func TestMovingFromRunningKubo(t *testing.T) {
	t.Parallel()
	old, folder, block := newKuboRepo(t, "test")
	defer startKubo(t, old)()
	id := old.run(nil, "id", "--format", "<id>")
	base := workDir(t)
	first := newPeer(t, base, "first", map[string]string{"CLUSTER_IPFS_ADMIT": id})
	first.mustService("init", "--private")
	first.startReady()
	url := "http://" + strings.TrimPrefix(strings.Replace(old.run(nil, "config", "Addresses.API"), "/tcp/", ":", 1), "/ip4/")
	if out := first.mustCtl(time.Minute, "import-pins", "--from", url, "--dry-run"); !strings.Contains(out, "the folder") {
		t.Errorf("a dry run says\n%s", out)
	}
	for _, want := range []string{"3 stored, 0 already in the cluster", "0 stored, 3 already in the cluster"} {
		if out := first.mustCtl(time.Minute, "import-pins", "--from", url); !strings.Contains(out, want) {
			t.Errorf("import-pins says\n%s\nwant %s", out, want)
		}
	}
	waitStatus(t, first, folder, api.StatusPinned)
	waitStatus(t, first, block, api.StatusPinned)

	node, err := first.rest.ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	second := newPeer(t, base, "second", map[string]string{"CLUSTER_IPFS_ADMIT": node.IPFS.ID.String()})
	second.mustService("init", "--private")
	second.startReady()
	if _, err := first.stop(startTime); err != nil {
		t.Fatal(err)
	}
	heir, err := second.rest.ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	first.env["CLUSTER_IPFS_ADMIT"] = heir.IPFS.ID.String()
	first.startReady()
	if out := second.mustCtl(time.Minute, "import-pins", "--from", fmt.Sprintf("http://127.0.0.1:%d", first.ports.pinsvc)); !strings.Contains(out, "3 stored") {
		t.Errorf("import-pins says\n%s", out)
	}
	waitStatus(t, second, folder, api.StatusPinned)
	if pin, err := second.rest.Allocation(t.Context(), folder); err != nil || pin.Name != "the folder" {
		t.Errorf("the pin is %+v (%v)", pin, err)
	}
}
