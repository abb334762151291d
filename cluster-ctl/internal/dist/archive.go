package dist

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
)

// checkArchive reads an entire archive. It must be intact and have a file, and unless folder is empty,
// all of its entries must be inside folder.
func checkArchive(path, folder string) error {
	entries := &entryChecker{folder: folder}
	read := readTar
	if strings.HasSuffix(path, ".zip") {
		read = readZip
	}
	switch err := read(path, entries); {
	case entries.misplaced != nil:
		return entries.misplaced
	case err != nil:
		return fmt.Errorf("cannot read the archive: %w; build it again", err)
	case entries.files == 0:
		return errors.New("the archive has no files")
	}
	return nil
}

// entryChecker counts the files of an archive and keeps the error of the first misplaced entry.
type entryChecker struct {
	folder    string
	files     int
	misplaced error
}

func (c *entryChecker) check(name string, mode fs.FileMode) error {
	clean := strings.TrimSuffix(name, "/")
	inside := strings.HasPrefix(clean, c.folder+"/") || clean == c.folder && mode.IsDir()
	if c.folder != "" && (!inside || !fs.ValidPath(clean) || strings.Contains(name, `\`)) {
		c.misplaced = fmt.Errorf("the entry %.100q is not in the folder %s/; download tools expect every entry there, without a leading ./", name, c.folder)
	}
	if mode.IsRegular() {
		c.files++
	}
	return c.misplaced
}

func readTar(path string, entries *entryChecker) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	plain, err := gzip.NewReader(file)
	if err != nil {
		return err
	}
	archive := tar.NewReader(plain)
	for {
		header, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			_, err = io.Copy(io.Discard, plain) // gzip's checksum follows the end of the tar stream
			return err
		case err != nil:
			return err
		case header.Typeflag == tar.TypeXGlobalHeader: // written by 'git archive'
			continue
		}
		if err := entries.check(header.Name, header.FileInfo().Mode()); err != nil {
			return err
		}
	}
}

func readZip(path string, entries *entryChecker) error {
	archive, err := zip.OpenReader(path)
	if err != nil {
		return err
	}
	defer archive.Close()
	for _, entry := range archive.File {
		if err := entries.check(entry.Name, entry.Mode()); err != nil {
			return err
		}
		content, err := entry.Open()
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, content)
		if err := errors.Join(err, content.Close()); err != nil {
			return err
		}
	}
	return nil
}
