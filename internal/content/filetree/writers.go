package filetree

import (
	"io/fs"
	"os"
	"slices"
	"time"
)

// Writers finds the files that a program has open for writing, which reveals a writer that pauses. It sees only
// processes on Linux that the user may inspect. The zero value is ready for walks that run one after another.
type Writers struct {
	listed time.Time
	byName map[string][]string // the descriptors for each base name, as paths below /proc
}

// relistAfter bounds the time that is spent on listing descriptors while files keep appearing.
const relistAfter = time.Second

func (w *Writers) has(file fs.FileInfo) bool {
	if w == nil {
		return false
	}
	if w.listed.IsZero() || file.ModTime().After(w.listed.Add(-relistAfter)) && time.Since(w.listed) > relistAfter {
		w.listed, w.byName = time.Now(), writableDescriptors()
	}
	is := func(other fs.FileInfo, err error) bool { return err == nil && os.SameFile(file, other) }
	return slices.ContainsFunc(w.byName[file.Name()], func(descriptor string) bool { return is(os.Stat(descriptor)) && isWritable(descriptor) }) &&
		!is(os.Stdout.Stat()) && !is(os.Stderr.Stat()) // the command's own log stays open however long it waits
}

// isWritable reads the mode of a descriptor from its link. That can change, because numbers of descriptors are reused.
func isWritable(descriptor string) bool {
	link, err := os.Lstat(descriptor)
	return err == nil && link.Mode()&0o200 != 0
}
