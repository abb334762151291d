//go:build e2e && linux

package packages

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/version"
)

// TestDist builds this machine's platform, and installs the result as docs/install.md says.
func TestDist(t *testing.T) {
	t.Parallel()
	needTools(t, "make", "git")
	source := snapshot(t)
	dist := filepath.Join(source, "dist")
	build := "make dist PLATFORMS=host CGO=" + cgo()
	sh(t, source, build)
	install := func(t *testing.T, heading, script string) {
		needTools(t, "dpkg", "systemctl", "systemd-sysusers", "systemd-tmpfiles")
		inScratchRoot(t, dist, script, map[string]string{
			"INSTALL": strings.ReplaceAll(documented(t, heading), "amd64", runtime.GOARCH),
			"START":   documented(t, "## One machine"),
			"VERSION": version.Version + " (" + sh(t, source, "git rev-parse --short=12 HEAD") + ")",
		})
	}

	t.Run("reproducible", func(t *testing.T) {
		t.Parallel()
		other := filepath.Join(t.TempDir(), "another path")
		sh(t, source, `umask 077; git clone -q . "$OTHER"; cd "$OTHER"; `+build, "OTHER="+other, "TZ=Asia/Tokyo", "COLUMNS=40", "GOFLAGS="+os.Getenv("GOFLAGS")+" -tags=other")
		sh(t, source, `diff -r dist "$OTHER/dist"`, "OTHER="+other)
		sh(t, dist, "sha256sum -c SHA256SUMS && sha512sum -c SHA512SUMS")
	})
	t.Run("lintian", func(t *testing.T) {
		t.Parallel()
		lintian(t, dist)
	})
	t.Run("deb", func(t *testing.T) {
		t.Parallel()
		install(t, "### Debian package", "deb.sh")
	})
	t.Run("archive", func(t *testing.T) {
		t.Parallel()
		install(t, "### Archive", "archive.sh")
	})
}

// TestStaticPackaging packs a small stand-in program with the flags of a release. Other platforms
// need their own standard library compiled, so only "make packages" includes them.
func TestStaticPackaging(t *testing.T) {
	t.Parallel()
	needTools(t, "make", "git", "dpkg-deb", "file", "unzip")
	source := snapshot(t)
	dist := filepath.Join(source, "dist")
	sh(t, source, `for p in cluster-ctl cluster-service; do rm -r $p; cp -r test/packages/testdata/standin $p; done; `+commitAll)
	snapshotVersion := version.Version + "-dev.20260102030405.g" + sh(t, source, "git rev-parse --short=12 HEAD")
	formats := map[string]string{"linux-" + runtime.GOARCH: "statically linked"}
	build := "make dist PLATFORMS=host"
	if os.Getenv("PACKAGES_CGO") == "0" {
		build = "make dist"
		formats = map[string]string{"linux-amd64": "x86-64", "linux-arm64": "aarch64", "darwin-arm64": "Mach-O 64-bit arm64", "windows-amd64": "PE32+"}
	}
	sh(t, source, "mkdir dist; touch dist/previous.tar.gz; "+build+"; test ! -e dist/previous.tar.gz")

	for platform, format := range formats {
		archive := filepath.Join(dist, "holdfast_v"+snapshotVersion+"_"+platform)
		unpack := `tar -xf "$ARCHIVE.tar.gz"; test -x holdfast/cluster-service; file holdfast/cluster-ctl`
		if platform == "windows-amd64" {
			unpack = `unzip -q "$ARCHIVE.zip"; test ! -e holdfast/cluster-service.exe; file holdfast/cluster-ctl.exe`
		}
		if got := sh(t, t.TempDir(), unpack, "ARCHIVE="+archive); !strings.Contains(got, format) || strings.Contains(got, "not stripped") {
			t.Errorf("%s: got %s, want a stripped %s program", platform, got, format)
		}
		if arch, isLinux := strings.CutPrefix(platform, "linux-"); isLinux {
			deb := "holdfast_" + strings.Replace(snapshotVersion, "-", "~", 1) + "-1_" + arch + ".deb"
			if got := sh(t, dist, "dpkg-deb --field "+deb+" Architecture Depends"); !strings.Contains(got, arch) || strings.Contains(got, "libc6") {
				t.Errorf("%s has the fields\n%s", deb, got)
			}
		}
	}
	lintian(t, dist)

	// A failed build keeps the previous one.
	before := sh(t, dist, "ls -A; cat SHA256SUMS")
	if got := sh(t, source, "echo broken >>cluster-service/main.go; ! make dist PLATFORMS=host 2>&1"); !strings.Contains(got, "syntax error") {
		t.Errorf("the compiler's error is missing from:\n%s", got)
	}
	if after := sh(t, dist, "sha256sum --quiet -c SHA256SUMS; ls -A; cat SHA256SUMS"); after != before {
		t.Errorf("a failed build changed dist from\n%s\nto\n%s", before, after)
	}
}
