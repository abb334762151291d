//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// inputCluster is three peers and a directory for the files of one test.
type inputCluster struct {
	*testing.T
	peers []*testPeer
	dir   string
}

// sh runs a script in c.dir, in which ctl0 to ctl2 are cluster-ctl at each peer, and $DATA is testdata/input.
func (c inputCluster) sh(script string) string {
	c.Helper()
	prelude := "umask 022; DATA=$PWD/testdata/input; cd \"$HOME\"\n"
	for i, p := range c.peers {
		prelude += fmt.Sprintf("ctl%d() { %q --host %s --force-http \"$@\"; }\n", i, ctlBin, loopback(p.ports.rest))
	}
	cmd := exec.CommandContext(c.Context(), "sh", "-ec", prelude+script)
	cmd.Env = []string{"HOME=" + c.dir, "PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		c.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (c inputCluster) says(script, want string) string {
	c.Helper()
	out := c.sh(script)
	if !strings.Contains(out, want) {
		c.Errorf("%s: no %q in\n%s", script, want, out)
	}
	return out
}

// customer creates a namespace and returns its token.
func (c inputCluster) customer(name string) string {
	return c.sh("ctl0 namespace create " + name + " >/dev/null; ctl0 token create -Q --scope add,pin,read --namespace " + name)
}

func (c inputCluster) billed(namespace string, least, most uint64) {
	c.Helper()
	eventually(c, 20*time.Second, "the bill of "+namespace, func(ctx context.Context) error {
		n, err := c.peers[0].rest.Namespace(ctx, namespace)
		if err == nil && (n.Usage.Bytes < least || n.Usage.Bytes > most) {
			err = fmt.Errorf("%d bytes, want %d to %d", n.Usage.Bytes, least, most)
		}
		return err
	})
}

func TestOrdinaryInput(t *testing.T) {
	t.Parallel()
	peers := newCluster(t, 3, nil).peers
	for name, test := range map[string]func(inputCluster){"links": linkArguments, "unrelated blocks": unrelatedBlocks,
		"split CAR": splitCAR, "split import": splitImport, "repeated blocks": repeatedBlocks, "list": foreignList,
		"token": tokenWithCRLF, "modes": storedModes, "requestid": unpinByRequestID, "pipes": pipeArguments,
		"rewritten export": rewrittenExport, "JSON warnings": jsonWarnings, "keys": keysFromWindows} {
		t.Run(name, func(t *testing.T) { test(inputCluster{t, peers, t.TempDir()}) })
	}
}

func linkArguments(c inputCluster) {
	c.sh("mkdir -p releases/42/sub; echo site >releases/42/index; ln -s releases/42 current; ln -s releases/42/sub deep; ln -s current/index page")
	want := c.sh("ctl0 add -Qr releases/42")
	for _, script := range []string{"cd current; ctl0 add -Qr .", "cd current/sub; ctl0 add -Qr ..", "cd deep; ctl0 add -Qr ../../42",
		"ctl0 add -Qr current/", "ctl0 add -Qr current/.", "ctl0 add -Qr deep/..", "ctl0 add -Qr --dereference-args current"} {
		if got := c.sh(script); got != want {
			c.Errorf("%s: %s, want %s", script, got, want)
		}
	}
	c.says("cd current; ctl0 add -r .", " 42/index")
	c.says("! ctl0 add -Qr current", "--dereference-args")
	c.says("ctl0 add -Q --resume --dereference-args page", c.sh("ctl0 add -Q current/index"))
}

func unrelatedBlocks(c inputCluster) {
	c.says(`ctl0 add --format car "$DATA/gateway-subpath.car"`, "complete copies")
	c.says(`ln -s "$DATA/complete-plus-unrelated-block.car" latest; ctl1 add --format car latest`, "complete copies")
}

func splitCAR(c inputCluster) {
	add := " --token " + c.customer("split") + " add --format car "
	c.says("! ctl0"+add+`"$DATA/split-1.car"`, "nothing was pinned")
	if out := c.says("ctl0"+add+`--partial "$DATA/split-1.car"`, "incomplete"); strings.Contains(out, "complete cop") {
		c.Errorf("after the first part: %s", out)
	}
	c.says("ctl1"+add+`--wait-timeout 15s "$DATA/split-2.car"`, "complete copies")
	c.billed("split", 122, 122)
}

// splitImport sends the root block, a part without a root and the last part to different peers.
func splitImport(c inputCluster) {
	token := c.customer("import")
	root := c.sh("mkdir d; echo AAAA >d/a; echo BBBB >d/b; ctl0 add -Qr --cid-version 1 d")
	c.sh("ctl0 get --format car -o d.car " + root)
	whole, err := os.ReadFile(filepath.Join(c.dir, "d.car"))
	if err != nil {
		c.Fatal(err)
	}
	// Change both files, so that no peer has a block.
	const header, leaf = 59, 42
	rehash := func(start, end int) api.Cid { // of the section whose CID begins at start
		old := api.NewCid(cid.MustParse(whole[start : start+36]))
		sum, _ := old.Prefix().Sum(whole[start+36 : end])
		whole = bytes.ReplaceAll(whole, old.Bytes(), sum.Bytes())
		return api.NewCid(sum)
	}
	whole = []byte(strings.NewReplacer("AAAA", "CCCC", "BBBB", "DDDD").Replace(string(whole)))
	a, b := len(whole)-2*leaf, len(whole)-leaf
	rehash(a+1, b)
	rehash(b+1, len(whole))
	top := rehash(header+2, a)
	send := func(p *testPeer, car []byte, want string) {
		if status, _, text := postUploadForm(c.T, p.ports.proxy, "/api/v0/dag/import", token, car); status != http.StatusOK || !strings.Contains(text, want) {
			c.Fatalf("%s: %d %s", p.name, status, text)
		}
	}
	send(c.peers[0], whole[:a], `"PinErrorMsg":"CAR is incomplete`)
	if _, err := c.peers[0].rest.In("import").Allocation(c.Context(), top); !errors.Is(err, api.ErrNotFound) {
		c.Errorf("the pin after a PinErrorMsg: %v", err)
	}
	if err := os.WriteFile(filepath.Join(c.dir, "part.car"), append([]byte("\x11\xa2\x65roots\x80\x67version\x01"), whole[a:b]...), 0o600); err != nil {
		c.Fatal(err)
	}
	c.says("ctl1 --token "+token+" add --format car --partial --local part.car", "no root")
	send(c.peers[2], append(whole[:header:header], whole[b:]...), `"PinErrorMsg":""`)
	c.says("ctl2 --token "+token+" cat "+top.String()+"/a", "CCCC")
}

func repeatedBlocks(c inputCluster) {
	c.sh("for i in $(seq 40); do mkdir -p d/$i; yes image | head -c 200000 >d/$i/$i.png; done; ctl0 namespace create added --max-bytes 300kB")
	root := c.sh("ctl0 add -Qr --cid-version 1 d")
	c.sh("ctl0 --token " + c.customer("pinned") + " pin add --wait " + root)
	c.billed("pinned", 200_000, 210_000)
	c.sh("rm -r d/1; ctl0 --namespace added add -Qr --cid-version 1 d")
	c.billed("added", 200_000, 210_000)
	// The update drops one link to the image, which the other directories keep.
	c.sh("rm -r d/2; ctl0 --namespace pinned pin update --wait " + root + " $(ctl0 add -Qr --cid-version 1 --no-pin d)")
	c.billed("pinned", 400_000, 420_000)
}

func foreignList(c inputCluster) {
	c.says(`ctl0 import-pins --dry-run --from "$DATA/service-files.json"`, `"mime_type" is ignored`)
	c.says(`echo '{"cid":"bafkqaaa","replication_factor_min":"2","replication_factor_max":2.0}' | ctl0 pin add --from -`, "1 done")
}

func tokenWithCRLF(c inputCluster) {
	c.says("export CLUSTER_TOKEN='"+c.customer("windows")+"\r\n'; ctl0 usage", "windows")
}

func storedModes(c inputCluster) {
	const target = "/api/v0/add?mode=376&mtime=1000000000&mtime-nsecs=5&quieter=true" // 0570
	body := "--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"d\"\r\nContent-Type: application/x-directory\r\n\r\n\r\n" +
		"--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"d%2Ff\"\r\nContent-Type: application/octet-stream\r\n\r\nf\r\n--x--\r\n"
	response, err := http.Post(fmt.Sprintf("http://127.0.0.1:%d%s", c.peers[0].ports.proxy, target), "multipart/form-data; boundary=x", strings.NewReader(body))
	if err != nil {
		c.Fatal(err)
	}
	defer response.Body.Close()
	var root string
	if err := kuboLines(response, func(out struct{ Hash string }) error { root = out.Hash; return nil }); err != nil {
		c.Fatal(err)
	}
	defer c.sh("chmod -R u+w .")
	for i, flag := range []string{"", "--preserve-permissions"} {
		c.sh(fmt.Sprintf("ctl0 get %s -o %d %s", flag, i, root))
		for _, name := range []string{".", "f"} {
			info, err := os.Stat(filepath.Join(c.dir, fmt.Sprint(i), name))
			if err != nil {
				c.Fatal(err)
			}
			if info.Mode().Perm() != []os.FileMode{0o550, 0o570}[i] || !info.ModTime().Equal(time.Unix(1e9, 5)) {
				c.Errorf("%s %s: %s, %s", flag, name, info.Mode(), info.ModTime())
			}
		}
	}
}

func pipeArguments(c inputCluster) {
	want := c.sh("echo piped | ctl0 add -Q -")
	for _, script := range []string{"echo piped | ctl0 add -Q /dev/stdin", "mkfifo p; echo piped >f; timeout 10 cp f p & ctl0 add -Q p"} {
		if got := c.sh(script); got != want {
			c.Errorf("%s: %s, want %s", script, got, want)
		}
	}
	c.says(`cat "$DATA/gateway-subpath.car" | ctl0 add --format car /dev/fd/0`, "complete copies")
}

// rewrittenExport reads an export that has been through a data frame.
func rewrittenExport(c inputCluster) {
	const line = `{"cid":"bafkqaalc","max_depth":2.0,"shard_size":"0","expire_at":"0001-01-01 00:00:00+0000","export_begins":true,"export_ends":1.0}`
	c.says("echo '"+line+"' | ctl0 --enc json pin add --from -", `"max_depth":2`)
	c.says(`echo '{"cid":"bafkqaald","max_depth":""}' | ctl0 --enc json pin add --from -`, `"max_depth":-1`)
}

// With --enc json, scripts parse stderr too.
func jsonWarnings(c inputCluster) {
	root := c.sh("echo warned >f; mkdir d; ln -s ../f d/link; ctl0 add -Q f")
	c.sh("ctl0 --token " + c.customer("warned") + " pin add --no-status " + root)
	for script, want := range map[string]string{"add --expire-in 1h f": "no expiry", "add -r d 2>&1 >out": "symbolic link", "status " + root: "warned"} {
		if out := c.says("ctl0 --enc json "+script, want); !json.Valid([]byte(out)) {
			c.Errorf("%s: %s", script, out)
		}
	}
}

// A secret key is never published, in any encoding in which it can sign.
func keysFromWindows(c inputCluster) {
	c.sh("ctl0 dist keygen --no-password k; mkdir r tool; echo x >tool/x; tar czf r/tool_v1.0.0_linux-amd64.tar.gz tool")
	for _, convert := range []string{"iconv -t UTF-16", `tr '\n' '\r'`, "sed 's/^/  /'"} {
		c.says(convert+" <k.key >r/k.key; ctl0 dist publish --no-ipns --replace --secret-key r/k.key r || true", "this is a secret key")
	}
}
