//go:build e2e

package e2e

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The stored data of each older release passes the checks of TestReleaseData, and a scrub moves its
// small blocks to packs.
func TestReleaseStoredData(t *testing.T) {
	eachOlderRelease(t, firstRelease, func(t *testing.T, release string) {
		p, data := storedPeer(t, release, "data", func(p *testPeer) releaseData {
			data := writeReleaseData(t, p, numberedPages())
			// Each run has its own ports.
			maps.DeleteFunc(data.Settings, func(_, value string) bool { return strings.Contains(value, "/ip4/127.0.0.1/") })
			return data
		})
		if len(data.Files) == 0 || len(data.Settings) == 0 {
			t.Fatalf("the archive expects only %+v", data)
		}
		var before int64
		if release != firstRelease { // it has no packs
			before = p.packBytes()
		}
		data.check(t, p)
		p.migrateBlocks()
		data.checkFiles(t, p)
		if moved := p.packBytes() - before; moved < smallBlockBytes/2 { // the last 2 MiB may still be queued
			t.Errorf("the packs grew by %d bytes, and the small blocks have %d", moved, smallBlockBytes)
		}
	})
}

// The stored customers of each older release pass the checks of TestReleaseCustomers.
func TestReleaseStoredCustomers(t *testing.T) {
	eachOlderRelease(t, claimsRelease, func(t *testing.T, release string) {
		p, customers := storedPeer(t, release, "customers", func(p *testPeer) releaseCustomers {
			return writeReleaseCustomers(t, p, releaseProgram(t, release, "cluster-ctl"), "--enc json namespace ls")
		})
		p.env["CLUSTER_AUDIT_RETENTION"] = "0s" // the records may have any age
		customers.check(t, p, ctlBin, func(before, after string) bool {
			return slices.EqualFunc(jsonSequence(t, before), jsonSequence(t, after), keepsJSON)
		})
	})
}

func eachOlderRelease(t *testing.T, oldest string, test func(t *testing.T, release string)) {
	t.Parallel()
	for _, release := range olderReleases[slices.Index(olderReleases, oldest):] {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			test(t, release)
		})
	}
}

// numberedPages returns a function that numbers each 4 KiB of content, so that all blocks differ and compress well.
func numberedPages() func(content []byte) {
	var number uint32
	return func(content []byte) {
		for page := range slices.Chunk(content, 4<<10) {
			number++
			copy(page, binary.LittleEndian.AppendUint32(nil, number))
		}
	}
}

func jsonSequence(t *testing.T, text string) (values []json.RawMessage) {
	t.Helper()
	for decoder := json.NewDecoder(strings.NewReader(text)); decoder.More(); {
		var value json.RawMessage
		if err := decoder.Decode(&value); err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		values = append(values, value)
	}
	return values
}

// keepsJSON reports whether after equals before, apart from added fields.
func keepsJSON(before, after json.RawMessage) bool {
	var oldItems, items []json.RawMessage
	if json.Unmarshal(before, &oldItems) == nil && json.Unmarshal(after, &items) == nil {
		return slices.EqualFunc(oldItems, items, keepsJSON)
	}
	var oldFields, fields map[string]json.RawMessage
	if json.Unmarshal(before, &oldFields) != nil || json.Unmarshal(after, &fields) != nil {
		return bytes.Equal(before, after)
	}
	for name, value := range oldFields {
		if !keepsJSON(value, fields[name]) {
			return false
		}
	}
	return true
}

// storedPeer unpacks an archive of testdata/releases, and returns its stopped peer and what write returned.
// With UPDATE_RELEASES=1 it first records the archive by calling write with a new peer of the release.
func storedPeer[T releaseData | releaseCustomers](t *testing.T, release, kind string, write func(*testPeer) T) (p *testPeer, want T) {
	const name, expected = "old", "expected.json"
	archive := filepath.Join("testdata", "releases", release+"-"+kind+".tar.gz")
	if os.Getenv("UPDATE_RELEASES") != "" {
		dir := t.TempDir()
		old := newPeerOf(t, release, dir, name)
		text, err := json.MarshalIndent(write(old), "", "\t")
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, expected), text, 0o600), os.Remove(old.logAt)); err != nil {
			t.Fatal(err)
		}
		if err := packStored(dir, archive); err != nil {
			t.Fatal(err)
		}
	}
	base := workDir(t)
	if err := unpackStored(archive, base); err != nil {
		t.Fatalf("%v; UPDATE_RELEASES=1 records the archive", err)
	}
	text, err := os.ReadFile(filepath.Join(base, expected))
	if err == nil {
		err = json.Unmarshal(text, &want)
	}
	if err != nil {
		t.Fatal(err)
	}
	return newPeer(t, base, name, nil), want
}

// packStored archives the directories and regular files in dir, without owners and times.
func packStored(dir, archive string) error {
	var packed bytes.Buffer
	zipped := gzip.NewWriter(&packed)
	out := tar.NewWriter(zipped)
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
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

func unpackStored(archive, dir string) error {
	packed, err := os.ReadFile(archive)
	if err != nil {
		return err
	}
	unzipped, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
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
