package dist

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxEntries limits the entries of a directory that is verified.
const maxEntries = 100_000

// VerifyPublished downloads and checks every release at path, which is a site, a product or a release.
// It calls report for each release that is intact, and returns the failures of the others.
func VerifyPublished(ctx context.Context, from Content, path api.Path, key PublicKey, report func(Verified) error) error {
	segments := strings.Split(strings.Trim(string(path), "/"), "/")
	base, below := "/"+strings.Join(segments[:2], "/"), segments[2:]
	v := verifier{from: from, base: base, key: key, report: report}
	if segments[0] != "ipns" {
		return v.run(ctx, path, below)
	}
	root, err := from.Stat(ctx, base) // resolve the name once, in case it changes meanwhile
	if err != nil {
		return err
	}
	v.base, v.resolved = "/ipfs/"+root.Cid.String(), root.Cid
	if err := v.run(ctx, path, below); err != nil {
		return fmt.Errorf("in the root %s: %w", v.base, err)
	}
	return nil
}

func (v *verifier) run(ctx context.Context, path api.Path, below []string) error {
	if err := v.walk(ctx, below, 2); err != nil {
		return err
	}
	if v.releases == 0 {
		return fmt.Errorf("%s has no releases; give the path of a site, a product or a version", path)
	}
	return errors.Join(v.failures...)
}

type verifier struct {
	from     Content
	base     string
	resolved api.Cid // the target of the IPNS name, if the path has one
	key      PublicKey
	report   func(Verified) error
	releases int
	failures []error
}

// walk verifies the releases that are at most depth levels below a directory.
func (v *verifier) walk(ctx context.Context, at []string, depth int) error {
	dir := strings.Join(append([]string{v.base}, at...), "/")
	var names, subdirectories []string
	for item, err := range v.from.List(ctx, dir, api.Page{Limit: maxEntries + 1}) {
		if err != nil {
			return err
		}
		// An entry whose block is missing may be a directory, so it must not be skipped.
		if names = append(names, item.Name); item.Type == api.EntryDirectory || item.Type == api.EntryUnknown {
			subdirectories = append(subdirectories, item.Name)
		}
	}
	if len(names) > maxEntries {
		return fmt.Errorf("%s has more than %d entries, so it is not part of a distribution site", dir, maxEntries)
	}
	if slices.Contains(names, sumsFile) || len(at) > 0 && checkVersion(at[len(at)-1]) == nil {
		v.releases++
		release, err := v.verifyRelease(ctx, dir, at, names)
		if err == nil {
			return v.report(release)
		}
		v.failures = append(v.failures, fmt.Errorf("%s: %w", strings.TrimPrefix(dir, v.base+"/"), err))
		return ctx.Err()
	}
	for _, name := range subdirectories {
		if depth == 0 || CheckName(name) != nil && checkVersion(name) != nil {
			return fmt.Errorf("%s has the directory %.100q, which is not a product or a version", dir, name)
		}
		if err := v.walk(ctx, append(slices.Clip(at), name), depth-1); err != nil {
			return err
		}
	}
	return nil
}

func (v *verifier) verifyRelease(ctx context.Context, dir string, at, names []string) (Verified, error) {
	if !slices.Contains(names, sumsFile) || !slices.Contains(names, signatureFile) {
		return Verified{}, errors.New("the release is not signed")
	}
	open := func(name string) (io.ReadCloser, error) { return v.from.ReadFile(ctx, dir+"/"+name, 0, 0) }
	sums, comment, err := readSignedSums(open, v.key)
	if err != nil {
		return Verified{}, err
	}
	// A path that starts below the site's root names only the version, or nothing.
	if place := strings.Join(at[max(0, len(at)-2):], " "); place != "" && !strings.HasSuffix(" "+comment, " "+place) {
		return Verified{}, fmt.Errorf("the signature is that of %.100q, not of this release", comment)
	}
	if err := checkComplete(names, sums); err != nil {
		return Verified{}, err
	}
	files := slices.Sorted(maps.Keys(sums))
	return Verified{Release: comment, Files: files, Root: v.resolved}, checkFiles(ctx, open, files, sums)
}
