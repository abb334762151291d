package restapi

import (
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
)

// copies tells how copies move between peers, how much they are and whether they are
// whole.
type copies struct {
	*answers
	service Copies
	reports chan struct{} // has room for the proofs that are made or sent at a time
}

const (
	reportsAtOnce = 4 // each takes some 30 MB until its client has read it
	reportWait    = 10 * time.Second
)

func newCopies(a *answers, service Copies) copies {
	return copies{a, service, make(chan struct{}, reportsAtOnce)}
}

var restedParam = route.Param{Name: "peer", Kind: route.Peer, Means: "of this peer; default: of all"}

var fromParams = []route.Param{
	{Name: "from-min", Kind: route.Integer, Means: "with `from-max`: pins with just these replication factors follow, too, whoever chose them; default: those alone of which nobody did"},
	{Name: "from-max", Kind: route.Integer, Means: "see `from-min`"},
}

func (c copies) operations() []operation {
	const held = "New pins are made all the same; and while it is of all peers, so are copies that pins need to have their minimum."
	return []operation{
		{route.Route{Method: "GET", Path: "/repair", Does: "Tells what the leader does to have each pin on as many peers as it should be, and on the right ones: what waits, what was moved, how fast, and what holds it up.",
			Answers: []any{api.Repair{}}, Fails: asking}, plain(c.repair)},
		{route.Route{Method: "GET", Path: "/maintenance", Does: "Lists the maintenance that there is, and what ended by itself within the last day.",
			Answers: []any{[]api.Maintenance{}}, Fails: asking}, c.maintain(api.MaintenanceRequest{})},
		{route.Route{Method: "POST", Path: "/maintenance", Does: "Begins a maintenance, or gives it another end: nothing is moved away from a peer, or from any, until then. " + held,
			Params:  []route.Param{restedParam, {Name: "for", Kind: route.Duration, Means: "how long, such as `2h`, at most a week; default: `1h`"}},
			Answers: []any{[]api.Maintenance{}}, Fails: also(naming, api.CodeUnsupported)}, c.maintain(api.MaintenanceRequest{Begin: true})},
		{route.Route{Method: "DELETE", Path: "/maintenance", Does: "Ends a maintenance.",
			Params: []route.Param{restedParam}, Answers: []any{[]api.Maintenance{}}, Fails: also(naming, api.CodeUnsupported)}, c.maintain(api.MaintenanceRequest{End: true})},
		{route.Route{Method: "GET", Path: "/rebalance", Does: "Tells how full the peers are, and how far it is to make them equally full.",
			Answers: []any{api.Rebalance{}}, Fails: asking}, plain(c.rebalance(api.RebalanceRequest{}))},
		{route.Route{Method: "GET", Path: "/rebalance/plan", Does: "Tells what would move to make the peers equally full, and how full each would be. Nothing is changed.",
			Answers: []any{api.Rebalance{}}, Fails: asking}, plain(c.rebalance(api.RebalanceRequest{Plan: true}))},
		{route.Route{Method: "POST", Path: "/rebalance", Does: "Begins to move pins from fuller peers to emptier ones, within the budget of repair. A peer keeps its copy until the new one is whole.",
			Answers: []any{api.Rebalance{}}, Fails: also(writing, api.CodeUnsupported)}, plain(c.rebalance(api.RebalanceRequest{Begin: true}))},
		{route.Route{Method: "DELETE", Path: "/rebalance", Does: "Ends that. What has moved stays where it is.",
			Answers: []any{api.Rebalance{}}, Fails: also(writing, api.CodeUnsupported)}, plain(c.rebalance(api.RebalanceRequest{Cancel: true}))},
		{route.Route{Method: "GET", Path: "/scrub", Does: "Tells how far the peers are with a scrub: reading every block that their pins need, and comparing it with its hash. What is damaged or missing is fetched again from other peers.",
			Params: []route.Param{scrubbedParam}, Answers: []any{[]api.Scrub{}}, Fails: scrubbing}, c.scrub(api.ScrubRequest{})},
		{route.Route{Method: "POST", Path: "/scrub", Does: "Has peers begin a scrub now, as fast as `scrub.bytes_per_second` allows. One that is paused goes on instead.",
			Params: []route.Param{scrubbedParam}, Answers: []any{[]api.Scrub{}}, Fails: scrubbing}, c.scrub(api.ScrubRequest{Start: true})},
		{route.Route{Method: "POST", Path: "/scrub/pause", Does: "Pauses the scrubs of peers, which go on by themselves afterwards.",
			Params:  []route.Param{scrubbedParam, {Name: "for", Kind: route.Duration, Means: "how long, such as `2h`, at most `720h`; default: `24h`"}},
			Answers: []any{[]api.Scrub{}}, Fails: scrubbing}, c.scrub(api.ScrubRequest{Pause: true})},
		{route.Route{Method: "GET", Path: "/pins/{cid}/proof", Does: "Has the holders of a pin show that they have it, and answers with what they signed and the blocks that it is about. Anybody can check that without the cluster: `cluster-ctl proof verify`.",
			Params:  []route.Param{{Name: "nonce", Kind: route.Text, Means: "a text of 8 to 256 bytes that nobody can guess, and that chooses the blocks; default: one is made"}},
			Answers: []any{api.Proof{}}, Fails: []api.Code{api.CodeNotFound, api.CodeUnavailable}}, c.prove},
		{route.Route{Method: "GET", Path: "/usage", Does: "Tells how much the cluster keeps, in all and on each peer. Without a selection it costs nothing, and is some seconds old; with one, the peers are asked about each pin.",
			Sets: []route.Set{filterParams}, Answers: []any{api.Usage{}}, Example: "name-prefix=backups/"}, c.usage},
		{route.Route{Method: "GET", Path: "/policy", Does: "Tells which defaults new pins get (replication factors and tags), and how far it is to have the others follow them.",
			Answers: []any{api.PolicyChange{}}, Fails: asking}, c.policy(api.PolicyRequest{})},
		{route.Route{Method: "GET", Path: "/policy/diff", Does: "Tells what would change if the pins that there are followed the defaults. Nothing is changed.",
			Params: fromParams, Answers: []any{api.PolicyChange{}}, Fails: asking}, c.policy(api.PolicyRequest{Diff: true})},
		{route.Route{Method: "POST", Path: "/policy", Does: "Begins to have them follow, within the budget of repair. Pins that name other options keep them.",
			Params: fromParams, Answers: []any{api.PolicyChange{}}, Fails: also(writing, api.CodeUnsupported, api.CodeNotEnoughPeers)}, c.policy(api.PolicyRequest{Begin: true})},
		{route.Route{Method: "DELETE", Path: "/policy", Does: "Ends that. What has changed stays as it is.",
			Answers: []any{api.PolicyChange{}}, Fails: also(writing, api.CodeUnsupported)}, c.policy(api.PolicyRequest{Cancel: true})},
	}
}

var (
	scrubbedParam = route.Param{Name: "peer", Kind: route.Peer, Means: "of this peer alone; default: of all"}
	scrubbing     = []api.Code{api.CodeNotFound, api.CodeUnsupported}
)

func (c copies) repair(w http.ResponseWriter, r *http.Request) {
	repair, err := c.service.Repair(r.Context())
	if err != nil {
		c.fail(w, r, err)
		return
	}
	repair.Sources = append([]api.RepairSource{}, repair.Sources...) // never null
	c.answer(w, r, repair)
}

func (c copies) rebalance(req api.RebalanceRequest) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		rebalance, err := c.service.Rebalance(r.Context(), req)
		if err != nil {
			c.fail(w, r, err)
			return
		}
		rebalance.Peers = append([]api.PeerLevel{}, rebalance.Peers...) // never null
		c.answer(w, r, rebalance)
	}
}

func (c copies) usage(w http.ResponseWriter, r *http.Request, q *query) {
	filter := q.pinFilter()
	if q.err != nil {
		c.fail(w, r, q.err)
		return
	}
	usage, err := c.service.Usage(r.Context(), filter)
	if err != nil {
		c.fail(w, r, err)
		return
	}
	usage.Peers = append([]api.PeerUsage{}, usage.Peers...) // never null
	c.answer(w, r, usage)
}

func (c copies) prove(w http.ResponseWriter, r *http.Request, q *query) {
	in := api.Challenge{Nonce: q.text("nonce")}
	var err error
	if in.Cid, err = api.ParseCid(pathVar(r, "cid")); err == nil {
		err = q.err
	}
	if err != nil {
		c.fail(w, r, err)
		return
	}
	select {
	case c.reports <- struct{}{}:
		defer func() { <-c.reports }()
	case <-r.Context().Done():
		return
	case <-time.After(reportWait):
		c.fail(w, r, api.Errorf(api.CodeUnavailable, "this peer makes as many proofs as it can; try again, or ask another peer"))
		return
	}
	proof, err := c.service.Prove(r.Context(), in)
	if err != nil {
		c.fail(w, r, err)
		return
	}
	proof.Blocks, proof.Peers = append([]api.ProofBlock{}, proof.Blocks...), append([]api.PeerProof{}, proof.Peers...) // never null
	c.answer(w, r, proof)
}

func (c copies) scrub(req api.ScrubRequest) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) {
		req := req
		req.Peer = q.peer("peer")
		if req.Pause {
			req.For = q.duration("for")
		}
		if q.err != nil {
			c.fail(w, r, q.err)
			return
		}
		all, err := c.service.Scrub(r.Context(), req)
		if err != nil {
			c.fail(w, r, err)
			return
		}
		c.answer(w, r, append([]api.Scrub{}, all...)) // never null
	}
}

func (c copies) maintain(req api.MaintenanceRequest) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) {
		req := req
		if req.Begin || req.End {
			req.Peer = q.peer("peer")
		}
		if req.Begin {
			req.For = q.duration("for")
		}
		if q.err != nil {
			c.fail(w, r, q.err)
			return
		}
		all, err := c.service.Maintain(r.Context(), req)
		if err != nil {
			c.fail(w, r, err)
			return
		}
		c.answer(w, r, append([]api.Maintenance{}, all...)) // never null
	}
}

func (c copies) policy(req api.PolicyRequest) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) {
		req := req
		if req.Diff || req.Begin {
			req.FromMin, req.FromMax = q.integer("from-min", 0), q.integer("from-max", 0)
			q.rejectWith("from-min", req.Validate())
		}
		if q.err != nil {
			c.fail(w, r, q.err)
			return
		}
		change, err := c.service.Policy(r.Context(), req)
		if err != nil {
			c.fail(w, r, err)
			return
		}
		c.answer(w, r, change)
	}
}
