//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

func uploadedRoot(t *testing.T, text string) api.Cid {
	t.Helper()
	root, err := api.ParseCid(text)
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// postUploadForm sends a file as a web page of another origin would. A status of 0 means no response.
func postUploadForm(t *testing.T, port int, target, token string, content []byte) (status int, header http.Header, text string) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile("file", "photo.jpg")
	_, _ = part.Write(content)
	_ = form.Close()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, fmt.Sprintf("http://127.0.0.1:%d%s", port, target), &body)
	r.Header.Set("Content-Type", form.FormDataContentType())
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	} else {
		r.Header.Set("Origin", "https://app.example")
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, nil, err.Error()
	}
	defer resp.Body.Close()
	data, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, resp.Header, string(data)
}

// Every way of adding is charged to the namespace and stops at its quota, and an upload URL works on one peer only.
func TestUploadsInANamespace(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, map[string]string{"CLUSTER_LOG_LEVEL": "debug", "CLUSTER_HTTP_ACCESS_LOG": "true"})
	p, ctx := c.peers[0], t.Context()
	p.mustCtl(time.Minute, "namespace", "create", "acme", "--max-bytes", "3MiB")
	token := p.mustCtl(time.Minute, "token", "create", "--namespace", "acme", "--scope", "add,read", "-Q")
	tenant, err := client.New(client.Config{Addrs: []string{loopback(p.ports.rest)}, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	createURL := func() api.UploadURL {
		link, err := tenant.CreateUploadURL(ctx, api.NewAddParams(), 0)
		if err != nil {
			t.Fatal(err)
		}
		return link
	}
	small, _ := os.ReadFile(randomUpload(t, 1, 1<<20))
	link, statuses := createURL(), make([]int, len(c.peers))
	var root api.AddedOutput
	var group sync.WaitGroup
	for i, p := range c.peers {
		group.Go(func() {
			status, header, text := postUploadForm(t, p.ports.rest, link.Path, "", small)
			if statuses[i] = status; header.Get("Access-Control-Allow-Origin") == "" || header.Get("Access-Control-Allow-Credentials") != "" {
				t.Errorf("%s: %d %s, headers %v", p.name, status, text, header)
			}
			if status == http.StatusOK {
				_ = json.Unmarshal([]byte(text), &root)
			}
		})
	}
	group.Wait()
	if slices.Sort(statuses); !slices.Equal(statuses, []int{200, 403, 403}) || root.Copies < 2 {
		t.Fatalf("statuses %v, root %+v", statuses, root)
	}

	large, _ := os.ReadFile(randomUpload(t, 2, 16<<20))
	for target, port := range map[string]int{"/add": p.ports.rest, "/add?no-pin=true": p.ports.rest, "/api/v0/add": p.ports.proxy} {
		if status, _, text := postUploadForm(t, port, target, token, large); status != http.StatusForbidden || !strings.Contains(text, "max-bytes") {
			t.Errorf("%s: %d %s", target, status, text)
		}
	}
	if status, _, text := postUploadForm(t, p.ports.proxy, "/api/v0/add", token, small); status != http.StatusOK ||
		!strings.Contains(text, root.Cid.String()) { // the same claim again, which counts once
		t.Errorf("add through the proxy: %d %s", status, text)
	}
	if _, err := tenant.UploadTo(ctx, createURL().URL, "", io.MultiReader(bytes.NewReader(large))); !errors.Is(err, api.ErrOverQuota) {
		t.Errorf("upload URL: %v", err)
	}
	file := client.Resumable{Content: bytes.NewReader(large), Size: int64(len(large))}
	if _, err := tenant.AddResumable(ctx, file, api.NewAddParams()); !errors.Is(err, api.ErrOverQuota) {
		t.Errorf("resumable upload: %v", err)
	}
	report, err := tenant.Reading(api.ReadPoint{Consistent: true}).UsageReport(ctx, "acme", time.Time{})
	if want := (api.NamespaceUsage{Pins: 1, Bytes: root.Size}); err != nil || report.Usage != want {
		t.Errorf("usage %+v, %v; want %+v", report.Usage, err, want)
	}

	orphan := createURL()
	p.mustCtl(time.Minute, "token", "revoke", strings.Split(token, "_")[1])
	if status, _, text := postUploadForm(t, c.peers[1].ports.rest, orphan.Path, "", small); status != http.StatusForbidden {
		t.Errorf("after its token was revoked, a URL gives %d %s", status, text)
	}
	secret := link.Path[strings.LastIndex(link.Path, "_"):]
	for _, p := range c.peers {
		if lines := p.logLines(secret); len(lines) > 0 {
			t.Errorf("%s logs the secret: %q", p.name, lines)
		}
	}
}
