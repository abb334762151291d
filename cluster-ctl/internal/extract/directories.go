package extract

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// directory is what an archive states about a directory.
type directory struct {
	name        string // begins with stagedName
	permissions fs.FileMode
	modified    time.Time
}

// restoreDirectories sets the times and permissions of the directories of t, which has been moved to
// top. It comes last, because a new entry changes the time and a read-only directory cannot be moved.
func (m *move) restoreDirectories(t *tree, top string) error {
	for _, dir := range slices.Backward(t.dirs) {
		name := filepath.Join(top, strings.TrimPrefix(dir.name, stagedName))
		err := m.root.Chtimes(name, dir.modified, dir.modified)
		if m.merged[name] && !t.exact { // the user chose its permissions, and may not own it
			continue
		}
		if err == nil {
			err = m.setPermissions(name, dir.permissions, t.exact)
		}
		if err != nil {
			return fmt.Errorf("the download is saved, but not the time and permissions of %s: %w", filepath.Join(m.dir, name), err)
		}
	}
	return nil
}

func (m *move) setPermissions(name string, permissions fs.FileMode, exact bool) error {
	if exact {
		return m.root.Chmod(name, permissions)
	}
	added := 0o700 &^ permissions // by tree.add
	if added == 0 {
		return nil
	}
	info, err := m.root.Lstat(name)
	if err != nil {
		return err
	}
	return m.root.Chmod(name, info.Mode()&^added)
}
