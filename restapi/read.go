package restapi

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
)

// read makes what an operation answers show what the request asks for with
// consistent=true and wait-index=N, and tells the index that it shows.
func (s *server) read(o operation) operation {
	o.Sets = slices.Concat(o.Sets, []route.Set{readParams})
	o.Fails = also(o.Fails, api.CodeNoLeader)
	handle := o.serve
	o.serve = func(w http.ResponseWriter, r *http.Request, q *query) {
		var at api.ReadPoint
		if r.URL.RawQuery != "" {
			at.Consistent, at.Index = q.boolean("consistent", false), q.index("wait-index")
			if q.err != nil {
				s.fail(w, r, q.err)
				return
			}
		}
		index, err := s.self.ReadAt(r.Context(), at)
		if err != nil {
			s.fail(w, r, err)
			return
		}
		w.Header().Set(headerIndex, strconv.FormatUint(index, 10))
		handle(w, r, q)
	}
	return o
}
