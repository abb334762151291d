package restapi

import (
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/uploadform"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

func (s *server) add(w http.ResponseWriter, r *http.Request, q *query) {
	params := q.addParams(s.now())
	// Clients of IPFS Cluster send the parts of a split CAR unannounced. Ours, which ask for an end mark,
	// take success to mean that the content is complete.
	params.Partial = read(q, ops.AddPartial, r.Header.Get(headerEnd) == "" && !params.InShards()) && params.Format == "car"
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	id, err := requestID(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	params.RequestID = id
	if params.Wrap && params.ExpectedSize == 0 && r.ContentLength >= api.MinShardSize { // without Wrap, it may have several roots
		params.ExpectedSize = uint64(r.ContentLength)
	}
	uploadform.Watch(r, "multipart/mixed").CheckFields = ignored.Stored // MultipartReader accepts that type too
	body, err := r.MultipartReader()
	if err != nil {
		s.fail(w, r, api.Errorf(api.CodeInvalid, "the body must be multipart/form-data with one part per file: %w", err))
		return
	}
	w.Header().Set("Connection", "close") // as IPFS Cluster does
	out := s.newStreamWriter(w, r)
	defer out.close()
	switch {
	case !params.StreamChannels:
		out.hold, out.array = true, true
	case !params.Progress || forwarded.Likely(r):
		// No client is watching progress, so buffer the response. A failure then gets its own HTTP status,
		// and clients and proxies that read only after sending work too.
		out.hold, out.duplex = true, out.mark && r.ProtoAtLeast(1, 1) && !forwarded.Likely(r)
	}
	out.spill = true
	out.header = func(h http.Header) {
		h.Set("X-Chunked-Output", "1")
		h.Set("Cache-Control", "no-cache")
	}
	out.end(s.adder.Add(r.Context(), body, params, func(item api.AddedOutput) error {
		if item.Missing != nil && !params.Partial { // only with no-pin
			return api.Errorf(api.CodeInvalid, "%s, with partial=true or 'cluster-ctl add --partial'", item.Warning)
		}
		return writeItem(out, item, func(e *encoder, item api.AddedOutput) { e.value(item) })
	}))
}

// addParams parses the parameters of POST /add, including the pin options.
func (q *query) addParams(now time.Time) api.AddParams {
	p := api.NewAddParams()
	if q.err == nil {
		q.err = ops.AddParams.Read(&p, param.Source{Query: q.values, Now: now})
	}
	return p
}
