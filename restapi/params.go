package restapi

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
)

// pinParams are the options of a pin, for every route that makes one.
var pinParams = route.Set{Name: "options of a pin", Params: optionParams()}

func optionParams() []route.Param {
	var out []route.Param
	for _, option := range api.Options {
		for _, p := range option.Params {
			out = append(out, route.Param{Name: p.Name, Kind: route.Kind(p.Kind), Means: p.Means})
		}
	}
	return out
}

// filterParams select pins by what stands in the pinset.
var filterParams = route.Set{Name: "selection of pins", Params: []route.Param{
	{Name: "name", Kind: route.Text, Means: "the whole name"},
	{Name: "name-prefix", Kind: route.Text, Means: "how the name begins"},
	{Name: "meta-KEY", Kind: route.Text, Means: "metadata: the value of KEY"},
	{Name: "peer", Kind: route.Peer, Means: "a peer that holds it"},
	{Name: "type", Kind: route.Names, Means: "`pin`, or another type of IPFS Cluster's"},
	{Name: "created-after", Kind: route.Time, Means: "asked for after that time, also in Unix seconds"},
	{Name: "created-before", Kind: route.Time, Means: "asked for before it"},
}}

// pageParams cut a list into pages, or count it.
var pageParams = route.Set{Name: "pages of a list", Params: []route.Param{
	{Name: "after", Kind: route.Cid, Means: "the last CID of the page before"},
	{Name: "limit", Kind: route.Count, Means: "the most to answer with; default: all"},
	{Name: "count", Kind: route.Bool, Means: "answer only with how many there are"},
}}

var sizeParam = route.Param{Name: "size", Kind: route.Bool, Means: "tell of each pin how much it is, as `blocks` and `bytes`: its holders are asked, which takes longer"}

// readParams go with every route that reads the pinset.
var readParams = route.Set{Name: "point of a read", Params: []route.Param{
	{Name: "consistent", Kind: route.Bool, Means: "show every write that was answered before"},
	{Name: "wait-index", Kind: route.Count, Means: "show everything up to this log index, the `X-Cluster-Index` of a write"},
}}

var forcePinParam = route.Param{Name: "force", Kind: route.Bool, Means: "take the protection off a pin that has one, unless `protect` is there, too, and let it end earlier or keep less"}

var forceParam = route.Param{Name: "force", Kind: route.Bool, Means: "also if the pin is protected"}

var confirmParam = route.Param{Name: "confirm", Kind: route.Text, Means: "the token of a 428: so many pins went that further unpins are refused, and this one is meant"}

var dryRunParam = route.Param{Name: "dry-run", Kind: route.Bool, Means: "change nothing, and answer with what would go: whether it is protected, and whether no other pin keeps its content"}

var localParam = route.Param{Name: "local", Kind: route.Bool, Means: "of the asked peer alone"}

// addParams say how files become a DAG.
var addParams = []route.Param{
	{Name: "format", Kind: route.Text, Means: "`unixfs` for files, `car` for a CAR with one root; default: `unixfs`"},
	{Name: "layout", Kind: route.Text, Means: "`balanced` or `trickle`; default: `balanced`"},
	{Name: "chunker", Kind: route.Text, Means: "`size-N`, `rabin-MIN-AVG-MAX` or `buzhash`; default: `size-262144`"},
	{Name: "raw-leaves", Kind: route.Bool, Means: "default: true with CID version 1"},
	{Name: "cid-version", Kind: route.Integer, Means: "`0` or `1`; default: 0, with another hash than the default 1"},
	{Name: "hash", Kind: route.Text, Means: "name of the hash function; default: `sha2-256`"},
	{Name: "wrap-with-directory", Kind: route.Bool, Means: "put a folder around all"},
	{Name: "local", Kind: route.Bool, Means: "write to one holder alone, the asked peer if it can be one; the others fetch"},
	{Name: "progress", Kind: route.Bool, Means: "tell of bytes as they are read"},
	{Name: "stream-channels", Kind: route.Bool, Means: "false: answer with one array at the end"},
	{Name: "no-pin", Kind: route.Bool, Means: "write the blocks and pin nothing"},
	{Name: "only-hash", Kind: route.Bool, Means: "tell the CIDs and write nothing"},
	{Name: "recursive", Kind: route.Bool, Means: "kept for clients of IPFS Cluster, without effect"},
	{Name: "hidden", Kind: route.Bool, Means: "likewise"},
	{Name: "shard", Kind: route.Bool, Means: "refused when true"},
	{Name: "nocopy", Kind: route.Bool, Means: "refused when true"},
}
