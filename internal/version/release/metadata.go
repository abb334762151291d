package release

import (
	"crypto/sha256"
	"crypto/sha512"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// WriteProduct writes product.json, which describes Holdfast to "cluster-ctl dist publish".
func WriteProduct(dir string, date time.Time) error {
	text, err := json.MarshalIndent(map[string]string{
		"name":        "Holdfast",
		"description": "A pinning cluster for IPFS",
		"owner":       "Holdfast maintainers",
		"license":     "Apache-2.0",
		"homepage":    "https://" + module,
		"date":        date.UTC().Format(time.DateOnly),
	}, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "product.json"), append(text, '\n'), 0o644)
}

// WriteChecksums writes SHA256SUMS and SHA512SUMS for the other files in dir.
func WriteChecksums(dir string) error {
	const name256, name512 = "SHA256SUMS", "SHA512SUMS"
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var lines256, lines512 []byte
	for _, entry := range entries {
		name := entry.Name()
		if !entry.Type().IsRegular() || name == name256 || name == name512 {
			continue
		}
		sum256, sum512 := sha256.New(), sha512.New()
		if err := copyFrom(io.MultiWriter(sum256, sum512), filepath.Join(dir, name)); err != nil {
			return err
		}
		lines256 = fmt.Appendf(lines256, "%x  %s\n", sum256.Sum(nil), name)
		lines512 = fmt.Appendf(lines512, "%x  %s\n", sum512.Sum(nil), name)
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, name256), lines256, 0o644),
		os.WriteFile(filepath.Join(dir, name512), lines512, 0o644))
}
