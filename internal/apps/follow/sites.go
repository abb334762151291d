package follow

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/site"
	registry "github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// siteTTL is how long clients may cache a followed site. No follow's settings change it.
const siteTTL = 30 * time.Second

// SitesConfig describes this peer's gateway.
type SitesConfig struct {
	// DNS is the gateway's resolver, if follows use another. A domain is then served only once both have agreed
	// on it, so that a follow cannot expose an internal name.
	DNS LookupTXT
	// Fetch is set if the gateway serves content from outside the cluster, which a tenant's follow must not hide.
	Fetch bool
	// Owned, if set, returns the last complete version of a name that the cluster owns, and its TTL.
	Owned func(name string) (api.Path, time.Duration, error)
	// CheckNow, if set, has the leader check the follow of the caller's namespace.
	CheckNow func(ctx context.Context, name string) error
	// Offline, if set, knows the sites that the operator has taken offline.
	Offline Offline
}

// Sites chooses the version of each followed name that gateways serve: the newest that is complete in any
// namespace, and that the name's owner or the operator still wants; see standsIn. It runs on every peer and needs no leader.
type Sites struct {
	deps   Deps
	config SitesConfig

	mu     sync.Mutex
	names  map[string]*followers // nil until the follows have been listed
	checks map[string]*siteCheck
	spawn  func(func(context.Context)) // nil unless Run is running
}

// followers are the follows of one name.
type followers struct {
	namespaces []string
	cached     atomic.Pointer[siteState] // nil until the name is requested
}

// siteState is what the records of a name's follows say.
type siteState struct {
	follows    []*record
	candidates []candidate
	hidden     bool // see SitesConfig.DNS
}

// NewSites returns a Sites. It starts nothing.
func NewSites(deps Deps, config SitesConfig) *Sites {
	return &Sites{deps: deps, config: config, checks: map[string]*siteCheck{}}
}

// Run keeps the index of followed names current until ctx is cancelled.
func (s *Sites) Run(ctx context.Context) error {
	var running sync.WaitGroup
	s.setSpawn(func(check func(context.Context)) { running.Go(func() { check(ctx) }) })
	for range s.deps.records().Changes(ctx, scanInterval) {
		registry.Report(ctx, s.index(ctx))
	}
	s.setSpawn(nil)
	running.Wait()
	return nil
}

func (s *Sites) setSpawn(spawn func(func(context.Context))) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spawn = spawn
}

func (s *Sites) index(ctx context.Context) error {
	keys, err := s.deps.records().Keys(ctx, api.AllNamespaces)
	if err != nil {
		return err
	}
	names := map[string]*followers{}
	for _, key := range keys {
		if names[key.Name] == nil {
			names[key.Name] = &followers{}
		}
		names[key.Name].namespaces = append(names[key.Name].namespaces, key.Namespace)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.names = names
	maps.DeleteFunc(s.checks, func(name string, _ *siteCheck) bool { return names[name] == nil })
	return nil
}

// followersOf returns nil if no namespace follows the name.
func (s *Sites) followersOf(ctx context.Context, name string) *followers {
	s.mu.Lock()
	names := s.names
	s.mu.Unlock()
	if names == nil && s.index(ctx) == nil { // a request right after the start
		return s.followersOf(ctx, name)
	}
	return names[name]
}

// read reads the records of a name's follows, and caches the result.
func (s *Sites) read(name string, f *followers) *siteState {
	state := &siteState{hidden: s.config.DNS != nil && api.IsDNSLink(name)}
	for _, namespace := range f.namespaces {
		if r, err := s.deps.load(namespace, name); err == nil && !r.Removing { // the leader reports an invalid one
			state.follows = append(state.follows, r)
			state.hidden = state.hidden && !r.InGatewayDNS
		}
	}
	state.candidates = candidatesOf(state.follows)
	f.cached.Store(state)
	return state
}

// state is like read, but uses the cache.
func (s *Sites) state(name string, f *followers) *siteState {
	state := f.cached.Load()
	if state == nil || len(state.candidates) > 0 && !s.deps.stillPinned(state.candidates[0]) {
		return s.read(name, f) // an old version can be unpinned before Run sees the new one
	}
	return state
}

// choose returns the newest candidate that may be served. Without one, the gateway resolves the name itself.
func (s *Sites) choose(state *siteState) (candidate, bool) {
	for _, c := range state.candidates {
		if !state.hidden && s.standsIn(c) && s.deps.stillPinned(c) {
			return c, true
		}
	}
	return candidate{}, false
}

// standsIn reports whether c may be served in place of what its name resolves to.
func (s *Sites) standsIn(c candidate) bool {
	if c.byOperator() {
		return true
	}
	expired := !c.Until.IsZero() && !s.deps.Wall().Before(c.Until)
	if expired || c.Owned && !api.IsDNSLink(c.of.name) || s.deps.checkActive(c.of.namespace) != nil {
		return false
	}
	last := s.lastFinding(c.of.name) // it cannot be stored without a leader
	return !last.contradicts(c.siteVersion) || !last.withdrawn() && !s.config.Fetch
}

// version is like Lookup, but also finds an owned name that is offline.
func (s *Sites) version(ctx context.Context, name string) (site.Version, bool) {
	if version, owned := s.owned(name); owned {
		return version, true
	}
	f := s.followersOf(ctx, name)
	if f == nil {
		return site.Version{}, false
	}
	state := s.state(name, f)
	chosen, found := s.choose(state)
	if s.revalidate(ctx, state, chosen) {
		chosen, found = s.choose(s.read(name, f))
	}
	if !found {
		return site.Version{}, false
	}
	if s.aliasIsAhead(ctx, chosen) {
		return site.Version{Path: chosen.Alias, TTL: siteTTL}, true
	}
	version := site.Version{Path: api.Path("/ipfs/" + chosen.Cid.String()), TTL: siteTTL}
	if chosen.Path != "" && chosen.Path != version.Path {
		version.Via = append(version.Via, chosen.Path)
	}
	for key := range chosen.Sequences {
		version.Via = append(version.Via, api.Path(key))
	}
	return version, true
}

func (s *Sites) owned(name string) (site.Version, bool) {
	if s.config.Owned == nil {
		return site.Version{}, false
	}
	path, ttl, err := s.config.Owned(name)
	return site.Version{Path: path, TTL: ttl}, err == nil
}

// aliasIsAhead reports whether the name of c points to one that the cluster owns, or of which it has a later version.
// A customer's follow does not replace an owned name that has been removed.
func (s *Sites) aliasIsAhead(ctx context.Context, c candidate) bool {
	if c.Alias == "" {
		return false
	}
	first, _, _ := strings.Cut(strings.TrimPrefix(string(c.Alias), "/ipns/"), "/")
	name, _ := api.ParseIPNSName(first) // resolve has checked it
	if _, owned := s.owned(name); owned || c.Owned && !c.byOperator() {
		return true
	}
	f := s.followersOf(ctx, name)
	if f == nil {
		return false
	}
	other, found := s.choose(s.state(name, f))
	return found && other.outranks(c.siteVersion)
}

// served returns what the gateway serves for the name of a follow, which the index may still lack.
func (s *Sites) served(ctx context.Context, r *record) api.Cid {
	if version, owned := s.owned(r.name); owned {
		return cidOfPath(version.Path)
	}
	f := s.followersOf(ctx, r.name)
	if f == nil {
		f = &followers{}
	}
	if !slices.Contains(f.namespaces, r.namespace) {
		f = &followers{namespaces: append(slices.Clone(f.namespaces), r.namespace)}
	}
	if chosen, found := s.choose(s.read(r.name, f)); found {
		if !s.aliasIsAhead(ctx, chosen) {
			return chosen.Cid
		}
		version, _ := s.owned(string(chosen.Alias))
		return cidOfPath(version.Path)
	}
	return api.Cid{}
}

// cidOfPath returns the CID of the path /ipfs/CID. It is undefined for other paths, which only the gateway resolves.
func cidOfPath(path api.Path) api.Cid {
	if root := rootOf(path); string(path) == "/ipfs/"+root.String() {
		return root
	}
	return api.Cid{}
}
