package node

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	oldcmds "github.com/ipfs/kubo/commands"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/corehttp"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/content/readahead"
	"github.com/holdfast-ipfs/holdfast/node/internal/gateway"
	"github.com/holdfast-ipfs/holdfast/node/internal/webui"
)

// noListener is a stub for the listener whose address Kubo's handlers require.
type noListener struct{}

func (noListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (noListener) Close() error              { return nil }
func (noListener) Addr() net.Addr            { return &net.UnixAddr{Name: "in-process", Net: "unix"} }

func (o *openNode) makeHandlers(c Config) error {
	command := oldcmds.Context{
		ConfigRoot:    c.Dir,
		ReqLog:        &oldcmds.ReqLog{},
		ConstructNode: func() (*core.IpfsNode, error) { return o.core, nil },
	}
	// GetAPI caches its result without locking, so call it before requests arrive.
	if _, err := command.GetAPI(); err != nil {
		return fmt.Errorf("create the context for Kubo's RPC commands: %w", err)
	}
	var err error
	if o.rpc, err = corehttp.MakeHandler(o.core, noListener{}, corehttp.CommandsOption(command)); err != nil {
		return fmt.Errorf("create RPC handler: %w", err)
	}
	o.gateway, err = gateway.New(gateway.Config{Blocks: o.core.Blocks, Network: c.GatewayFetch, Names: o.core.Namesys,
		Records: o.core.Routing, Domains: c.GatewayDomains, Trustless: c.GatewayTrustless, Routing: c.GatewayRouting, Denied: c.Denied})
	if err != nil {
		return fmt.Errorf("create gateway handler: %w", err)
	}
	o.webui, err = webui.New(o.core.Blocks, o.core.UnixFSPathResolver)
	return err
}

// RPC returns a handler for the commands of Kubo's /api/v0 that the node serves. The caller must
// check the Host header and credentials; Kubo checks the origin against Config.Origins.
//
// The handler refuses commands that belong to the cluster or that would stop, expose or rebuild the
// node. Kubo sees only the canonical form of a request, so an unusual path cannot bypass this.
// repo/gc runs Node.GC, because Kubo's GC does not protect running fetches.
func (n *Node) RPC() http.Handler { return http.HandlerFunc(n.serveRPC) }

func (n *Node) serveRPC(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		n.serveCommand(w, kuborpc.Harmless(r), kuborpc.Call{Name: r.Method})
		return
	}
	call, ok := kuborpc.Resolve(r)
	if call.By == kuborpc.Node {
		warnOfIgnored(w.Header(), r, call)
	}
	switch {
	case !ok:
		kuborpc.NotFound(w)
	case call.Name == "repo/gc" && r.Header.Get("Origin") == "" && r.Referer() == "":
		n.serveGC(w, call.Request(r))
	case call.Name == "swarm/connect":
		if r = call.Request(r); !n.refuseConnect(w, r) {
			addrs := r.URL.Query()["arg"]
			n.serveCommand(w, r, call)
			n.introduce(addrs)
		}
	case call.By == kuborpc.Node:
		n.serveCommand(w, call.Request(r), call)
	case call.By == kuborpc.Cluster:
		call.Why = "the cluster manages the pins of its nodes; use the IPFS API proxy"
		call.Refuse(w)
	default:
		call.Refuse(w)
	}
}

// serveCommand passes a request in canonical form to Kubo.
func (n *Node) serveCommand(w http.ResponseWriter, r *http.Request, call kuborpc.Call) {
	o, ctx, done, err := n.ops.begin(r.Context(), "RPC "+call.Name)
	if err != nil {
		rpcError(w, api.CodeOf(err).HTTPStatus(), err.Error())
		return
	}
	defer done()
	if strings.HasPrefix(call.Name, "files/") {
		if err := o.missingRoot.await(ctx); err != nil {
			rpcError(w, http.StatusInternalServerError, err.Error())
			return
		}
	}
	if call.Locks {
		// The command takes Kubo's pin lock, which must be taken after gcLock.
		release, err := n.gcLock.Lease(ctx, "RPC "+call.Name, 0)
		if err != nil {
			rpcError(w, http.StatusServiceUnavailable, withCause(ctx, err).Error())
			return
		}
		defer release()
	}
	if call.Name == "block/put" || call.Name == "dag/put" || call.Name == "dag/import" {
		ctx = context.WithValue(ctx, putKey{}, n)
	}
	ctx, end := o.store.Watch(ctx, n.config.StallTimeout)
	defer end()
	if ctx, err = meterCommand(n.withMembers(ctx, n.storesBlocks(call.Name, call.Args)), call); err != nil {
		rpcError(w, api.CodeOf(err).HTTPStatus(), err.Error())
		return
	}
	if !n.storesBlocks(call.Name, call.Args) {
		announceRead(ctx, call)
		w = newLostShardsResponse(ctx, w)
		defer nameLostShards(ctx, w)
	}
	if call.Name == "files/rm" {
		defer o.space.AllowCleanup()()
	}
	if call.Locks && strings.HasPrefix(call.Name, "files/") {
		defer notify(n.mfsChanged)
	}
	if sync := o.syncOf(ctx, call); sync != nil {
		synced := &syncedResponse{ResponseWriter: w, sync: sync, status: http.StatusOK}
		defer synced.finish()
		w = synced
	}
	if slices.Contains([]string{"config", "config/show", "bootstrap", "bootstrap/list"}, call.Name) {
		shown := &configResponse{ResponseWriter: w, sections: n.peers.currentSections(o)}
		defer shown.finish()
		w = shown
	}
	if n.config.Denied != nil && kuborpc.ReadsContent(call.Name) {
		o.serveChecked(w, r.WithContext(ctx), call.Name, n.config.Denied)
		return
	}
	o.runCommand(w, r.WithContext(ctx), call.Name)
}

// runCommand calls Kubo's handler. It adds the last wrapper of w, because the others implement http.Flusher.
func (o *openNode) runCommand(w http.ResponseWriter, r *http.Request, command string) {
	if bulkCommands[command] {
		w = noFlushWriter{w}
	}
	o.rpc.ServeHTTP(w, r)
}

// bulkCommands is the set of commands that respond with file or block data.
var bulkCommands = map[string]bool{"block/get": true, "cat": true, "dag/export": true, "files/read": true, "get": true}

// noFlushWriter hides http.Flusher from Kubo, which would flush every 4 KiB and so make sending a
// file cost several times as much as reading and hashing it. At most 6 KiB stay buffered until the
// next block or the end of the response.
type noFlushWriter struct{ http.ResponseWriter }

// Gateway returns a read-only handler for /ipfs and /ipns. With GatewayFetch, blocks that are not
// local come from Config.Elsewhere and then from the IPFS network. Otherwise they come from
// elsewhere, which is called once per request and may be nil.
func (n *Node) Gateway(elsewhere func() gateway.Reading) http.Handler {
	return n.whileOpen("gateway ", func(ctx context.Context, o *openNode, w http.ResponseWriter, r *http.Request) {
		var read gateway.Reading
		if n.config.GatewayFetch {
			watched, end := o.store.Watch(ctx, n.config.StallTimeout)
			defer end()
			ctx = n.withMembers(watched, false)
		} else if elsewhere != nil {
			ctx = readahead.WithLocal(ctx)
			read = n.transientRead(ctx, elsewhere())
		}
		gateway.Serve(o.gateway, read, w, r.WithContext(ctx))
	})
}

// WebUI returns a handler that serves Kubo's web UI at /webui, if this node or a connected one has
// it. The UI uses the RPC API at the same address.
func (n *Node) WebUI() http.Handler {
	return n.whileOpen("web UI ", func(ctx context.Context, o *openNode, w http.ResponseWriter, r *http.Request) {
		ctx, end := o.store.Watch(ctx, n.config.StallTimeout)
		defer end()
		gateway.Serve(o.webui, nil, w, r.WithContext(ctx))
	})
}

// whileOpen returns a handler that calls serve with the open node, or responds with an error if it
// is not open.
func (n *Node) whileOpen(label string, serve func(context.Context, *openNode, http.ResponseWriter, *http.Request)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		o, ctx, done, err := n.ops.begin(r.Context(), label+r.URL.Path)
		if err != nil {
			http.Error(w, err.Error(), api.CodeOf(err).HTTPStatus())
			return
		}
		defer done()
		serve(ctx, o, w, r)
	})
}

// refuseConnect rejects a swarm/connect to a peer that is not admitted, and reports whether it did.
// Kubo's own error would not give the reason.
func (n *Node) refuseConnect(w http.ResponseWriter, r *http.Request) bool {
	for _, arg := range r.URL.Query()["arg"] {
		info, err := peer.AddrInfoFromString(arg)
		if err == nil && !n.peers.admits(info.ID) {
			rpcError(w, http.StatusForbidden, "swarm/connect: "+errNotAdmitted(info.ID).Error())
			return true
		}
	}
	return false
}

// rpcError writes an error response in Kubo's format.
func rpcError(w http.ResponseWriter, status int, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"Message": message, "Code": 0, "Type": "error"})
}

// failCommand reports an error as Kubo does: in the body, or in a trailer once the response has begun.
func failCommand(w http.ResponseWriter, begun bool, message string) {
	if begun {
		w.Header().Set("X-Stream-Error", message)
		return
	}
	for _, name := range []string{"Trailer", "X-Stream-Error", "X-Stream-Output", "X-Chunked-Output", "X-Content-Length"} {
		w.Header().Del(name)
	}
	rpcError(w, http.StatusInternalServerError, message)
}

// serveGC implements repo/gc in Kubo's format, with one line per removed block. With stream-errors,
// each failed removal gets a line too; otherwise only the final error is reported.
func (n *Node) serveGC(w http.ResponseWriter, r *http.Request) {
	type link struct {
		Cid string `json:"/"`
	}
	type line struct {
		Key   *link
		Error string `json:",omitempty"`
	}
	streamErrors := r.URL.Query().Get("stream-errors") == "true"
	silent := r.URL.Query().Get("silent") == "true"
	out, started := json.NewEncoder(w), false
	start := func() {
		if !started {
			started = true
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("X-Chunked-Output", "1")
			w.Header().Set("Trailer", "X-Stream-Error")
		}
	}
	flushed := time.Now()
	err := n.GC(r.Context(), func(k api.RepoGCKey) {
		if silent || (k.Error != "" && !streamErrors) {
			return
		}
		start()
		l := line{Error: k.Error}
		if k.Key.Defined() {
			l.Key = &link{k.Key.String()}
		}
		_ = out.Encode(l) // a client that disconnects cancels r.Context()
		if time.Since(flushed) > 200*time.Millisecond {
			flushed = time.Now()
			_ = http.NewResponseController(w).Flush()
		}
	})
	switch {
	case err == nil:
		start()
	case started:
		w.Header().Set("X-Stream-Error", err.Error())
	default:
		rpcError(w, api.CodeOf(err).HTTPStatus(), err.Error())
	}
}
