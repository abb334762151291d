//go:build e2e

package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// recordedFiles is the SHA-256 of each file that a release has stored, by CID.
type recordedFiles map[string]string

// numberedPages returns size bytes whose pages of 4 KiB begin with their number and that of the file. So all blocks
// differ, and a recording stays small.
func numberedPages(file, size int) []byte {
	content := make([]byte, size)
	for at := 0; at < size; at += 4 << 10 {
		copy(content[at:], fmt.Sprint(file, " ", at))
	}
	return content
}

// add stores a new file through a peer.
func (f recordedFiles) add(p *testPeer, size int, params api.AddParams) (root api.Cid) {
	p.t.Helper()
	content := numberedPages(len(f), size)
	// A new cluster refuses adds until it knows its free space, and some options until it has raised its version.
	eventually(p.t, startTime, "an add", func(ctx context.Context) (err error) {
		root, err = p.addBytes(ctx, content, params)
		return err
	})
	f[root.String()] = fmt.Sprintf("%x", sha256.Sum256(content))
	return root
}

// checkStored requires that each of the peers has a copy of every file.
func (f recordedFiles) checkStored(t *testing.T, peers ...*testPeer) {
	t.Helper()
	f.check(t, peers, func(p *testPeer, id string) ([]byte, error) { return p.cat(t.Context(), id) })
}

// checkServed requires that every file can be read through each of the peers.
func (f recordedFiles) checkServed(t *testing.T, peers ...*testPeer) {
	t.Helper()
	f.check(t, peers, func(p *testPeer, id string) ([]byte, error) {
		content, problem, err := p.ctl(time.Minute, "cat", id)
		if err != nil {
			err = fmt.Errorf("%w: %s", err, problem)
		}
		return []byte(content), err
	})
}

func (f recordedFiles) check(t *testing.T, peers []*testPeer, read func(p *testPeer, id string) ([]byte, error)) {
	t.Helper()
	if len(f) == 0 {
		t.Fatal("the recording has no files")
	}
	for id, want := range f {
		for _, p := range peers {
			if got, err := read(p, id); err != nil || fmt.Sprintf("%x", sha256.Sum256(got)) != want {
				t.Fatalf("%s through %s: the %d bytes read are not the file: %v", id, p.name, len(got), err)
			}
		}
	}
}
