package node

import (
	"bytes"
	"context"
	"net/http"
	"path"
	"strconv"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/mfs"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

// syncOf returns the function that makes the writes of a command durable, or nil if the command
// writes nothing or syncs by itself.
func (o *openNode) syncOf(ctx context.Context, call kuborpc.Call) func() error {
	switch call.Name {
	case "block/put", "dag/put", "dag/import", "object/patch/add-link", "object/patch/rm-link":
		return o.unlessDiskLost(func() error { return o.store.Sync(ctx, blockstore.BlockPrefix) })
	case "files/write": // it syncs by itself
		if disks := o.store.Disks(); disks != nil && disks.Len() > 0 {
			return o.unlessDiskLost(func() error { return nil })
		}
	case "name/publish", "name/put", "routing/put":
		return func() error { return o.store.Sync(ctx, ds.NewKey("/")) }
	case "key/import": // it opens the repository by itself, without syncedKeystore
		if len(call.Args) > 0 {
			return func() error { return syncKey(o.dir.dir, call.Args[0]) }
		}
	case "pin/remote/service/add", "pin/remote/service/rm":
		return func() error { return syncRepoFiles(o.dir.dir) }
	case "files/mkdir", "files/rm", "files/chmod", "files/touch":
		if flush, err := strconv.ParseBool(call.Options.Get("flush") + call.Options.Get("f")); flush || err != nil {
			return func() error { return o.awaitMFSRoot(ctx, call) }
		}
	}
	return nil
}

// awaitMFSRoot waits until Kubo has stored the MFS root, which some commands leave to a timer. It
// flushes only the changed directories: a flush drops the cached entries that other commands are using.
func (o *openNode) awaitMFSRoot(ctx context.Context, call kuborpc.Call) error {
	for _, dir := range call.Args {
		if dir = path.Clean(dir); call.Name != "files/mkdir" {
			dir = path.Dir(dir)
		}
		if !path.IsAbs(dir) {
			continue // the mode of files/chmod
		}
		if _, err := mfs.Lookup(o.core.FilesRoot, dir); err != nil {
			continue // removed since, or reported by the command
		}
		if _, err := mfs.FlushPath(ctx, o.core.FilesRoot, dir); err != nil {
			return err
		}
	}
	return ctx.Err() // FlushPath does not report that its wait was cancelled
}

// maxUnsyncedOutput is how much output shares one sync: the CIDs of some hundred blocks.
const maxUnsyncedOutput = 32 << 10

// syncedResponse holds back a command's output until what it reports is on disk.
type syncedResponse struct {
	http.ResponseWriter
	sync   func() error
	status int
	held   bytes.Buffer
	begun  bool
	err    error // of a sync; nothing is sent after it
}

func (s *syncedResponse) WriteHeader(status int)      { s.status = status }
func (s *syncedResponse) Flush()                      {}
func (s *syncedResponse) Unwrap() http.ResponseWriter { return s.ResponseWriter }

func (s *syncedResponse) Write(data []byte) (int, error) {
	if s.held.Write(data); s.held.Len() >= maxUnsyncedOutput {
		s.release()
	}
	return len(data), s.err
}

func (s *syncedResponse) release() {
	defer s.held.Reset()
	if s.err == nil && s.status == http.StatusOK {
		s.err = s.sync()
	}
	if s.err != nil {
		return
	}
	if !s.begun {
		s.begun = true
		s.ResponseWriter.WriteHeader(s.status)
	}
	if s.held.Len() > 0 {
		_, _ = s.ResponseWriter.Write(s.held.Bytes()) // a client that disconnects ends the context
	}
}

// finish sends the rest of the output, or the error of the sync.
func (s *syncedResponse) finish() {
	const trailer = "X-Stream-Error"
	failure := s.Header().Get(trailer)
	s.Header().Del(trailer) // it must not be sent as a header
	if s.release(); s.err != nil {
		failCommand(s.ResponseWriter, s.begun, "sync to disk: "+s.err.Error())
	} else if failure != "" {
		s.Header().Set(trailer, failure)
	}
}
