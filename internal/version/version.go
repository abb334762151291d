package version

import (
	"regexp"
	"runtime/debug"
)

// Version is the release number of this source tree.
const Version = "0.7.0"

// Unknown is the commit of a binary without version information, such as one made by "go run".
const Unknown = "unknown"

// stamp is set by the linker: -ldflags "-X github.com/holdfast-ipfs/holdfast/internal/version.stamp=<commit>".
var stamp string

// Commit returns the commit that the binary was built from: the linker's stamp,
// else what the Go tool recorded, else Unknown. A commit with uncommitted
// changes on top ends in "-dirty".
func Commit() string {
	info, _ := debug.ReadBuildInfo()
	return commitOf(stamp, info)
}

// String returns the version with its commit, as the binaries print it.
func String() string { return Version + " (" + Commit() + ")" }

func commitOf(stamp string, info *debug.BuildInfo) string {
	if stamp != "" {
		return stamp
	}
	if info == nil {
		return Unknown
	}
	for _, dep := range info.Deps {
		if dep.Path == module { // the peer is embedded in another program
			return moduleVersion(dep.Version)
		}
	}
	commit, dirty := "", ""
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			commit = s.Value
		case "vcs.modified":
			if s.Value == "true" {
				dirty = "-dirty"
			}
		}
	}
	if commit == "" {
		return moduleVersion(info.Main.Version)
	}
	return commit[:min(len(commit), 12)] + dirty
}

const module = "github.com/holdfast-ipfs/holdfast"

// pseudoVersion matches the end of a Go module version that names a commit.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)

// moduleVersion returns the commit or tag in a module version, which is all that
// "go install ...@version" records.
func moduleVersion(version string) string {
	if found := pseudoVersion.FindStringSubmatch(version); found != nil {
		return found[1]
	}
	if version == "" || version == "(devel)" {
		return Unknown
	}
	return version
}
