package ops

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// Name returns the IPNS name of a key.
var Name = operation.Op[string, api.Name]{
	Method: "GET", Path: "/names/{key}", Scope: api.ScopeNode,
	Summary: "Returns the IPNS name of a key of this peer's IPFS node, and what the name points to. " +
		"If the node lacks the key, an owned name with that label is used, which also needs the scope `name`.",
	Errors: []api.Code{api.CodeNotFound},
	Params: param.List[string]{param.Path("key", param.Text, param.Whole)},
}

// NameRequest is the request of PublishName.
type NameRequest struct {
	Key    string
	Update api.NameUpdate
}

// PublishName updates an IPNS name.
var PublishName = operation.Op[NameRequest, api.Name]{
	Method: "POST", Path: "/names/{key}", Scope: api.ScopeNode,
	Summary: "Points the IPNS name of a key of this peer's IPFS node to a CID, and does not pin the content. " +
		"An owned name is used as by `GET`. If there is no key, it creates an owned name, or, for a token without the scope `name`, " +
		"a key that only this peer has.",
	Errors: []api.Code{api.CodeNotFound, api.CodeConflict},
	Strict: true,
	Params: param.List[NameRequest]{
		param.Path("key", param.Text, func(r *NameRequest) *string { return &r.Key }),
		param.Query("cid", param.Cid, func(r *NameRequest) *api.Cid { return &r.Update.Cid },
			"the new target; omit it to only create the key"),
		param.Query("previous", param.String[api.Path](), func(r *NameRequest) *api.Path { return &r.Update.Previous },
			"the path that the name points to now; omit it if there is none"),
		param.Query("name", param.String[api.Path](), func(r *NameRequest) *api.Path { return &r.Update.Name },
			"the `/ipns/` name that the key must have; a peer without that key changes nothing"),
	},
}
