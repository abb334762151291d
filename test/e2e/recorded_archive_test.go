//go:build e2e

package e2e

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/klauspost/compress/zstd"
)

// packRecording archives the directories and regular files in dir, without owners and times.
func packRecording(dir, archive string) error {
	var packed bytes.Buffer
	zipped, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return err
	}
	out := tar.NewWriter(zipped)
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			return out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: name + "/", Mode: 0o700})
		case !entry.Type().IsRegular():
			return nil
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if bytes.Contains(data, []byte(filepath.Dir(dir))) {
			return errors.New(name + " contains the path of the test's directory")
		}
		if err := out.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(data))}); err != nil {
			return err
		}
		_, err = out.Write(data)
		return err
	})
	if err := errors.Join(err, out.Close(), zipped.Close()); err != nil {
		return err
	}
	return os.WriteFile(archive, packed.Bytes(), 0o644)
}

func unpackRecording(archive, dir string) error {
	packed, err := os.ReadFile(archive)
	if err != nil {
		return err
	}
	unzipped, err := zstd.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	defer unzipped.Close()
	for in := tar.NewReader(unzipped); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		data := make([]byte, header.Size)
		if _, err := io.ReadFull(in, data); err != nil {
			return err
		}
		if path := filepath.Join(dir, header.Name); header.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, 0o700)
		} else {
			// The Raft log ends in 64 MiB of zeros, which need not be written.
			err = errors.Join(os.WriteFile(path, bytes.TrimRight(data, "\x00"), 0o600), os.Truncate(path, header.Size))
		}
		if err != nil {
			return err
		}
	}
}
