package restapi

import (
	"cmp"
	"context"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func (s *server) listAllocations(w http.ResponseWriter, r *http.Request, req ops.AllocationsRequest) {
	filter := req.Filter
	filter.Types, filter.After, filter.Limit = append(filter.Types, req.Types...), req.Page.After, req.Page.Limit
	if count := req.Page.Count; count || r.Method == http.MethodHead {
		n, err := s.service.Count(r.Context(), filter)
		s.respondCount(w, r, count, n, err)
		return
	}
	if req.Sizes {
		stream(s.responder, w, r, s.service.Sizes(r.Context(), filter), (*encoder).sizedPin)
		return
	}
	stream(s.responder, w, r, s.service.Allocations(r.Context(), filter), (*encoder).pin)
}

// changes streams the pinset changes after a log index.
func (s *server) changes(w http.ResponseWriter, r *http.Request, req ops.ChangesRequest) {
	since := *req.Since
	if !req.Follow || r.Method == http.MethodHead {
		stream(s.responder, w, r, s.service.Changes(r.Context(), since, false), (*encoder).change)
		return
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	ended := make(chan struct{})
	defer close(ended)
	go func() {
		select {
		case <-s.config.Stopping:
			cancel(errStopping)
		case <-ended:
		}
	}()
	s.followChanges(ctx, w, r, since)
}

var errStopping = api.Errorf(api.CodeUnavailable, "this peer is shutting down; continue on another peer")

// followChanges streams the past pinset changes and then new ones. It sends the header as soon as
// the past ones are known to be available, so that the client sees that it is connected.
func (s *server) followChanges(ctx context.Context, w http.ResponseWriter, r *http.Request, since uint64) {
	out := s.newStreamWriter(w, r)
	out.hold = false                          // the stream never ends
	w.Header().Set("X-Accel-Buffering", "no") // nginx would otherwise hold back changes
	defer out.close()
	begin := func() {
		if out.lines == nil {
			out.setHeaders()
			w.WriteHeader(http.StatusOK)
			// Ignore the error: writing the first line detects a disconnect.
			_ = http.NewResponseController(w).Flush()
			out.lines = newLineSender(w, nil)
		}
	}
	var failed error
	for _, follow := range []bool{false, true} {
		if follow {
			begin()
		}
		for item, err := range s.service.Changes(ctx, since, follow) {
			if err == nil {
				begin()
				since = item.Index
				err = writeItem(out, item, (*encoder).change)
			}
			if err != nil {
				failed = cmp.Or(context.Cause(ctx), err)
				break
			}
		}
		if failed != nil {
			break
		}
	}
	out.end(failed)
}
