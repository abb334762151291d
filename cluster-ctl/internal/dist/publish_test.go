package dist

import (
	"crypto/sha512"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestLayout(t *testing.T) {
	s, archive := newStore(), tarOf("tool/tool", "program")
	s.publish(t, publicationOf(t, map[string]string{linuxArchive: archive, "tool_v1.0.0_source.tar.gz": tarOf("src/main.go", ""),
		"product.json": `{"name": "Tool", "owner": "Acme", "description": "Does things"}`}))
	dir := "tool/v1.0.0/"
	sum, id := fmt.Sprintf("%x", sha512.Sum512([]byte(archive))), must(s.Stat(t.Context(), fakeName+"/"+dir+linuxArchive)).Cid.String()
	for path, want := range map[string]string{
		"tool/versions": "v1.0.0\n", dir + linuxArchive: archive,
		dir + linuxArchive + ".sha512": sum + "  " + linuxArchive + "\n", dir + linuxArchive + ".cid": id + "\n",
	} {
		if got := s.text(t, path); got != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
	got := string(must(json.Marshal(json.RawMessage(s.text(t, dir+"dist.json")))))
	want := `{"id":"tool","version":"v1.0.0","releaseLink":"tool/v1.0.0","name":"Tool","owner":"Acme","description":"Does things",` +
		`"date":"January 02, 2030","platforms":{"linux":{"name":"linux Binary","archs":{"amd64":{"link":"/` + linuxArchive +
		`","cid":"` + id + `","sha512":"` + sum + `"}}}},"source":{"link":"/tool_v1.0.0_source.tar.gz",`
	if !strings.HasPrefix(got, want) {
		t.Errorf("dist.json is\n%s\nwant\n%s", got, want)
	}
	if readme := s.text(t, dir+"README.md"); !strings.HasPrefix(readme, "# Tool v1.0.0\n") {
		t.Errorf("the README is %q", readme)
	}
}

func TestOnlyNewFilesAreSent(t *testing.T) {
	const size = 300_000
	s, unchanged := newStore(), randomText(9, size)
	var result Result
	for i, version := range []string{"v1.0.0", "v1.1.0"} {
		s.received = 0
		result = s.publish(t, publicationOf(t, map[string]string{
			"tool_" + version + "_linux-amd64.tar.gz": tarOf("tool/tool", randomText(byte(i), size)), "data.bin": unchanged}))
	}
	total := must(s.Stat(t.Context(), fakeName)).Size
	if result.NewBytes != s.received || result.NewBytes > size+15_000 || result.SharedBytes < 3*size || result.NewBytes+result.SharedBytes != total {
		t.Errorf("%+v; the cluster received %d bytes and has %d", result, s.received, total)
	}
	if len(s.pins) != 2 || s.keptRoots() != 1 || expires(s.pins[result.Root]) {
		t.Errorf("only the old root should expire: %+v", s.pins)
	}
}

func TestVersionsAreOrdered(t *testing.T) {
	s := newStore()
	for _, version := range []string{"v1.10.0", "v2.0.0-rc1", "v1.9.0"} {
		s.publish(t, toolRelease(t, version, ""))
	}
	want := "v1.9.0\nv1.10.0\nv2.0.0-rc1\n"
	for day := 1; day <= maxNightlies+1; day++ {
		version := fmt.Sprintf("nightly-2030-01-%02d", day)
		if s.publish(t, toolRelease(t, version, "")); day > 1 {
			want += version + "\n"
		}
	}
	if got := s.text(t, "tool/versions"); got != want {
		t.Errorf("the versions are %q, want %q", got, want)
	}
	for _, release := range must(s.site(nil).Releases(t.Context())) {
		if release.Current != (release.Version == "v1.10.0") {
			t.Errorf("listed %+v", release)
		}
	}
	_, err := s.site(nil).Publish(t.Context(), toolRelease(t, "nightly-2030-01-01", ""), testOptions)
	wantError(t, err, "older than")
}

func TestPublishedVersionIsNotOverwritten(t *testing.T) {
	s, same, other := newStore(), toolRelease(t, "v1.0.0", "one"), toolRelease(t, "v1.0.0", "two")
	first := s.publish(t, same)
	same.Date = same.Date.Add(48 * time.Hour)
	if again := s.publish(t, same); again.Changed || again.Root != first.Root || again.NewBytes != 0 {
		t.Errorf("publishing again gave %+v", again)
	}
	_, err := s.site(nil).Publish(t.Context(), other, testOptions)
	if wantError(t, err, "--replace"); len(s.pins) != 1 || len(s.targets) != 1 {
		t.Errorf("the refusal left the pins %v and the targets %v", s.pins, s.targets)
	}
	other.Replace = true
	if s.publish(t, other); s.text(t, "tool/v1.0.0/"+linuxArchive) != tarOf("tool/tool", "two") {
		t.Error("the release was not replaced")
	}
}

func TestRemove(t *testing.T) {
	s := newStore()
	s.publish(t, toolRelease(t, "v1.0.0", "one"))
	s.publish(t, toolRelease(t, "v1.1.0", "two"))
	// A publisher that began before the removal must not restore the release.
	requests := 0
	must(s.site(func() (err error) {
		if requests++; requests == 3 {
			_, err = s.site(nil).Remove(t.Context(), "tool", "v1.1.0", testOptions)
		}
		return err
	}).Publish(t.Context(), toolRelease(t, "v0.9.0", ""), testOptions))
	if versions, page := s.text(t, "tool/versions"), s.text(t, indexFile); versions != "v0.9.0\nv1.0.0\n" || strings.Contains(page, "v1.1.0") {
		t.Errorf("the versions are %q, and the page is\n%s", versions, page)
	}
	_, err := s.site(nil).Remove(t.Context(), "tool", "v3.0.0", testOptions)
	wantError(t, err, "has no release")
	_, err = s.site(nil).Publish(t.Context(), toolRelease(t, "v1.1.0", "three"), testOptions)
	wantError(t, err, "--replace")
}

func TestFileThatChangesIsNotPublished(t *testing.T) {
	s, dir := newStore(), writeDir(t, map[string]string{linuxArchive: tarOf("tool/tool", "one")})
	p := Publication{Releases: must(ReadDir(t.Context(), dir)), Date: time.Now()}
	must(0, os.WriteFile(filepath.Join(dir, linuxArchive), []byte("two"), 0o600))
	_, err := s.site(nil).Publish(t.Context(), p, testOptions)
	if wantError(t, err, "changed while"); len(s.pins) != 0 {
		t.Errorf("pinned %v", s.pins)
	}
}

func TestSiteKeepsItsName(t *testing.T) {
	s, options := newStore(), testOptions
	s.publish(t, toolRelease(t, "v1.0.0", ""))
	result := must(s.site(nil).Publish(t.Context(), toolRelease(t, "v1.1.0", ""), Options{KeepOld: time.Hour}))
	if result.Name != "" || len(result.Warnings) != 1 || s.keptRoots() != 2 {
		t.Errorf("without IPNS, the root that the name points to must stay: %+v, %v", result, s.pins)
	}
	s.name = api.Name{Key: options.IPNSKey, Name: "/ipns/k51other"}
	_, err := s.site(nil).Publish(t.Context(), toolRelease(t, "v1.2.0", ""), options)
	wantError(t, err, "does not have that key")
	options.NewName = true
	if result = must(s.site(nil).Publish(t.Context(), toolRelease(t, "v1.2.0", ""), options)); result.Name != s.name.Name || s.keptRoots() != 1 {
		t.Errorf("with a new name: %+v, %v", result, s.pins)
	}
}

// 'pin add' on the current root resets the metadata by which the site is found.
func TestRootWithoutMetadataKeepsItsReleases(t *testing.T) {
	s := newStore()
	s.publish(t, toolRelease(t, "v1.0.0", ""))
	root := s.publish(t, toolRelease(t, "v1.1.0", "")).Root
	s.pins[root] = api.Pin{Cid: root}
	if s.publish(t, toolRelease(t, "v1.2.0", "")); s.text(t, "tool/versions") != "v1.0.0\nv1.1.0\nv1.2.0\n" {
		t.Errorf("the versions are %q", s.text(t, "tool/versions"))
	}
}

func TestReplicationIsKept(t *testing.T) {
	s, options := newStore(), testOptions
	s.publish(t, toolRelease(t, "v1.0.0", ""))
	options.Pin.ReplicationFactorMax = 5
	must(s.site(nil).Publish(t.Context(), toolRelease(t, "v1.0.0", ""), options))
	if pin := s.pins[s.publish(t, toolRelease(t, "v1.1.0", "")).Root]; pin.ReplicationFactorMax != 5 {
		t.Errorf("the new root is %+v", pin)
	}
}
