package ipfsproxy

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// mfsMiddleware wraps the node's RPC handler so that the cluster pins the MFS tree after 'files
// cp', and to enforce timeouts on MFS reads. It expects requests normalized by kuborpc.
type mfsMiddleware struct {
	node     http.Handler
	register func(context.Context) error // pins the current MFS tree in the cluster; nil if MFS is not pinned
}

// ServeHTTP implements http.Handler.
func (m mfsMiddleware) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	command := strings.TrimPrefix(r.URL.Path, kuborpc.Root+"/")
	switch {
	case r.Method != http.MethodPost:
	case command == "files/cp" && m.register != nil && !isMFSPath(r.URL.Query().Get("arg")):
		m.copy(w, r)
		return
	case command == "files/read" || command == "files/ls" || command == "files/stat":
		if timeout, err := time.ParseDuration(r.URL.Query().Get("timeout")); err == nil {
			m.read(w, r, timeout)
			return
		}
	}
	m.node.ServeHTTP(w, r)
}

// isMFSPath reports whether Kubo is certain to resolve the source of a copy in MFS.
func isMFSPath(source string) bool {
	namespace, _, _ := strings.Cut(strings.TrimPrefix(path.Clean(source), "/"), "/")
	return strings.HasPrefix(source, "/") && namespace != "ipfs" && namespace != "ipns" && namespace != "ipld"
}

// copy responds to 'files cp' only after the cluster has accepted a pin of the new tree
// (INV-LINKED). Kubo fetches only the source's root block, so only that pin protects the other
// blocks on their holders. No other command links content into MFS that is neither on this node nor
// in an earlier tree.
func (m mfsMiddleware) copy(w http.ResponseWriter, r *http.Request) {
	rec := record(m.node, r, maxNodeResponse)
	if rec.err() == nil {
		// MFS belongs to the peer, whatever namespace the caller acts in.
		if err := m.register(caller.Self(r.Context())); err != nil {
			maps.Copy(w.Header(), rec.header) // for CORS
			w.Header().Del("Content-Length")
			writeError(w, http.StatusInternalServerError, fmt.Sprintf("cp: the copy is in MFS, but the cluster has not pinned it yet: %v. "+
				"The peer keeps trying; do not unpin the source before 'cluster-ctl pin ls' shows the new tree", err))
			return
		}
	}
	rec.relay(w)
}

// read enforces the timeout of a command that only reads. Kubo ignores it while it resolves an MFS
// path, and waits minutes for a missing block; such a call is left to finish in the background.
func (m mfsMiddleware) read(w http.ResponseWriter, r *http.Request, timeout time.Duration) {
	r = r.Clone(r.Context())
	r.Body, r.ContentLength = http.NoBody, 0 // the node may outlive this handler, and must not read the body after it returns
	r.Header.Del("Content-Type")
	out := &detachableWriter{to: w, header: w.Header().Clone()}
	done := make(chan any, 1)
	go func() {
		defer func() { done <- recover() }()
		m.node.ServeHTTP(out, r)
	}()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	var panicked any
	select {
	case panicked = <-done:
	case <-timer.C:
		if out.detach() {
			writeError(w, http.StatusInternalServerError, context.DeadlineExceeded.Error())
			return
		}
		panicked = <-done // the response has begun, and from then on Kubo enforces the timeout itself
	}
	if panicked != nil {
		panic(panicked) // net/http handles it, as if the node had run in this goroutine
	}
	maps.Copy(w.Header(), out.header) // copy the trailers that the node set
}

// detachableWriter is a ResponseWriter that can be detached from its client until the response begins.
type detachableWriter struct {
	to     http.ResponseWriter
	header http.Header

	decide   sync.Once
	detached bool
}

// detach discards the response if it has not begun, and reports whether it did.
func (d *detachableWriter) detach() bool {
	d.decide.Do(func() { d.detached = true })
	return d.detached
}

// begin commits to sending the response unless it was detached, and reports whether it is sent.
func (d *detachableWriter) begin() bool {
	d.decide.Do(func() { maps.Copy(d.to.Header(), d.header) })
	return !d.detached
}

// Header implements http.ResponseWriter.
func (d *detachableWriter) Header() http.Header { return d.header }

// WriteHeader implements http.ResponseWriter.
func (d *detachableWriter) WriteHeader(status int) {
	if d.begin() {
		d.to.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter.
func (d *detachableWriter) Write(p []byte) (int, error) {
	if !d.begin() {
		return 0, http.ErrHandlerTimeout
	}
	return d.to.Write(p)
}
