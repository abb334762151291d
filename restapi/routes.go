package restapi

import (
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
)

// An operation is a line of the one table of routes: the router serves it, and
// docs/reference/rest.md and openapi.yaml are made from it.
type operation struct {
	route.Route
	serve handler
}

// handler answers a request, whose query has the parameters of its route.
type handler func(http.ResponseWriter, *http.Request, *query)

// plain serves a route that has no parameters.
func plain(h http.HandlerFunc) handler {
	return func(w http.ResponseWriter, r *http.Request, _ *query) { h(w, r) }
}

// How writes fail: those that any can, and those that place replicas.
var (
	writing = []api.Code{api.CodeConflict, api.CodeNoLeader, api.CodeUnknownOutcome}
	placing = also(writing, api.CodeNotEnoughPeers)
	naming  = also(writing, api.CodeNotFound)
	asking  = []api.Code{api.CodeNoLeader, api.CodeUnsupported}
)

func also(codes []api.Code, more ...api.Code) []api.Code { return slices.Concat(codes, more) }

func (s *server) operations() []operation {
	return slices.Concat(s.pinOperations(), s.listOperations(), s.peerOperations(), s.nodeOperations(), s.copies.operations(), s.healthOperations(), s.observed.operations())
}

func (s *server) healthOperations() []operation {
	out := []operation{
		{route.Route{Method: "GET", Path: "/health", Does: "Says that the process serves. It wants no credentials."}, plain(alive)},
		{route.Route{Method: "GET", Path: "/health/ready", Does: "Says whether the peer can take writes: 200, or 503 with the reasons. Without credentials it only names them.",
			Answers: []any{api.Readiness{}}, Fails: []api.Code{api.CodeUnavailable}}, plain(readiness(s.self))},
		{route.Route{Method: "GET", Path: "/health/alerts", Does: "Lists what an operator should look at now, newest first.",
			Params:  []route.Param{{Name: "history", Kind: route.Bool, Means: "also those that are over, with their end: the last thousand that the asked peer has seen"}},
			Answers: []any{[]api.Alert{}, []api.AlertRecord{}}}, s.peers.alerts},
	}
	out = append(out, operation{route.Route{Method: "POST", Path: "/token", Does: "Gives a bearer token for the user and password of the request. Every peer of the cluster with that user takes it, for a day.",
		Answers: []any{api.AccessToken{}}, Fails: []api.Code{api.CodeUnauthorized}}, plain(s.noToken)})
	if s.metrics != nil {
		out = append(out, operation{route.Route{Method: "GET", Path: "/metrics", Does: "Shows the peer's metrics for Prometheus.",
			Answers: []any{""}, Media: "text/plain"}, plain(s.metrics.ServeHTTP)})
	}
	return out
}

func (s *server) peerOperations() []operation {
	return []operation{
		s.read(operation{route.Route{Method: "GET", Path: "/id", Does: "Tells who the asked peer is.", Answers: []any{api.ID{}}}, plain(s.peers.id)}),
		{route.Route{Method: "GET", Path: "/version", Does: "Tells the version of the asked peer.", Answers: []any{api.Version{}}}, plain(s.peers.version)},
		{route.Route{Method: "GET", Path: "/capabilities", Does: "Lists the routes of the asked peer and the query parameters that each reads. A peer ignores other parameters, so check here before you rely on a new one.",
			Answers: []any{api.Capabilities{}}}, plain(s.capabilities)},
		s.read(operation{route.Route{Method: "GET", Path: "/peers", Does: "Tells who the peers are. One that does not answer has an `error`.",
			Answers: []any{api.ID{}}, Many: true}, plain(s.peers.peers)}),
		{route.Route{Method: "POST", Path: "/peers", Does: "Always fails, and says how peers join: with a token.",
			Fails: []api.Code{api.CodeUnsupported}}, plain(s.peers.addPeer)},
		{route.Route{Method: "DELETE", Path: "/peers/{peer}", Does: "Removes a peer from the cluster. Its pins are given to others.",
			Params: []route.Param{{Name: "force", Kind: route.Bool, Means: "also if pins are lost with it, or no majority of the voters is left"}}, Fails: naming}, s.peers.removePeer},
		{route.Route{Method: "POST", Path: "/peers/{peer}/promote", Does: "Wishes that a peer votes.", Fails: naming}, plain(s.peers.setRole(api.RoleVoter))},
		{route.Route{Method: "POST", Path: "/peers/{peer}/demote", Does: "Wishes that a peer never votes.", Fails: naming}, plain(s.peers.setRole(api.RoleLearner))},
		{route.Route{Method: "POST", Path: "/peers/{peer}/auto", Does: "Leaves it to the leader whether a peer votes.", Fails: naming}, plain(s.peers.setRole(api.RoleAuto))},
		{route.Route{Method: "POST", Path: "/peers/{peer}/lead", Does: "Makes a voter the leader.", Fails: naming}, plain(s.peers.transferLeadership)},
		{route.Route{Method: "GET", Path: "/peers/{peer}/drain", Does: "Tells how far the drain of a peer is: its pins go to others, so that it can be removed.",
			Answers: []any{api.Drain{}}, Fails: naming}, plain(s.peers.drain(api.DrainRequest{}))},
		{route.Route{Method: "POST", Path: "/peers/{peer}/drain", Does: "Begins to drain a peer, and answers how far that is.",
			Answers: []any{api.Drain{}}, Fails: also(naming, api.CodeUnsupported)}, plain(s.peers.drain(api.DrainRequest{Begin: true}))},
		{route.Route{Method: "DELETE", Path: "/peers/{peer}/drain", Does: "Ends the drain of a peer, which keeps what it still has.",
			Answers: []any{api.Drain{}}, Fails: also(naming, api.CodeUnsupported)}, plain(s.peers.drain(api.DrainRequest{Cancel: true}))},
	}
}

func (s *server) nodeOperations() []operation {
	return []operation{
		{route.Route{Method: "POST", Path: "/ipfs/gc", Does: "Collects garbage on the IPFS nodes, one after the other. When the client goes away the peer at work stops, and those after it do not begin.",
			Params:  []route.Param{localParam, {Name: "progress", Kind: route.Bool, Means: "answer with lines, as long as it takes: who waits, and each second how far the peer at work is"}},
			Answers: []any{api.GlobalRepoGC{}, api.RepoGCStep{}}}, s.peers.repoGC},
		{route.Route{Method: "GET", Path: "/ipfs/pins", Does: "Lists the pins of the asked peer's IPFS node that the cluster did not make, such as those of a repository that was taken over from Kubo.",
			Answers: []any{api.NodePin{}}, Many: true}, plain(s.nodePins.list)},
		{route.Route{Method: "DELETE", Path: "/ipfs/pins/{cid}", Does: "Removes such a pin from the asked peer's IPFS node. What the cluster keeps stays.",
			Fails: []api.Code{api.CodeNotFound}}, plain(s.nodePins.remove)},
		{route.Route{Method: "POST", Path: "/ipfs/pins/handover", Does: "Removes those of such pins that the cluster keeps: on the asked peer, or whole on as many others as must have them.",
			Answers: []any{api.Handover{}}, Fails: []api.Code{api.CodeNoLeader}}, plain(s.nodePins.handOver)},
	}
}

func (s *server) pinOperations() []operation {
	pin, path := "/pins/{cid}", "/pins/{space:ipfs|ipns|ipld}/{path:.+}"
	return []operation{
		// The most frequent ones come first: a request is compared with each in turn. What
		// matches several stands where it belongs.
		{route.Route{Method: "POST", Path: "/pins/recover", Does: "Makes the peers try all failed pins again now, and answers with these.",
			Params: []route.Param{localParam}, Answers: []any{api.GlobalPinInfo{}}, Many: true}, s.statuses.recoverAll},
		{route.Route{Method: "POST", Path: "/pins/sync", Does: "Does what `recover` does, under the name that it once had in IPFS Cluster.",
			Params: []route.Param{localParam}, Answers: []any{api.GlobalPinInfo{}}, Many: true}, s.statuses.recoverAll},
		{route.Route{Method: "POST", Path: pin, Does: "Pins a CID, or changes its pin. The answer means that a majority of the voters has it on disk; blocks are fetched afterwards.",
			Params: []route.Param{forcePinParam}, Sets: []route.Set{pinParams}, Answers: []any{api.Pin{}}, Fails: also(placing, api.CodeProtected), Example: "name=docs&replication-min=2&meta-project=a"}, s.pins.pin},
		{route.Route{Method: "POST", Path: "/pins", Does: "Pins and unpins what the lines of the body say, and answers each in its place with its pin or error. See [bulk writes](bulk.md).",
			Params:  []route.Param{{Name: "line", Kind: route.Count, Means: "number of the first line, for an input that is sent in parts; default: 1"}, dryRunParam},
			Body:    &route.Body{Media: mediaNDJSON, Means: "a pin or an unpin in each line", Shape: api.BulkLine{}, Example: bulkExample},
			Answers: []any{api.Pin{}, api.UnpinPreview{}, bulkError{}}, Many: true, Media: mediaNDJSON}, s.pins.bulk},
		{route.Route{Method: "POST", Path: "/add", Does: "Adds files and pins them. Each file and folder is answered when it is done, the root last.",
			Params: addParams, Sets: []route.Set{pinParams}, Body: &route.Body{Media: "multipart/form-data", Means: "a part for each file and folder, with its path as the file name", Example: "-F file=@hello.txt"},
			Answers: []any{api.AddedOutput{}, []api.AddedOutput{}}, Many: true,
			Fails: also(placing, api.CodeNoSpace, api.CodeTooLarge, api.CodeUnsupported)}, s.uploads.add},
		// Behind a namespace all is a path.
		{route.Route{Method: "POST", Path: path, Does: "Pins what a path leads to now.",
			Params: []route.Param{forcePinParam}, Sets: []route.Set{pinParams}, Answers: []any{api.Pin{}}, Fails: also(placing, api.CodeNotFound, api.CodeProtected)}, s.pins.pin},
		{route.Route{Method: "POST", Path: "/pins/{cid}/recover", Does: "Makes the peers try a pin again now.",
			Params: []route.Param{localParam}, Answers: []any{api.GlobalPinInfo{}}}, s.statuses.recover},
		{route.Route{Method: "POST", Path: "/pins/{cid}/sync", Does: "Likewise, for one pin.",
			Params: []route.Param{localParam}, Answers: []any{api.GlobalPinInfo{}}}, s.statuses.recover},
		{route.Route{Method: "DELETE", Path: pin, Does: "Unpins a CID, and answers with the pin as it was.", Params: []route.Param{forceParam, confirmParam, dryRunParam}, Answers: []any{api.Pin{}, api.UnpinPreview{}}, Fails: also(naming, api.CodeProtected, api.CodeUnconfirmed)}, s.pins.unpin},
		{route.Route{Method: "DELETE", Path: path, Does: "Unpins what a path leads to now.", Params: []route.Param{forceParam, confirmParam, dryRunParam}, Answers: []any{api.Pin{}, api.UnpinPreview{}}, Fails: also(naming, api.CodeProtected, api.CodeUnconfirmed)}, s.pins.unpin},
		{route.Route{Method: "POST", Path: "/unpins/{token}", Does: "Says that unpins are meant which were refused with a token. All of that user's then go on for a while, also those of clients that cannot repeat them with it.",
			Answers: []any{api.UnpinsConfirmed{}}, Fails: naming}, plain(s.pins.confirmUnpins)},
	}
}

const bulkExample = `{"cid":"bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy","name":"docs"}`

func (s *server) listOperations() []operation {
	pinset := func(path, does string) operation {
		return s.read(operation{route.Route{Method: "GET", Path: path, Does: does,
			Params: []route.Param{{Name: "filter", Kind: route.Names, Means: "the same as `type`"}, sizeParam}, Sets: []route.Set{filterParams, pageParams},
			Answers: []any{api.Pin{}, api.SizedPin{}, counted{}}, Many: true, Example: "limit=100"}, s.pins.allocations})
	}
	return []operation{
		pinset("/allocations", "Lists the pinset, in the order of the CIDs' bytes."),
		pinset("/pinlist", "Does what `/allocations` does, under the name that it once had in IPFS Cluster."),
		s.read(operation{route.Route{Method: "GET", Path: "/allocations/{cid}", Does: "Shows a pin as it stands in the pinset.",
			Answers: []any{api.Pin{}}, Fails: []api.Code{api.CodeNotFound}}, plain(s.pins.allocation)}),
		s.read(operation{route.Route{Method: "GET", Path: "/pins", Does: "Lists how far the peers got with the pins, in the order of the CIDs' bytes.",
			Params: []route.Param{{Name: "filter", Kind: route.Names, Means: "statuses that a peer of it has: " + api.StatusNames()},
				{Name: "cids", Kind: route.Cids, Means: "these alone"}, localParam}, Sets: []route.Set{filterParams, pageParams},
			Answers: []any{api.GlobalPinInfo{}, counted{}}, Many: true, Example: "filter=error"}, s.statuses.statusAll}),
		s.read(operation{route.Route{Method: "GET", Path: "/pins/{cid}", Does: "Tells how far the peers got with a pin. A CID that is not pinned is `unpinned`.",
			Params: []route.Param{localParam}, Answers: []any{api.GlobalPinInfo{}}}, s.statuses.status}),
		s.read(operation{route.Route{Method: "GET", Path: "/pins/{cid}/explain", Does: "Says where a pin should be and why, what each peer does about it, what went wrong last, and when it is tried again.",
			Answers: []any{api.Explanation{}}}, s.statuses.explain}),
		s.read(operation{route.Route{Method: "GET", Path: "/changes", Does: "Tells which pins changed after a log index, as they are now. See [following the pinset](bulk.md).",
			Params: []route.Param{{Name: "since", Kind: route.Count, Means: "the log index; 0: all pins. It is required"},
				{Name: "follow", Kind: route.Bool, Means: "go on with what changes from now on"}},
			Answers: []any{api.PinChange{}}, Many: true, Fails: []api.Code{api.CodeGone}, Example: "since=0"}, s.pins.changes}),
	}
}

// noToken answers who asks for a token and has shown no password: those that have are
// answered before, where passwords are known.
func (s *server) noToken(w http.ResponseWriter, r *http.Request) {
	s.pins.fail(w, r, api.ErrWantsPassword)
}
