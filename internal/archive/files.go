package archive

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// filePattern matches the files of snapshots. Their names begin with their SHA-256.
var filePattern = regexp.MustCompile(`^` + filesDir + `([0-9a-f]{64})\.[a-z.]+$`)

// writtenFilePattern matches only the kinds of file that a backup writes, and so no copy that a user has unpacked.
var writtenFilePattern = regexp.MustCompile(`^` + filesDir + `[0-9a-f]{64}(\.[a-p]{16})?\.(ndjson\.gz|age)$`)

// localFile is a copy of a snapshot's file in the cache.
type localFile struct {
	*tempFile
	size int64
	sum  string
}

func (f localFile) reader() io.Reader { return io.NewSectionReader(f, 0, f.size) }

// spool stores the output of write in the cache. The caller must remove the file.
func (s *slot) spool(write func(io.Writer) error) (localFile, error) {
	file, err := s.tempFile()
	if err != nil {
		return localFile{}, err
	}
	out, hash := localFile{tempFile: file}, sha256.New()
	err = write(writerFunc(func(p []byte) (int, error) {
		n, err := file.Write(p)
		if err != nil {
			return n, errCache(err)
		}
		out.size += int64(n)
		return hash.Write(p)
	}))
	if err != nil {
		file.remove()
		return localFile{}, err
	}
	out.sum = hex.EncodeToString(hash.Sum(nil))
	return out, nil
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// copyFrom returns a function for spool that copies a stream.
func copyFrom(body io.Reader) func(io.Writer) error {
	return func(to io.Writer) error {
		_, err := io.Copy(to, body)
		return err
	}
}

// store returns the name of a file in the target: that of an equal one in a recent snapshot, or else one that
// was never used, so that no prune can be about to delete it.
func (s *session) store(ctx context.Context, file localFile, extension string) (string, error) {
	name, snapshot, err := s.findEqual(ctx, file)
	if err != nil {
		return "", err
	}
	if name != "" && s.checkOrRepair(ctx, name, file) == nil {
		s.reused = append(s.reused, snapshotName(snapshot))
		return name, nil
	}
	tag := randomID()
	for i := range tag {
		tag[i] = 'a' + tag[i]%16 // released programs accept only letters here
	}
	name = filesDir + file.sum + "." + string(tag[:]) + extension
	return name, s.target.Put(ctx, name, file.File, file.size)
}

// recentSnapshots is how many snapshots are searched for an equal file.
const recentSnapshots = 8

// findEqual returns the name of a file with the same content, if there is one, and the ID of a snapshot that has it.
func (s *session) findEqual(ctx context.Context, file localFile) (name, id string, err error) {
	ids, _, err := s.listSnapshots(ctx)
	for _, id := range slices.Backward(ids[max(len(ids)-recentSnapshots, 0):]) {
		snapshot, unreadable := s.readSnapshot(ctx, id)
		for _, name := range filesOf(snapshot) {
			if unreadable == nil && strings.HasPrefix(name, filesDir+file.sum) {
				return name, id, nil
			}
		}
	}
	return "", "", err
}

// checkOrRepair reads a stored file, and replaces it only if it is damaged. That repairs the older snapshots too.
func (s *session) checkOrRepair(ctx context.Context, name string, file localFile) error {
	stored, err := s.fetch(ctx, s.slot, name)
	if _, damaged := errors.AsType[*damagedFileError](err); damaged || concernsOneFile(err) {
		return s.target.Put(ctx, name, file.File, file.size)
	} else if err == nil {
		stored.remove()
	}
	return err
}

// damagedFileError means that a file of a snapshot is missing or corrupt.
type damagedFileError struct{ name, problem string }

func (e *damagedFileError) Error() string { return fmt.Sprintf("%s %s", e.name, e.problem) }

// fetch returns a verified copy of a snapshot's file. The caller must remove it.
func (a *Archive) fetch(ctx context.Context, into *slot, name string) (localFile, error) {
	body, err := a.target.Get(ctx, name, 0, -1)
	if errors.Is(err, fs.ErrNotExist) {
		return localFile{}, &damagedFileError{name, "is missing"}
	} else if err != nil {
		return localFile{}, err
	}
	defer body.Close()
	file, err := into.spool(copyFrom(body))
	if match := filePattern.FindStringSubmatch(name); err == nil && (match == nil || match[1] != file.sum) {
		file.remove()
		return localFile{}, &damagedFileError{name, "is corrupt"}
	}
	return file, err
}
