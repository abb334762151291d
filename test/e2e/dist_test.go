//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/kubo/repo/fsrepo/migrations"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/version/release"
)

// distResult is the output of 'dist publish'.
type distResult struct {
	Root        api.Cid
	Name        string
	NewBytes    uint64 `json:"new_bytes"`
	SharedBytes uint64 `json:"shared_bytes"`
}

// distSite is a distribution site of a test cluster.
type distSite struct {
	t         *testing.T
	publisher *testPeer
	key       string // path of the signing key, without the extension
}

func newDistSite(t *testing.T, publisher *testPeer) distSite {
	s := distSite{t, publisher, filepath.Join(t.TempDir(), "release")}
	publisher.mustCtl(time.Minute, "dist", "keygen", "--no-password", s.key)
	return s
}

// writeRelease writes a release as 'make dist' does. The archive of this machine's platform has the
// given programs, and every archive has the README.
func writeRelease(t *testing.T, version string, programs ...string) string {
	dir, date := t.TempDir(), time.Date(2030, 1, 31, 0, 0, 0, 0, time.UTC)
	here := release.Platform{OS: runtime.GOOS, Arch: runtime.GOARCH}
	platforms := map[release.Platform]bool{here: true, {OS: "linux", Arch: "amd64"}: true, {OS: "linux", Arch: "arm64"}: true,
		{OS: "darwin", Arch: "arm64"}: true, {OS: "windows", Arch: "amd64"}: true}
	for platform := range platforms {
		files := []release.File{{Name: "README.md", Source: filepath.Join(repoRoot, "README.md")}}
		for _, program := range programs {
			if platform == here {
				files = append(files, release.File{Name: filepath.Base(program), Source: program, Executable: true})
			}
		}
		if _, err := (release.Archive{Version: version, Platform: platform, Time: date, Files: files}).Write(dir); err != nil {
			t.Fatal(err)
		}
	}
	changelog := os.Symlink(filepath.Join(repoRoot, "CHANGELOG.md"), filepath.Join(dir, "CHANGELOG.md"))
	if err := errors.Join(changelog, release.WriteProduct(dir, date), release.WriteChecksums(dir)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// shortenedProgram returns a copy of a program's first blocks, or at full size of all of it.
func shortenedProgram(t *testing.T, program string) string {
	path := filepath.Join(t.TempDir(), filepath.Base(program))
	data, err := os.ReadFile(program)
	if err == nil {
		err = os.WriteFile(path, data[:sized(4<<20, len(data))], 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// publish can be called from any goroutine.
func (s distSite) publish(dir string, flags ...string) (result distResult) {
	args := append([]string{"--enc", "json", "dist", "publish", "--secret-key", s.key + ".key", dir}, flags...)
	out, problems, err := s.publisher.ctl(2*time.Minute, args...)
	if err != nil || problems != "" || json.Unmarshal([]byte(out), &result) != nil {
		s.t.Errorf("dist publish: %v\n%s%s", err, out, problems)
	}
	return result
}

func TestDistributionSite(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	publisher, other := c.peers[0], c.peers[1]
	publisher.waitMetric("holdfast_node_connected_nodes", 1)
	site := newDistSite(t, publisher)
	ctl := shortenedProgram(t, ctlBin)
	first := site.publish(writeRelease(t, "v0.1.0", ctl, shortenedProgram(t, serviceBin)))

	var concurrent sync.WaitGroup
	for _, version := range []string{"v0.0.9", "v0.2.0-rc1"} {
		dir := writeRelease(t, version)
		concurrent.Go(func() {
			if next := site.publish(dir); next.Name != first.Name || next.NewBytes > 200_000 || next.SharedBytes < first.NewBytes-50_000 {
				t.Errorf("%s: %+v after %+v", version, next, first)
			}
		})
	}
	if concurrent.Wait(); t.Failed() {
		t.FailNow()
	}
	if old, err := publisher.rest.Allocation(t.Context(), first.Root); err != nil || time.Until(old.ExpireAt).Round(time.Hour) != 48*time.Hour {
		t.Errorf("the first root should expire in two days: %+v, %v", old, err)
	}
	if owned, err := other.rest.OwnedName(t.Context(), first.Name); err != nil {
		t.Errorf("the cluster does not own the site's name: %+v, %v", owned, err)
	}

	fetchWithKubo(t, other, ctl, "/ipfs/"+first.Root.String(), "v0.1.0")
	fetchWithKubo(t, other, ctl, resolveWithKubo(t, other, first.Name), "v0.0.9", "v0.1.0", "v0.2.0-rc1")
	site.checkSignatures(other, first.Name+"/holdfast/v0.1.0")
}

// resolveWithKubo returns the root to which Kubo's distribution fetcher resolves a name through the
// peer's gateway. The fetcher verifies the record, but then drops the rest of the path and asks for the
// root, so it cannot read a file by name from any site.
func resolveWithKubo(t *testing.T, p *testPeer, name string) string {
	roots := make(chan string, 1)
	gateway := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: fmt.Sprintf("127.0.0.1:%d", p.ports.gateway)})
	recorder := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/ipns/") {
			gateway.ServeHTTP(w, r)
			return
		}
		roots <- strings.TrimSuffix(r.URL.Path, "/holdfast/versions")
		http.NotFound(w, r)
	}))
	defer recorder.Close()
	_, err := migrations.DistVersions(t.Context(), migrations.NewHttpFetcher(name, recorder.URL, "", 0), "holdfast", false)
	if len(roots) == 0 {
		t.Fatalf("the fetcher did not resolve %s: %v", name, err)
	}
	return <-roots
}

// fetchWithKubo lists and downloads Holdfast with Kubo's distribution fetcher.
func fetchWithKubo(t *testing.T, p *testPeer, ctl, site string, versions ...string) {
	// Without a gateway, the fetcher would use a public one.
	fetcher := migrations.NewHttpFetcher(site, fmt.Sprintf("http://127.0.0.1:%d", p.ports.gateway), "", 0)
	defer fetcher.Close()
	if got, err := migrations.DistVersions(t.Context(), fetcher, "holdfast", false); err != nil || !slices.Equal(got, versions) {
		t.Fatalf("%s has the versions %v, want %v: %v", site, got, versions, err)
	}
	latest, err := migrations.LatestDistVersion(t.Context(), fetcher, "holdfast", true)
	if err != nil {
		t.Fatal(err)
	}
	path, err := migrations.FetchBinary(t.Context(), fetcher, "holdfast", latest, "cluster-ctl", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	got, _ := os.ReadFile(path)
	if want, err := os.ReadFile(ctl); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s: the fetched cluster-ctl differs from the published one (%v)", site, err)
	}
}

// checkSignatures verifies a release with cluster-ctl, sha512sum and minisign.
func (s distSite) checkSignatures(p *testPeer, path string) {
	t, dir := s.t, filepath.Join(s.t.TempDir(), "download")
	p.mustCtl(time.Minute, "get", path, "-o", dir)
	for _, target := range []string{path, dir} {
		if out := p.mustCtl(time.Minute, "dist", "verify", "--public-key", s.key+".pub", target); !strings.HasPrefix(out, "holdfast v0.1.0: good signature") {
			t.Errorf("dist verify %s: %s", target, out)
		}
	}
	for _, command := range [][]string{
		{"sha512sum", "-c", "--strict", "SHA512SUMS", "holdfast_v0.1.0_windows-amd64.zip.sha512"},
		{"minisign", "-V", "-H", "-m", "SHA512SUMS", "-p", s.key + ".pub"},
	} {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); errors.Is(err, exec.ErrNotFound) {
			fmt.Printf("\n*** NOT TESTED: releases against %s, which is not installed\n\n", command[0])
		} else if err != nil {
			t.Errorf("%s: %v\n%s", command[0], err, out)
		}
	}
}
