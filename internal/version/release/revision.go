package release

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/version"
)

// revision identifies what is built.
type revision struct {
	version string // semantic version with the leading v
	commit  string // as the programs print it
	time    time.Time
}

// versionSyntax matches the versions that a release of this source may have. A hyphen within the
// pre-release part would end the upstream part of a Debian version.
var versionSyntax = regexp.MustCompile(`^v` + regexp.QuoteMeta(version.Version) + `(-[0-9A-Za-z]+(\.[0-9A-Za-z]+)*)?$`)

// revisionOf returns the commit in o.Source, with the version and time that o overrides.
func revisionOf(ctx context.Context, o Options) (r revision, err error) {
	if o.Version != "" && !versionSyntax.MatchString(o.Version) {
		return r, fmt.Errorf("VERSION is %q, but the programs report %s; use v%[2]s or a pre-release such as v%[2]s-rc.1, or change internal/version",
			o.Version, version.Version)
	}
	if _, missing := os.Stat(filepath.Join(o.Source, ".git")); missing == nil {
		if r, err = gitRevision(ctx, o.Source); err != nil {
			return r, err
		}
	} else if o.Version == "" || o.Epoch == "" {
		return r, fmt.Errorf("%s is not a git checkout; set VERSION and SOURCE_DATE_EPOCH", o.Source)
	} else {
		r.commit = o.Version
	}
	if o.Version != "" {
		r.version = o.Version
	}
	if o.Epoch != "" {
		if r.time, err = parseEpoch(o.Epoch); err != nil {
			return r, fmt.Errorf("SOURCE_DATE_EPOCH is %q; give the seconds since 1970", o.Epoch)
		}
	}
	return r, nil
}

// gitRevision takes the version from a tag of HEAD. Other commits get a pre-release version that sorts by time.
func gitRevision(ctx context.Context, dir string) (r revision, err error) {
	git := func(args ...string) []string {
		var out []byte
		if err == nil {
			out, err = run(ctx, dir, nil, "git", args...)
		}
		return strings.Fields(string(out))
	}
	head := git("log", "-1", "--no-show-signature", "--format=%H %ct")
	changes := git("status", "--porcelain", "--untracked-files=normal")
	tags := slices.DeleteFunc(git("tag", "--points-at", "HEAD"), func(tag string) bool { return !versionSyntax.MatchString(tag) })
	if err != nil {
		return r, err
	}
	if r.time, err = parseEpoch(head[1]); err != nil {
		return r, err
	}
	r.commit = head[0][:12]
	r.version = fmt.Sprintf("v%s-dev.%s.g%s", version.Version, r.time.Format("20060102150405"), r.commit)
	if len(changes) > 0 {
		r.commit += "-dirty"
		r.version += ".dirty"
	} else if len(tags) > 0 {
		r.version = slices.Min(tags) // the final release, if a candidate has the same commit
	}
	return r, nil
}

func parseEpoch(text string) (time.Time, error) {
	seconds, err := strconv.ParseUint(text, 10, 33)
	return time.Unix(int64(seconds), 0).UTC(), err
}

// debianVersion writes the pre-release part after a tilde, which dpkg sorts before the final release.
func (r revision) debianVersion() string {
	return strings.Replace(strings.TrimPrefix(r.version, "v"), "-", "~", 1) + "-1"
}
