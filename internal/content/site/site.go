package site

import (
	"context"
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Version is what the gateway serves for a name.
type Version struct {
	Path api.Path      // an /ipfs path, or another name
	TTL  time.Duration // how long clients may cache it
	Via  []api.Path    // other paths through which the name led to Path; denylists apply to them too

	// Only a lookup that finds no version sets the following.
	Offline bool // the operator has taken the site offline, so the name must not be resolved
	// OfflineAt, if set, reports whether the site is offline if the name points to a target.
	OfflineAt func(target api.Path) bool
}

// Lookup returns the version of a name in the form of api.ParseIPNSName. Without one, the gateway resolves the
// name through DNS or IPNS.
type Lookup func(ctx context.Context, name string) (Version, bool)

type lookupKey struct{}

// Handler makes lookup available to Find in the requests of a gateway.
func Handler(lookup Lookup, gateway http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		gateway.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), lookupKey{}, lookup)))
	})
}

// Find returns the version of a key or domain in any spelling.
func Find(ctx context.Context, name string) (Version, bool) {
	lookup, ok := ctx.Value(lookupKey{}).(Lookup)
	name, err := api.ParseIPNSName(name)
	if !ok || err != nil {
		return Version{}, false
	}
	return lookup(ctx, name)
}
