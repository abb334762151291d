package gateway

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/site"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
)

// The range of a site's max-age. Without any, browsers would choose one.
const minSiteTTL, maxSiteTTL = time.Second, time.Minute

// siteNames resolves followed and cluster-owned names to their last complete version, and others as usual.
type siteNames struct {
	namesys.NameSystem
	filter
}

// Resolve takes one step at a time, because any name on the way may be a site.
func (n siteNames) Resolve(ctx context.Context, p path.Path, options ...namesys.ResolveOption) (namesys.Result, error) {
	if namesys.ProcessResolveOptions(options).Depth == 1 { // boxo asks whether a host has a DNSLink; see siteOfHost
		return n.NameSystem.Resolve(ctx, p, options...)
	}
	result := namesys.Result{Path: p}
	for depth := 0; result.Path.Mutable(); depth++ {
		if depth == namesys.DefaultDepthLimit {
			return result, namesys.ErrResolveRecursion
		}
		next, err := n.step(ctx, result.Path)
		if err == nil && next.Path.Mutable() {
			err = requestFrom(ctx).deny(n.denied.Path(next.Path.String()))
		}
		if err != nil {
			return next, err
		}
		if next.TTL <= 0 || result.TTL > 0 && result.TTL < next.TTL { // the shortest that is known
			next.TTL = result.TTL
		}
		result = next
	}
	return result, nil
}

// step replaces the name at the start of p.
func (n siteNames) step(ctx context.Context, p path.Path) (result namesys.Result, err error) {
	name := p.Segments()[1]
	recorder.NoteSite(ctx, name)
	version, found := site.Find(ctx, name)
	if !found {
		return n.resolveOnline(ctx, p, version)
	}
	rest, r := strings.TrimPrefix(p.String(), "/ipns/"+name), requestFrom(ctx)
	for _, via := range version.Via {
		r.via = append(r.via, string(via)+rest)
	}
	result.TTL = min(max(version.TTL, minSiteTTL), maxSiteTTL)
	result.Path, err = path.NewPath(strings.TrimSuffix(string(version.Path), "/") + rest)
	return result, err
}

// resolveOnline resolves the name at the start of p through DNS or IPNS, unless its site is offline.
func (n siteNames) resolveOnline(ctx context.Context, p path.Path, known site.Version) (namesys.Result, error) {
	if !known.Offline {
		// Resolve would take the first record that points to a name, although a newer one may follow.
		result, err := lastResult(n.NameSystem.ResolveAsync(ctx, p, namesys.ResolveWithDepth(1)))
		if err != nil || known.OfflineAt == nil || !known.OfflineAt(api.Path(result.Path.String())) {
			return result, err
		}
	}
	return namesys.Result{}, requestFrom(ctx).deny(denylist.Offline("/ipns/" + p.Segments()[1]))
}

func lastResult(results <-chan namesys.AsyncResult) (namesys.Result, error) {
	last := namesys.AsyncResult{Err: namesys.ErrResolveFailed}
	for last = range results {
		if errors.Is(last.Err, namesys.ErrResolveRecursion) {
			last.Err = nil
		}
	}
	return namesys.Result{Path: last.Path, TTL: last.TTL, LastMod: last.LastMod}, last.Err
}

// pathGatewayHost returns the host of a request for an /ipfs or /ipns path, and otherwise "".
func pathGatewayHost(r *http.Request) string {
	if !strings.HasPrefix(r.URL.Path, "/ipfs/") && !strings.HasPrefix(r.URL.Path, "/ipns/") {
		return ""
	}
	host, _, _ := strings.Cut(cmp.Or(r.Header.Get("X-Forwarded-Host"), r.Host), ":")
	return host
}

// siteOfHost returns the version of a followed domain. Only DNS can turn /ipfs and /ipns into paths within a
// site: otherwise a follow could disable the path gateway on a host that once had a DNSLink.
func siteOfHost(ctx context.Context, host string) (path.Path, bool) {
	version, found := site.Find(ctx, host)
	if !found || !api.IsDNSLink(host) || strings.EqualFold(host, requestFrom(ctx).pathHost) {
		return nil, false
	}
	to, err := path.NewPath(string(version.Path))
	return to, err == nil
}
