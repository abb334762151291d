package dist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

const (
	readmeFile    = "README.md"
	changelogFile = "CHANGELOG.md"
)

// Input is one version of one product, read from a local directory.
type Input struct {
	product, version string
	metadata         metadata
	changelog        string
	archives         []archive
	others           []node // files that are published as they are
}

type archive struct {
	node
	archiveName
}

// ReadDir checks and hashes the files of a directory, and returns a release for each product that has
// an archive there. It ignores subdirectories and dot files.
func ReadDir(ctx context.Context, dir string) ([]Input, error) {
	names, err := listFiles(dir)
	if err != nil {
		return nil, err
	}
	if strings.Contains(dir, "..") { // filepath.Join would remove "link/.." as text
		if dir, err = filepath.EvalSymlinks(dir); err != nil {
			return nil, err
		}
	}
	d := inputDir{path: dir, files: map[string]node{}, releases: map[string]*Input{}}
	// The archives come first, because they name the products, and the checksums last.
	for _, step := range []func(name string) error{d.addArchive, d.addOther, d.checkSums} {
		for _, name := range names {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if err := step(name); err != nil {
				return nil, fmt.Errorf("%s: %w", filepath.Join(dir, name), err)
			}
		}
		if len(d.releases) == 0 {
			return nil, fmt.Errorf("%s has no archive to publish; %s", dir, namingRule)
		}
	}
	var inputs []Input
	for _, product := range slices.Sorted(maps.Keys(d.releases)) {
		inputs = append(inputs, *d.releases[product])
	}
	return inputs, nil
}

// LeftOut returns the entries of a directory that ReadDir neither publishes nor checks: subdirectories,
// dot files, and signatures and CIDs, which publishing generates.
func LeftOut(dir string) (names []string, _ error) {
	files, err := listFiles(dir)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if name := entry.Name(); !slices.Contains(files, name) || isGenerated(name) && name != sumsFile && !strings.HasSuffix(name, ".sha512") {
			names = append(names, name)
		}
	}
	return names, err
}

// listFiles returns the names of the regular files in dir, following symbolic links.
func listFiles(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("cannot read the directory: %w", err)
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		path := filepath.Join(dir, entry.Name())
		switch info, err := os.Stat(path); {
		case err != nil:
			return nil, err
		case info.Mode().IsRegular():
			names = append(names, entry.Name())
		case !info.IsDir():
			return nil, fmt.Errorf("%s is not a regular file; move it out of the directory", path)
		}
	}
	return names, nil
}

// inputDir collects the releases of a directory.
type inputDir struct {
	path     string
	files    map[string]node   // by local name
	releases map[string]*Input // by product
}

func (d inputDir) addArchive(name string) error {
	if !looksLikeArchive(name) {
		return nil
	}
	parsed, err := parseArchiveName(name)
	if err != nil {
		return err
	}
	release := cmp.Or(d.releases[parsed.product], &Input{product: parsed.product, version: parsed.version})
	if release.version != parsed.version {
		return fmt.Errorf("the directory also has %s %s; keep one version of a product in it", release.product, release.version)
	}
	folder := parsed.product
	if parsed.os == "" { // no tool unpacks the source
		folder = ""
		if slices.ContainsFunc(release.archives, func(a archive) bool { return a.os == "" }) {
			return errors.New("a release can have only one source archive")
		}
	}
	if d.files[name], err = localFile(d.path, name); err != nil {
		return err
	}
	d.releases[parsed.product], release.archives = release, append(release.archives, archive{d.files[name], parsed})
	return checkArchive(filepath.Join(d.path, name), folder)
}

// isGenerated reports whether a file is one that publishing generates, and so is not copied.
func isGenerated(name string) bool {
	return name == sumsFile || name == signatureFile || strings.HasSuffix(name, ".sha512") || strings.HasSuffix(name, ".cid")
}

// addOther adds a file that is not an archive to the releases that it belongs to.
func (d inputDir) addOther(name string) (err error) {
	switch {
	case looksLikeArchive(name) || isGenerated(name):
		return nil
	case !fileNamePattern.MatchString(name):
		return errors.New("rename the file: a name has up to 200 letters, digits and . _ + ~ -")
	case slices.Contains([]string{distFile, manifestFile, indexFile}, name):
		return errors.New("the site uses this name for a file of its own; remove or rename the file")
	}
	if d.files[name], err = localFile(d.path, name); err != nil {
		return err
	}
	if err := checkNotSecret(d.files[name]); err != nil {
		return err
	}
	for _, release := range d.releases {
		file := d.files[name]
		if file.name = d.nameIn(release.product, name); file.name == "" {
			continue
		}
		if err := release.add(file, filepath.Join(d.path, name)); err != nil {
			return err
		}
	}
	return nil
}

// nameIn returns the name that a file has in the release of a product, or "" if it is not part of it.
// PRODUCT_* belongs to that product only, and PRODUCT.README.md takes the place of README.md, as do the
// names formed likewise of the changelog and the metadata.
func (d inputDir) nameIn(product, name string) string {
	overridable := []string{metadataFile, readmeFile, changelogFile}
	if owner, rest, _ := strings.Cut(name, "."); d.releases[owner] != nil && slices.Contains(overridable, rest) {
		if owner == product {
			return rest
		}
		return ""
	}
	if owner, _, ok := strings.Cut(name, "_"); ok && d.releases[owner] != nil && owner != product {
		return ""
	}
	if _, err := os.Stat(filepath.Join(d.path, product+"."+name)); err == nil && slices.Contains(overridable, name) {
		return ""
	}
	return name
}

func (in *Input) add(file node, path string) (err error) {
	switch {
	case file.name == metadataFile:
		text, err := textfile.ReadFile(path)
		if err == nil {
			in.metadata, err = parseMetadata(text)
		}
		return err
	case strings.HasSuffix(strings.ToLower(file.name), "."+metadataFile) || strings.EqualFold(file.name, metadataFile):
		return fmt.Errorf("the name matches no product; rename the file to %s or %s.%[1]s", metadataFile, in.product)
	case file.name == changelogFile:
		in.changelog, err = textfile.ReadFile(path)
	}
	in.others = append(in.others, file)
	return err
}

// checkSums compares the checksums that the build wrote with the files.
func (d inputDir) checkSums(name string) error {
	target, single := strings.CutSuffix(name, ".sha512")
	if !single && name != sumsFile {
		return nil
	}
	text, err := textfile.ReadFile(filepath.Join(d.path, name))
	if err != nil {
		return err
	}
	if single && len(strings.Fields(text)) == 1 {
		text = strings.TrimSpace(text) + "  " + target
	}
	sums, err := parseSums(text)
	for _, listed := range slices.Sorted(maps.Keys(sums)) {
		switch file, ok := d.files[filepath.Base(listed)]; {
		case isGenerated(listed):
		case !ok:
			return fmt.Errorf("it lists %.100q, which is missing; build the release again", listed)
		case file.sha512 != sums[listed]:
			return fmt.Errorf("%s does not match its checksum; build the release again", file.name)
		}
	}
	return err
}
