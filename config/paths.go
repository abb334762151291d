package config

import (
	"errors"
	"path/filepath"
	"strings"
)

// CheckDirectory refuses a relative path that was meant to lead elsewhere, and would be created as it is written.
// The error does not quote it, because a URL may contain a password.
func CheckDirectory(dir string) error {
	const literal = "begin it with ./ if the directory has that name"
	switch first, _, _ := strings.Cut(dir, "/"); {
	case filepath.IsAbs(dir):
	case strings.HasPrefix(first, "~"), strings.HasPrefix(first, "$"):
		return errors.New("~ and variables are not expanded; give the full path, or " + literal)
	case strings.Contains(first, ":"):
		return errors.New("it cannot be a URL or a remote path; give the full path of a directory, or " + literal)
	}
	return nil
}

func (c Config) validatePaths() (p problems) {
	p.check("ipfs.repo", CheckDirectory(c.IPFSRepo))
	err := CheckDirectory(c.BackupFolder)
	p.addIf(err != nil, "backup.folder: %w. For a bucket, use 'cluster-ctl backup schedule set'", err)
	return p
}
