package restapi

import (
	"cmp"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// pinParams are the pin options, shared by all routes that create a pin.
var pinParams = route.Set{Name: "pin options", Params: optionParams()}

func optionParams() []route.Param {
	var out []route.Param
	renamed := map[api.Kind]route.Kind{api.Number: route.Integer, api.Count: route.Count}
	for _, option := range api.Options {
		for _, p := range option.Params {
			out = append(out, route.Param{Name: p.Name, Kind: cmp.Or(renamed[p.Kind], route.Kind(p.Kind)), Description: p.Means})
		}
	}
	return out
}

// filterParams select pins by their pinset entry.
var filterParams = route.Set{Name: "filter parameters", Params: []route.Param{
	{Name: "name", Kind: route.Text, Description: "exact name"},
	{Name: "name-prefix", Kind: route.Text, Description: "name prefix"},
	{Name: "meta-KEY", Kind: route.Text, Description: "value of the metadata entry KEY"},
	{Name: "peer", Kind: route.Peer, Description: "only pins allocated to this peer"},
	{Name: "type", Kind: route.Names, Description: "`pin`, or another IPFS Cluster pin type"},
	{Name: "created-after", Kind: route.Time, Description: "only pins last requested after this time; Unix seconds are also accepted"},
	{Name: "created-before", Kind: route.Time, Description: "only pins last requested before this time; Unix seconds are also accepted"},
}}

// pageParams paginate or count a listing.
var pageParams = route.Set{Name: "pagination parameters", Params: []route.Param{
	{Name: "after", Kind: route.Cid, Description: "start after this CID, the last one of the previous page"},
	{Name: "limit", Kind: route.Count, Description: "maximum number of results; default: no limit"},
	{Name: "count", Kind: route.Bool, Description: "return only the number of results"},
}}

var sizeParam = route.Param{Name: "size", Kind: route.Bool,
	Description: "add each pin's size as `blocks` and `bytes`; slower, because the holders are queried"}

// readParams are accepted by every route that reads the pinset.
var readParams = route.Set{Name: "consistency parameters", Params: []route.Param{
	{Name: "consistent", Kind: route.Bool, Description: "include every write that was acknowledged before this request, or fail; by default a peer without a leader answers from its own pinset"},
	{Name: "wait-index", Kind: route.Count, Description: "wait until this log index, the `X-Cluster-Index` of a write, is applied, instead of asking the leader"},
}}

var forcePinParam = route.Param{Name: "force", Kind: route.Bool,
	Description: "remove protection (unless `protect` is set) and allow an earlier expiry or a smaller depth; needs the `unpin` scope too"}

var forceParam = route.Param{Name: "force", Kind: route.Bool, Description: "unpin even if the pin is protected"}

var confirmParam = route.Param{Name: "confirm", Kind: route.Text,
	Description: "the token from a 428 response of the unpin guard, to confirm this unpin"}

var dryRunParam = route.Param{Name: "dry-run", Kind: route.Bool,
	Description: "change nothing; report whether the pin is protected and whether another pin covers its content"}

var localParam = route.Param{Name: "local", Kind: route.Bool, Description: "only this peer"}

// addParams control how files are turned into a DAG.
var addParams = []route.Param{
	{Name: "format", Kind: route.Text, Description: "`unixfs` for files, `car` for a CAR with one root, or in `POST /add` also one part of a split CAR; default: `unixfs`"},
	{Name: "layout", Kind: route.Text, Description: "`balanced` or `trickle`; default: `balanced`"},
	{Name: "chunker", Kind: route.Text, Description: "`size-N`, `rabin-MIN-AVG-MAX` or `buzhash`; default: `size-262144`"},
	{Name: "raw-leaves", Kind: route.Bool, Description: "store leaves as raw blocks; default: true with CID version 1"},
	{Name: "cid-version", Kind: route.Integer, Description: "`0` or `1`; default: 0, or 1 if the hash is not `sha2-256`"},
	{Name: "hash", Kind: route.Text, Description: "name of the hash function; default: `sha2-256`"},
	{Name: "wrap-with-directory", Kind: route.Bool, Description: "wrap the files in a directory"},
	{Name: "local", Kind: route.Bool, Description: "write to one holder only, preferably this peer; the other holders fetch from it"},
	{Name: "progress", Kind: route.Bool, Description: "also stream the number of bytes read"},
	{Name: "stream-channels", Kind: route.Bool, Description: "if false, return one JSON array at the end; default: true"},
	{Name: "no-pin", Kind: route.Bool, Description: "write the blocks without pinning them"},
	{Name: "only-hash", Kind: route.Bool, Description: "compute the CIDs without writing anything"},
	{Name: "recursive", Kind: route.Bool, Description: "accepted for compatibility with IPFS Cluster; has no effect"},
	{Name: "hidden", Kind: route.Bool, Description: "accepted for compatibility with IPFS Cluster; has no effect"},
	{Name: "shard", Kind: route.Bool, Description: "not supported; must be false"},
	{Name: "nocopy", Kind: route.Bool, Description: "not supported; must be false"},
}

var partialParam = route.Param{Name: "partial", Kind: route.Bool,
	Description: "accept a CAR that lacks blocks or a root, as one part of a split CAR; default: true, unless the request has the header `X-Stream-End`"}

var omitRemoteParam = route.Param{Name: "omit-remote", Kind: route.Bool,
	Description: "leave the peers with status `remote` out of `peer_map`, which may then be empty; in a listing, `filter` takes precedence"}
