package webui

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/path/resolver"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core/corehttp"
)

// fetchTimeout bounds the search for a web UI that is not stored locally.
const fetchTimeout = 5 * time.Second

// New returns a handler that redirects /webui to Kubo's current web UI and serves the files of that
// and earlier versions, from this node or connected ones. It serves nothing else, because any page
// from this origin may use the RPC API.
func New(blocks blockservice.BlockService, paths resolver.Resolver) (http.Handler, error) {
	return newHandler(blocks, paths, corehttp.WebUIPaths)
}

// newHandler is New for the given versions, newest first.
func newHandler(blocks blockservice.BlockService, paths resolver.Resolver, versions []string) (http.Handler, error) {
	root, err := cid.Decode(strings.TrimPrefix(versions[0], "/ipfs/"))
	if err != nil {
		return nil, fmt.Errorf("decode web UI CID: %w", err)
	}
	backend, err := gateway.NewBlocksBackend(blocks, gateway.WithResolver(paths))
	if err != nil {
		return nil, fmt.Errorf("create web UI gateway: %w", err)
	}
	pages := gateway.NewHandler(gateway.Config{DeserializedResponses: true, NoDNSLink: true, RetrievalTimeout: time.Minute}, backend)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method != http.MethodGet && r.Method != http.MethodHead:
			http.Error(w, "405 method not allowed", http.StatusMethodNotAllowed)
		case strings.TrimSuffix(r.URL.Path, "/") == "/webui":
			redirect(w, r, blocks, root)
		case slices.ContainsFunc(versions, func(v string) bool { return r.URL.Path == v || strings.HasPrefix(r.URL.Path, v+"/") }):
			pages.ServeHTTP(w, r)
		default:
			http.NotFound(w, r)
		}
	}), nil
}

func redirect(w http.ResponseWriter, r *http.Request, blocks blockservice.BlockService, root cid.Cid) {
	ctx, cancel := context.WithTimeout(r.Context(), fetchTimeout)
	defer cancel()
	if _, err := blocks.GetBlock(ctx, root); err != nil {
		http.Error(w, fmt.Sprintf(`IPFS WebUI Not Available

No peer of the cluster has the web UI, /ipfs/%s.

To use it, either
1. on a peer with access to the public network: ipfs pin add --progress --name ipfs-webui %[1]s
2. download ipfs-webui.car from https://github.com/ipfs/ipfs-webui/releases and import it: ipfs dag import ipfs-webui.car

and reload this page. Point both commands at this address with --api.`, root), http.StatusServiceUnavailable)
		return
	}
	http.Redirect(w, r, "/ipfs/"+root.String()+"/", http.StatusFound)
}
