package dist

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"
)

const (
	nightlyPrefix = "nightly-"
	maxNightlies  = 7
	namingRule    = "name it PRODUCT_VERSION_OS-ARCH.tar.gz (.zip for windows), such as tool_v1.2.0_linux-amd64.tar.gz"
)

var (
	// idPattern matches the name of a product or site. It has no dot, unlike the files in a site's root.
	idPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)
	// fileNamePattern matches the names that need no escaping in a checksum file, a shell or on Windows.
	fileNamePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._+~-]{0,199}$`)

	// systems and processors are the values of GOOS and GOARCH.
	systems = []string{"aix", "android", "darwin", "dragonfly", "freebsd", "illumos", "ios", "js", "linux", "netbsd", "openbsd",
		"plan9", "solaris", "wasip1", "windows"}
	processors = []string{"386", "amd64", "arm", "arm64", "loong64", "mips", "mips64", "mips64le", "mipsle", "ppc64", "ppc64le",
		"riscv64", "s390x", "wasm"}
)

// CheckName returns an error unless name can be the name of a product or site.
func CheckName(name string) error {
	if !idPattern.MatchString(name) {
		return fmt.Errorf("%q is not a valid name; use up to 63 lower-case letters, digits and hyphens", name)
	}
	return nil
}

func checkVersion(version string) error {
	if date, ok := strings.CutPrefix(version, nightlyPrefix); ok {
		if _, err := time.Parse(time.DateOnly, date); err == nil {
			return nil
		}
	}
	if version == "" || semver.Canonical(version) != version {
		return fmt.Errorf("%q is not a version; use one such as v1.2.0, v1.2.0-rc1 or nightly-2030-01-31", version)
	}
	return nil
}

func isNightly(version string) bool { return strings.HasPrefix(version, nightlyPrefix) }

// compareVersions orders versions as the file 'versions' does: oldest first, and nightly builds last.
func compareVersions(a, b string) int {
	switch {
	case isNightly(a) == isNightly(b):
		return cmp.Or(semver.Compare(a, b), strings.Compare(a, b))
	case isNightly(a):
		return 1
	}
	return -1
}

// stability ranks a version: 2 for a release, 1 for a prerelease and 0 for a nightly build.
func stability(version string) int {
	switch {
	case isNightly(version):
		return 0
	case semver.Prerelease(version) != "":
		return 1
	}
	return 2
}

// archiveName is a parsed file name. A source archive has no system and no processor.
type archiveName struct {
	product, version, os, arch string
}

// looksLikeArchive reports whether a file must be named as an archive.
func looksLikeArchive(name string) bool {
	return slices.ContainsFunc([]string{".tar.gz", ".tgz", ".zip"}, func(ext string) bool { return strings.HasSuffix(strings.ToLower(name), ext) })
}

func parseArchiveName(name string) (archiveName, error) {
	base, isZip := strings.CutSuffix(name, ".zip")
	isTar := false
	if !isZip {
		base, isTar = strings.CutSuffix(name, ".tar.gz")
	}
	parts := strings.SplitN(base, "_", 3)
	if !isZip && !isTar || len(parts) != 3 {
		return archiveName{}, fmt.Errorf("the archive is misnamed; %s", namingRule)
	}
	a := archiveName{product: parts[0], version: parts[1]}
	if err := cmp.Or(CheckName(a.product), checkVersion(a.version)); err != nil || parts[2] == "source" {
		return a, err
	}
	var ok bool
	switch a.os, a.arch, ok = strings.Cut(parts[2], "-"); {
	case !ok:
		return a, fmt.Errorf("%q is not OS-ARCH; %s", parts[2], namingRule)
	case !slices.Contains(systems, a.os):
		return a, fmt.Errorf("unknown system %q; use Go's name for it, such as linux, darwin or windows", a.os)
	case !slices.Contains(processors, a.arch):
		return a, fmt.Errorf("unknown processor %q; use Go's name for it, such as amd64, arm64 or 386", a.arch)
	case isZip != (a.os == "windows"):
		return a, errors.New("download tools expect a .zip for windows and a .tar.gz for every other system; repack the archive")
	}
	return a, nil
}
