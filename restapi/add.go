package restapi

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
)

func (s *server) add(w http.ResponseWriter, r *http.Request, q *query) {
	params := q.addParams(s.now())
	// Clients of IPFS Cluster send the parts of a split CAR unannounced. Ours, which ask for an end mark,
	// take success to mean that the content is complete.
	params.Partial = q.boolean("partial", r.Header.Get(headerEnd) == "") && params.Format == "car"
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
		out.hold = true
	}
	out.spill = true
	out.header = func(h http.Header) {
		h.Set("X-Chunked-Output", "1")
		h.Set("Cache-Control", "no-cache")
	}
	out.end(s.adder.Add(r.Context(), body, params, func(item api.AddedOutput) error {
		if item.Missing != nil && !params.Partial { // only with no-pin
			return api.Errorf(api.CodeInvalid, "%s, with partial=true", item.Warning)
		}
		return writeItem(out, item, func(e *encoder, item api.AddedOutput) { e.value(item) })
	}))
}

// addParams parses the parameters of POST /add, including the pin options.
func (q *query) addParams(now time.Time) api.AddParams {
	p := api.NewAddParams()
	p.PinOptions = q.pinOptions(now)
	if in := q.duration("expire-in"); q.text("expire-at") == "" {
		p.ExpireIn = in
	}
	p.Format = q.oneOf("format", p.Format, "unixfs", "car")
	p.Layout = q.oneOf("layout", "balanced", "balanced", "trickle")
	p.Chunker = cmp.Or(q.text("chunker"), p.Chunker)
	p.HashFun = cmp.Or(q.text("hash"), p.HashFun)
	// As in 'ipfs add', other hashes imply CID version 1, and version 1 implies raw leaves.
	version := 0
	if p.HashFun != "sha2-256" {
		version = 1
	}
	p.CidVersion = q.integer("cid-version", version)
	if p.CidVersion != 0 && p.CidVersion != 1 {
		q.reject("cid-version", "0 or 1")
	}
	p.RawLeaves = q.boolean("raw-leaves", p.CidVersion > 0)
	p.Wrap = q.boolean("wrap-with-directory", false)
	p.Local = q.boolean("local", false)
	p.Progress = q.boolean("progress", false)
	p.StreamChannels = q.boolean("stream-channels", true)
	p.NoPin = q.boolean("no-pin", false)
	p.OnlyHash = q.boolean("only-hash", false)
	q.boolean("recursive", false) // only validated: recursive and hidden are options of the client
	q.boolean("hidden", false)
	q.checkAdd(p)
	return p
}

// checkAdd rejects unsupported and conflicting parameters.
func (q *query) checkAdd(p api.AddParams) {
	var err *api.Error
	switch {
	case q.boolean("shard", false):
		err = api.Errorf(api.CodeUnsupported, "parameter shard: sharded adds are not supported; omit it")
	case q.boolean("nocopy", false):
		err = api.Errorf(api.CodeUnsupported, "parameter nocopy: not supported, blocks are always copied into the cluster; omit it")
	case p.Format == "car" && p.Wrap:
		err = api.Errorf(api.CodeInvalid, "parameter wrap-with-directory cannot be used with format=car, which has its own root")
	case p.PinUpdate.Defined():
		err = api.Errorf(api.CodeInvalid, "parameter pin-update cannot be used with an add; use it to pin the added CID afterwards")
	case p.CidVersion == 0 && p.HashFun != "sha2-256":
		err = api.Errorf(api.CodeInvalid, "parameter hash invalid: cid-version 0 supports only sha2-256; use cid-version=1")
	}
	if q.err == nil && err != nil {
		q.err = err
	}
}

func (q *query) oneOf(name, unset string, values ...string) string {
	text := q.text(name)
	if text == "" {
		return unset
	}
	if slices.Contains(values, text) {
		return text
	}
	q.reject(name, strings.Join(values, " or "))
	return unset
}
