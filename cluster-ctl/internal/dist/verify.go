package dist

import (
	"context"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Verified describes a release whose signature and files were checked.
type Verified struct {
	Release string   `json:"release"` // the signed comment: the product and version
	Files   []string `json:"files"`   // the files that match their signed checksums
	// Root is what the IPNS name pointed to, if the release was checked by name.
	Root api.Cid `json:"root,omitzero"`
	// Ignored lists the files of a local directory that are not part of the release.
	Ignored []string `json:"ignored,omitempty"`
}

// openFunc opens a file of a release's directory.
type openFunc func(name string) (io.ReadCloser, error)

// savedSumsFile is the name that browsers give the checksum file when they save it from a plain link.
const savedSumsFile = sumsFile + ".txt"

// VerifyLocal checks a downloaded file, or the files of a release that are in a directory. The
// checksum file and its signature must be beside them.
func VerifyLocal(ctx context.Context, path string, key PublicKey) (v Verified, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return v, err
	}
	dir, names := filepath.Dir(path), []string{filepath.Base(path)}
	if info.IsDir() {
		dir = path
		if names, err = listFiles(dir); err != nil {
			return v, err
		}
	}
	open := func(name string) (io.ReadCloser, error) {
		file, err := os.Open(filepath.Join(dir, name))
		if errors.Is(err, os.ErrNotExist) && name == sumsFile {
			file, err = os.Open(filepath.Join(dir, savedSumsFile))
		}
		if errors.Is(err, os.ErrNotExist) {
			return nil, fmt.Errorf("%s is missing; download it from the release's directory", filepath.Join(dir, name))
		}
		return file, err
	}
	sums, release, err := readSignedSums(open, key)
	if err != nil {
		return v, err
	}
	v.Release = release
	for _, name := range names {
		if _, listed := sums[name]; listed {
			v.Files = append(v.Files, name)
		} else if name != sumsFile && name != savedSumsFile && name != signatureFile {
			v.Ignored = append(v.Ignored, name)
		}
	}
	if len(v.Files) == 0 {
		return v, fmt.Errorf("%s is not a file of %s and contains none; keep the names that the files have on the site", path, release)
	}
	return v, checkFiles(ctx, open, v.Files, sums)
}

// readSignedSums returns the checksums of a release and the signed comment, if key has signed them.
func readSignedSums(open openFunc, key PublicKey) (sums map[string]string, comment string, err error) {
	var texts [2][]byte
	for i, name := range []string{sumsFile, signatureFile} {
		file, err := open(name)
		if err != nil {
			return nil, "", err
		}
		if texts[i], err = readText(file); err != nil {
			return nil, "", fmt.Errorf("%s: %w", name, err)
		}
	}
	if comment, err = key.verify(texts[0], texts[1]); err != nil {
		return nil, "", err
	}
	if sums, err = parseSums(string(texts[0])); err != nil {
		return nil, "", fmt.Errorf("%s: %w", sumsFile, err)
	}
	return sums, comment, nil
}

func checkFiles(ctx context.Context, open openFunc, names []string, sums map[string]string) error {
	for _, name := range names {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		file, err := open(name)
		if err != nil {
			return err
		}
		sum := sha512.New()
		_, err = io.Copy(sum, file)
		if err := errors.Join(err, file.Close()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if hex.EncodeToString(sum.Sum(nil)) != sums[name] {
			return fmt.Errorf("%s does not match its signed checksum; do not use it", name)
		}
	}
	return nil
}

// checkComplete returns an error unless a directory has exactly the files that sums lists.
func checkComplete(names []string, sums map[string]string) error {
	for _, name := range names {
		if _, listed := sums[name]; !listed && name != sumsFile && name != signatureFile {
			return fmt.Errorf("%.100q is not covered by the signature; do not use it", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		if !slices.Contains(names, name) || strings.Contains(name, "/") {
			return fmt.Errorf("%.100q is signed but missing", name)
		}
	}
	return nil
}
