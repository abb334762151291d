package release

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// Platform is a target of the Go compiler.
type Platform struct{ OS, Arch string }

// String returns the platform as "go tool dist list" prints it.
func (p Platform) String() string { return p.OS + "/" + p.Arch }

func hostPlatform() Platform { return Platform{runtime.GOOS, runtime.GOARCH} }

var platformSyntax = regexp.MustCompile(`^([a-z0-9]+)/([a-z0-9]+)$`)

// ParsePlatforms reads a list such as "linux/amd64 darwin/arm64". The word "host" is this machine's platform.
func ParsePlatforms(list string) ([]Platform, error) {
	var platforms []Platform
	for _, name := range strings.Fields(strings.ReplaceAll(list, ",", " ")) {
		p := hostPlatform()
		if name != "host" {
			parts := platformSyntax.FindStringSubmatch(name)
			if parts == nil {
				return nil, fmt.Errorf("%q is not a platform; write OS/ARCH, such as linux/arm64, or host", name)
			}
			p = Platform{parts[1], parts[2]}
		}
		if !slices.Contains(platforms, p) {
			platforms = append(platforms, p)
		}
	}
	if len(platforms) == 0 {
		return nil, fmt.Errorf("no platform is given; name one, such as %s", hostPlatform())
	}
	return platforms, nil
}

// programs returns the programs that run on the platform. A peer does not run on Windows.
func (p Platform) programs() []string {
	if p.OS == "windows" {
		return []string{"cluster-ctl"}
	}
	return []string{"cluster-ctl", "cluster-service"}
}

// debianArch returns Debian's name of the architecture, or "" if the platform gets no Debian package.
func (p Platform) debianArch() string {
	if p.OS != "linux" {
		return ""
	}
	return map[string]string{"amd64": "amd64", "arm64": "arm64", "arm": "armhf", "386": "i386"}[p.Arch]
}
