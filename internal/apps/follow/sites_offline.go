package follow

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/site"
)

// Offline knows the namespaces whose sites the operator has taken offline.
type Offline interface {
	// InUse reports whether any site may be offline.
	InUse() bool
	// NameOffline reports whether such a namespace owns a name.
	NameOffline(name string) bool
	// ContentOffline reports whether such namespaces, and no others, pin any of roots.
	ContentOffline(roots ...api.Cid) bool
}

// Lookup is a site.Lookup. It finds no version of a site that is offline. It may start a check of the name; see revalidate.
func (s *Sites) Lookup(ctx context.Context, name string) (site.Version, bool) {
	version, found := s.version(ctx, name)
	switch {
	case s.config.Offline == nil || !s.config.Offline.InUse():
	case s.nameOffline(api.Path(name)) || s.nameOffline(version.Path) || slices.ContainsFunc(version.Via, s.nameOffline):
		return site.Version{Offline: true}, false
	case !found:
		version.OfflineAt = func(target api.Path) bool { return s.offlineAt(ctx, name, target) }
	}
	return version, found
}

// nameOffline reports whether a path begins with an owned name that is offline.
func (s *Sites) nameOffline(path api.Path) bool {
	rest, isName := strings.CutPrefix(string(path), "/ipns/")
	name, _, _ := strings.Cut(rest, "/")
	return isName && s.config.Offline.NameOffline(name)
}

// offlineAt decides by what a name points to now. A follow proves no ownership, and that of a suspended namespace
// keeps a version that the site's owner may have replaced.
func (s *Sites) offlineAt(ctx context.Context, name string, target api.Path) bool {
	roots := []api.Cid{rootOf(target)}
	if !roots[0].Defined() {
		return s.nameOffline(target)
	}
	if f := s.followersOf(ctx, name); f != nil {
		for _, c := range s.state(name, f).candidates {
			if c.Path != "" && strings.HasPrefix(string(target)+"/", string(c.Path)+"/") { // a follow pins only the end of the path
				roots = append(roots, c.Cid)
			}
		}
	}
	return s.config.Offline.ContentOffline(roots...)
}

// Target returns the path or the next name that gateways serve for a name, or would if it were online. dns is
// their resolver. It returns "" for a key that they look up in IPNS.
func (s *Sites) Target(ctx context.Context, name string, dns LookupTXT) (api.Path, error) {
	if version, found := s.version(ctx, name); found || !api.IsDNSLink(name) {
		return version.Path, nil
	}
	gateway := s.deps
	gateway.DNS = dns
	return gateway.lookupDNSLink(ctx, name)
}
