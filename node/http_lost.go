package node

import (
	"context"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
)

// lostShardsResponse restores the cause of a read that has failed for lost shards, which boxo replaces.
type lostShardsResponse struct {
	http.ResponseWriter
	lost     func() error
	replaced bool // Kubo's error is discarded
}

func newLostShardsResponse(ctx context.Context, w http.ResponseWriter) *lostShardsResponse {
	return &lostShardsResponse{ResponseWriter: w, lost: func() error { return peerread.Lost(ctx) }}
}

func (l *lostShardsResponse) WriteHeader(status int) {
	if err := l.lost(); err != nil && status == http.StatusInternalServerError {
		l.replaced = true
		failCommand(l.ResponseWriter, false, err.Error())
		return
	}
	l.ResponseWriter.WriteHeader(status)
}

func (l *lostShardsResponse) Write(p []byte) (int, error) {
	if l.replaced {
		return len(p), nil
	}
	return l.ResponseWriter.Write(p)
}

// Flush implements http.Flusher, which Kubo requires.
func (l *lostShardsResponse) Flush() {
	_ = http.NewResponseController(l.ResponseWriter).Flush() // the next write reports a failure
}

func (l *lostShardsResponse) Unwrap() http.ResponseWriter { return l.ResponseWriter }

// nameLostShards does the same for a command that has failed after its response began.
func nameLostShards(ctx context.Context, w http.ResponseWriter) {
	if err := peerread.Lost(ctx); err != nil && w.Header().Get("X-Stream-Error") != "" {
		failCommand(w, true, err.Error())
	}
}
