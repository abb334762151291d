//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// restoredFile is a pinned file of random bytes.
type restoredFile struct {
	namespace string
	cid       api.Cid
	sum       [32]byte
}

// addRandomFiles pins count files of about size bytes each.
func addRandomFiles(t *testing.T, p *testPeer, namespace string, count, size int, random *rand.ChaCha8) (files []restoredFile) {
	for len(files) < count {
		var body bytes.Buffer
		form, sums := multipart.NewWriter(&body), map[string][32]byte{}
		for i := len(files); i < count && len(sums) < 2000 && body.Len() < 32<<20; i++ {
			data := make([]byte, size/2+rand.New(random).IntN(size))
			_, _ = random.Read(data)
			part, _ := form.CreateFormFile("file", strconv.Itoa(i))
			_, _ = part.Write(data)
			sums[strconv.Itoa(i)] = sha256.Sum256(data)
		}
		_ = form.Close()
		params := api.NewAddParams()
		params.Metadata = map[string]string{"owner": namespace}
		err := p.rest.In(namespace).Add(t.Context(), &body, form.FormDataContentType(), params, func(out api.AddedOutput) error {
			files = append(files, restoredFile{namespace, out.Cid, sums[out.Name]})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// checkRestoredFiles reads every file through one peer.
func checkRestoredFiles(t *testing.T, p *testPeer, files []restoredFile) {
	reads, ctx := errgroup.WithContext(t.Context())
	reads.SetLimit(2)
	for _, file := range files {
		reads.Go(func() error {
			download, err := p.rest.In(file.namespace).ReadFile(ctx, file.cid.String(), 0, 0)
			if err != nil {
				return fmt.Errorf("read %s: %w", file.cid, err)
			}
			defer download.Close()
			if data, err := io.ReadAll(download); err != nil || sha256.Sum256(data) != file.sum {
				return fmt.Errorf("%s has other bytes: %v", file.cid, err)
			}
			return nil
		})
	}
	if err := reads.Wait(); err != nil {
		t.Error(err)
	}
}

// exportedClaims returns the pins, claims and tokens of an export without their holders, except the
// indexes of published pinsets, which every cluster builds itself.
func exportedClaims(t *testing.T, p *testPeer) (lines []string) {
	path := filepath.Join(t.TempDir(), "export")
	p.mustService("state", "export", "--out", path)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var fields map[string]json.RawMessage
		if err := json.Unmarshal([]byte(line), &fields); err != nil {
			t.Fatal(err)
		}
		if kind := string(fields["type"]); kind == `"namespace"` || kind == `"record"` || strings.Contains(line, `"key":"published`) {
			continue
		}
		for _, key := range []string{"allocations", "export_begins", "export_ends"} {
			delete(fields, key)
		}
		canonical, _ := json.Marshal(fields)
		lines = append(lines, string(canonical))
	}
	slices.Sort(lines)
	return lines
}

// callPinningService returns the response to a request with a token.
func callPinningService(t *testing.T, p *testPeer, token, method, path, body string) string {
	request, _ := http.NewRequestWithContext(t.Context(), method, fmt.Sprintf("http://127.0.0.1:%d%s", p.ports.pinsvc, path), strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= 300 {
		t.Fatalf("%s %s: %s %s %v", method, path, response.Status, text, err)
	}
	return string(text)
}

// lostService is a storage service, and what must come back of it.
type lostService struct {
	t         *testing.T
	s3        *fixture.S3
	keyFile   string
	files     []restoredFile
	claims    []string
	token     string // of the customer acme
	requestID string
	receiver  *signedReceiver
	webhook   api.Webhook
	name      api.OwnedName
	published string
	tree      string // the path of a file in the MFS of a peer
}

func (s *lostService) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *lostService) backupCommand(peers []*testPeer, args ...string) *exec.Cmd {
	var hosts []string
	for _, p := range peers {
		hosts = append(hosts, loopback(p.ports.rest))
	}
	cmd := exec.CommandContext(s.t.Context(), ctlBin, slices.Concat([]string{"--host", strings.Join(hosts, ","), "backup"}, args,
		[]string{"--target", s.s3.Location("holdfast")})...)
	cmd.Env = append([]string{"HOME=" + s.t.TempDir()}, s.s3.Env...)
	return cmd
}

// fill gives a cluster two customers and one of everything.
func (s *lostService) fill(c *testCluster, small, smallSize, large int) {
	t, ctx, p, random := s.t, s.t.Context(), c.peers[0], rand.NewChaCha8([32]byte{41})
	for _, namespace := range []string{"acme", "globex"} {
		eventually(t, startTime, "the cluster has namespaces", func(ctx context.Context) error {
			_, err := p.rest.CreateNamespace(ctx, namespace, api.NamespaceChange{})
			return err
		})
		s.files = append(s.files, addRandomFiles(t, p, namespace, small/4, smallSize, random)...)
	}
	s.files = slices.Concat(s.files, addRandomFiles(t, p, "default", small/2, smallSize, random), addRandomFiles(t, p, "acme", large, 16<<20, random))
	acme := p.rest.In("acme")
	token, err := acme.CreateToken(ctx, api.Token{Namespace: "acme", Scopes: api.NewScopes(api.ScopeRead, api.ScopePin)})
	s.check(err)
	s.token = token.Secret
	var request struct{ RequestID string }
	s.check(json.Unmarshal([]byte(callPinningService(t, p, s.token, "POST", "/pins", fmt.Sprintf(`{"cid":%q,"name":"shared"}`, s.files[small/4].cid))), &request))
	s.requestID = request.RequestID
	_, err = acme.CreateOwnedName(ctx, "site")
	s.check(err)
	s.name, err = acme.PublishOwnedName(ctx, api.NamePublish{Label: "site", NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + s.files[0].cid.String())}})
	s.check(err)
	_, err = p.rest.CreateNamespace(ctx, "public", api.NamespaceChange{})
	s.check(err)
	s.files = append(s.files, addRandomFiles(t, p, "public", 1, 100, random)...)
	publication, err := p.rest.In("public").PublishPinset(ctx)
	s.check(err)
	s.published = publication.Name
	p.proxied("files/write?arg=/note&create=true", "a note of a user")
	_, node, _ := strings.Cut(p.proxied("id", ""), `"ID":"`)
	node, _, _ = strings.Cut(node, `"`)
	eventually(t, time.Minute, "the MFS is pinned, and every claim has its size", func(ctx context.Context) error {
		pin, err := mfsPin(ctx, p, p)
		namespace, failed := p.rest.Namespace(ctx, "acme")
		if s.tree = pin.Cid.String() + "/" + node + "/note"; err != nil || failed != nil || !pin.Cid.Defined() || namespace.Usage.Pending > 0 {
			return fmt.Errorf("%v, %v, %v, %+v", err, failed, pin.Cid, namespace.Usage)
		}
		return nil
	})
}

// loseService backs up a cluster of two peers to S3, and destroys it.
func loseService(t *testing.T, settings map[string]string) *lostService {
	small, smallSize, large := 1000, 4<<10, 2
	if os.Getenv("RESTORE_FULL_SIZE") != "" { // 100,000 pins and 2 GiB
		small, smallSize, large = 100_000, 11<<10, 64
	}
	s := &lostService{t: t, s3: fixture.StartS3(t, fixture.S3Options{}), keyFile: filepath.Join(t.TempDir(), "key.txt")}
	c := newCluster(t, 2, settings)
	s.fill(c, small, smallSize, large)
	s.receiver = &signedReceiver{t: t, ids: map[string]string{}, accepted: map[string]bool{}}
	server := httptest.NewServer(s.receiver)
	t.Cleanup(server.Close)
	key, err := age.GenerateHybridIdentity()
	s.check(err)
	s.check(os.WriteFile(s.keyFile, []byte(key.String()+"\n"), 0o600))
	s.receiver.locked(func() {
		s.webhook, err = c.peers[0].rest.In("acme").CreateWebhook(t.Context(), api.Webhook{URL: server.URL})
		s.check(err)
		s.receiver.verifier, err = standardwebhooks.NewWebhook(s.webhook.Secret)
		s.check(err)
	})
	s.claims = exportedClaims(t, c.peers[0])
	if out, err := s.backupCommand(c.peers, "run", "--recipient", key.Recipient().String()).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// The restored name must pass a sequence that the snapshot does not know.
	later, err := c.peers[0].rest.In("acme").PublishOwnedName(t.Context(), api.NamePublish{Label: "site", NameTarget: api.NameTarget{Path: s.name.Path}})
	s.check(err)
	s.name.Sequence = later.Sequence
	for _, p := range c.peers {
		p.kill()
		s.check(os.RemoveAll(p.dir))
	}
	s.receiver.locked(func() { clear(s.receiver.ids); clear(s.receiver.accepted) })
	return s
}

// restore runs the documented command. If victim is set, it is killed as soon as the first pins exist, and restarted.
func (s *lostService) restore(c *testCluster, victim *testPeer) {
	t, began := s.t, time.Now()
	var out bytes.Buffer
	cmd := s.backupCommand(c.peers, "restore", "--identity", s.keyFile, "--restore-tokens")
	cmd.Stdout, cmd.Stderr = &out, &out
	s.check(cmd.Start())
	peak := make(chan string, 1)
	go func() { peak <- peakMemoryOf(t.Context(), cmd.Process.Pid) }()
	if victim != nil {
		for range c.peers[1].rest.In(api.AllNamespaces).Changes(t.Context(), 0, true) {
			break
		}
		victim.kill()
		victim.startReady()
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	t.Logf("restored in %s with %s of memory and %s of CPU time:\n%s", time.Since(began).Round(time.Millisecond),
		<-peak, cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), &out)
	for _, p := range c.peers {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
		t.Logf("%s: %s", p.name, peakLine.Find(status))
	}
}

var peakLine = regexp.MustCompile(`VmHWM:\s*(.*)`)

// peakMemoryOf polls a process until it ends. Its resource usage would include the memory of this one.
func peakMemoryOf(ctx context.Context, pid int) (peak string) {
	for backoff.Sleep(ctx, 100*time.Millisecond) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		match := peakLine.FindSubmatch(status)
		if match == nil {
			break
		}
		peak = string(match[1])
	}
	return peak
}

func (s *lostService) checkNames(rest *client.Client) {
	name, err := rest.In("acme").OwnedName(s.t.Context(), "site")
	if err != nil || name.Name != s.name.Name || name.Path != s.name.Path || name.Sequence <= s.name.Sequence {
		s.t.Errorf("the name was %+v, and is %+v: %v", s.name, name, err)
	}
	eventually(s.t, time.Minute, "the pinset is published under its name", func(ctx context.Context) error {
		owned, err := rest.In("public").OwnedName(ctx, s.published)
		for publication := range rest.In("public").Publications(ctx) {
			if publication.Name == s.published && publication.LastError == "" && string(owned.Path) == "/ipfs/"+publication.Root.String() {
				return nil
			}
			err = fmt.Errorf("%+v and %+v: %w", publication, owned, err)
		}
		return fmt.Errorf("not yet: %w", err)
	})
}

// INV-BACKUP: every peer is destroyed, and the service comes back from S3 on another number of peers.
// RESTORE_FULL_SIZE=1 makes it 100,000 pins and 2 GiB, and kills no peer, so that the time means something.
func TestRestoreLostCluster(t *testing.T) {
	settings := map[string]string{"CLUSTER_WEBHOOKS_ALLOW": "127.0.0.1"}
	s := loseService(t, settings)
	c := newCluster(t, 3, settings)
	victim := c.peers[0] // it receives the requests
	if os.Getenv("RESTORE_FULL_SIZE") != "" {
		victim = nil
	}
	s.restore(c, victim)
	p := c.peers[1]
	claims := exportedClaims(t, p)
	for i := range min(len(claims), len(s.claims)) {
		if claims[i] != s.claims[i] {
			t.Fatalf("the export had\n%s\nand has\n%s", s.claims[i], claims[i])
		}
	}
	if len(claims) != len(s.claims) {
		t.Errorf("the export had %d lines, and has %d", len(s.claims), len(claims))
	}
	checkRestoredFiles(t, p, s.files)
	s.checkNames(p.rest)
	if got := callPinningService(t, p, s.token, "GET", "/pins/"+s.requestID, ""); !strings.Contains(got, `"pinned"`) {
		t.Errorf("the request of the Pinning Service API: %s", got)
	}
	if got := p.proxied("files/cp?arg=/ipfs/"+s.tree+"&arg=/restored", "") + p.proxied("files/read?arg=/restored", ""); !strings.Contains(got, "a note of a user") {
		t.Errorf("the MFS of the lost peer: %s", got)
	}
	if root, _, _ := strings.Cut(s.tree, "/"); !strings.Contains(p.mustCtl(time.Minute, "pin", "ls", "--name-prefix", "files of"), root) {
		t.Error("the documented command does not list that MFS")
	}
	if attempt, err := p.rest.In("acme").TestWebhook(t.Context(), s.webhook.ID); err != nil || !attempt.Delivered {
		t.Errorf("the webhook: %+v, %v", attempt, err)
	}
	s.receiver.locked(func() {
		if len(s.receiver.ids) != 1 {
			t.Errorf("the webhook got %d messages, want only the test", len(s.receiver.ids))
		}
	})
	c.noPanic()
}

// A customer's mistake is undone through nginx, with the token of an administrator.
func TestRestoreThroughBalancer(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	root := d.Alice.Shell(`head -c 80M /dev/urandom > file; cluster-ctl add -Q file`)
	d.Admin.Shell(`cluster-ctl backup schedule set --target $PWD/backup --every 1d; cluster-ctl backup schedule run --wait`)
	d.Bob.Shell(`(! cluster-ctl backup schedule rm 2>&1) | grep 'scope admin'`)
	d.Alice.Run("cluster-ctl", "pin", "rm", "--wait", root)
	d.Admin.Run("cluster-ctl", "ipfs", "gc")
	if out := d.Admin.Shell(`cluster-ctl --namespace alice backup restore --target backup`); !strings.Contains(out, "restored 1 of 1 pins: 1 with 80 MiB") {
		t.Errorf("the restore printed %s", out)
	}
	d.Alice.Shell(`cluster-ctl cat ` + root + ` | cmp - file`)
}
