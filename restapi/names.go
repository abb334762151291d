package restapi

import (
	"context"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// Names publishes IPNS names with the keys of the peer's IPFS node.
type Names interface {
	Name(ctx context.Context, key string) (api.Name, error)
	PublishName(ctx context.Context, key string, update api.NameUpdate) (api.Name, error)
}

func (s *server) nameOperations() []operation {
	if s.config.Names == nil {
		return nil
	}
	return []operation{
		op("GET", "/names/{key}", noParams(s.getName), route.Route{
			Scope:     api.ScopeNode,
			Summary:   "Returns the IPNS name of a key of this peer's IPFS node, and what the name points to.",
			Responses: []any{api.Name{}}, Errors: []api.Code{api.CodeNotFound}}),
		op("POST", "/names/{key}", s.publishName, route.Route{
			Scope: api.ScopeNode,
			Summary: "Points the IPNS name of a key of this peer's IPFS node to a CID, and creates the key if there is none. " +
				"The peer renews the record. The key is not copied to other peers, and the content is not pinned.",
			Params: []route.Param{
				{Name: "cid", Kind: route.Cid, Description: "the new target; omit it to only create the key"},
				{Name: "previous", Kind: route.Text, Description: "the path that the name points to now; omit it if there is none"},
				{Name: "name", Kind: route.Text, Description: "the `/ipns/` name that the key must have; a peer without that key changes nothing"},
			},
			Responses: []any{api.Name{}}, Errors: []api.Code{api.CodeNotFound, api.CodeConflict}}),
	}
}

func (s *server) getName(w http.ResponseWriter, r *http.Request) {
	name, err := s.config.Names.Name(r.Context(), pathVar(r, "key"))
	s.respond(w, r, name, err)
}

func (s *server) publishName(w http.ResponseWriter, r *http.Request, q *query) {
	update := api.NameUpdate{Cid: q.cid("cid"), Previous: api.Path(q.text("previous")), Name: api.Path(q.text("name"))}
	if q.rejectUnread(r); q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	name, err := s.config.Names.PublishName(r.Context(), pathVar(r, "key"), update)
	s.respond(w, r, name, err)
}
