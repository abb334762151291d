package dirsync

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// rot changes a bit of every copy of data in the files below dir.
func rot(t *testing.T, dir string, data []byte) {
	t.Helper()
	found := false
	check(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return nil // the peer is running
		}
		content, _ := os.ReadFile(path)
		for at := bytes.Index(content, data); at >= 0; at = bytes.Index(content, data) {
			content[at] ^= 1
			file := must(os.OpenFile(path, os.O_WRONLY, 0))(t)
			must(file.WriteAt(content[at:at+1], int64(at)))(t)
			check(t, file.Close())
			found = true
		}
		return nil
	}))
	if !found {
		t.Fatal("no file has the block")
	}
}

func TestVerifyRepairsFromTheSource(t *testing.T) {
	dir := t.TempDir()
	u := newLoneUser(t, dir)
	u.Verify, u.Params.Chunker = true, "size-262144"
	first, second := u.writeRandom("first", 200_000), u.writeRandom("second", 200_000)
	must(u.try())(t)
	got := must(u.try())(t)
	u.expect(got.NewBytes == 0 && len(got.Warnings) == 0, "intact", got)

	rot(t, dir, first[1000:1032])
	u.writeRandom("other", 100)
	got = u.sync()
	u.expect(got.ReusedBytes == 0, "with a changed file", got)

	rot(t, dir, second[1000:1032])
	got = u.sync()
	u.expect(got.ReusedBytes == 0 && got.Cid == got.Previous, "unchanged", got)
	u.wantVersions(got.Cid)
}

// unverifiable is a Cluster in which every verification fails with err.
type unverifiable struct {
	*user
	err error
}

func (u unverifiable) SyncCheck(ctx context.Context, pin api.SyncPin, version api.Cid, size uint64) (api.SyncCheck, error) {
	if pin.Verify {
		return api.SyncCheck{}, u.err
	}
	return u.user.SyncCheck(ctx, pin, version, size)
}

func TestUnfinishedVerificationIsAWarning(t *testing.T) {
	u := newLoneUser(t, t.TempDir())
	u.Verify = true
	u.writeRandom("file", 10_000)
	must(u.try())(t)
	for _, err := range []error{
		api.Errorf(api.CodeUnavailable, "--timeout: %w", context.DeadlineExceeded),
		api.Errorf(api.CodeOfHTTPStatus(http.StatusGatewayTimeout), "the proxy gave up"),
		api.Errorf(api.CodeUnavailable, "the holders did not answer"),
	} {
		got := must(Run(t.Context(), unverifiable{u, err}, u.Options))(t)
		u.expect(got.NewBytes == 0 && strings.Contains(fmt.Sprint(got.Warnings), "not verified"), err.Error(), got)
	}
}
