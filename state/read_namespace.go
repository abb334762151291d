package state

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/internal/listing"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// defaultNamespace describes the default namespace, which has no stored record. Its guard against
// mass unpins is configured in the peers' settings.
func defaultNamespace() api.Namespace {
	return api.Namespace{Name: api.DefaultNamespace, UnpinGuard: true}
}

// Namespace returns a namespace, from memory, and whether it exists. The default namespace always does,
// and has no quota and no counters.
func (r *reader) Namespace(name string) (api.Namespace, bool) {
	g := r.databases.current()
	g.mu.RLock()
	defer g.mu.RUnlock()
	table := namespaceTable{stored: g.namespaces}
	if !table.exists(name) {
		return api.Namespace{}, false
	}
	return describe(name, table.get), true
}

// Namespaces returns all namespaces, including the default one, sorted by name.
func (r *reader) Namespaces() []api.Namespace {
	g := r.databases.current()
	g.mu.RLock()
	table := namespaceTable{stored: g.namespaces}
	out := append(make([]api.Namespace, 0, 1+len(g.namespaces)), describe(api.DefaultNamespace, table.get))
	for name := range g.namespaces {
		if !trash.Is(name) {
			out = append(out, describe(name, table.get))
		}
	}
	g.mu.RUnlock()
	slices.SortFunc(out, func(a, b api.Namespace) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// APIToken returns the API token with an ID and whether it exists. It may have expired.
func (r *reader) APIToken(id string) (api.StoredToken, bool, error) {
	g, err := r.databases.acquire()
	if err != nil {
		return api.StoredToken{}, false, err
	}
	defer r.databases.release(g)
	return loadAPIToken(g.db, id)
}

func loadAPIToken(r pebble.Reader, id string) (api.StoredToken, bool, error) {
	value, found, err := layout.Get(r, layout.APITokenKey(id))
	if err != nil || !found {
		return api.StoredToken{}, false, err
	}
	token, err := layout.DecodeAPIToken(id, value)
	return token, err == nil, err
}

// APITokens lists the API tokens of a namespace by ID, including those of upload URLs and expired ones.
// An empty name or api.AllNamespaces selects all.
func (r *reader) APITokens(namespace string) iter.Seq2[api.StoredToken, error] {
	return snapshotSeq(r, func(snapshot pebble.Reader, yield func(api.StoredToken) error) error {
		if namespace == "" || namespace == api.AllNamespaces {
			return scanAPITokens(snapshot, yield)
		}
		scope := layout.Scope(layout.PrefixTokenByScope, namespace)
		return layout.Scan(snapshot, scope, func(key, _ []byte) error {
			token, found, err := loadAPIToken(snapshot, string(key[len(scope):]))
			if !found {
				return err
			}
			return yield(token)
		})
	})
}

// CountAPITokens returns the number of a namespace's tokens, including its upload URLs. It reads only their index.
func (r *reader) CountAPITokens(namespace string) (count int, err error) {
	err = r.withSnapshot(func(_ *generation, snapshot pebble.Reader) error {
		return layout.Scan(snapshot, layout.Scope(layout.PrefixTokenByScope, namespace), func(_, _ []byte) error {
			count++
			return nil
		})
	})
	return count, err
}

func scanAPITokens(r pebble.Reader, each func(api.StoredToken) error) error {
	return layout.Scan(r, []byte{layout.PrefixAPIToken}, func(key, value []byte) error {
		token, err := layout.DecodeAPIToken(string(key[1:]), value)
		if err != nil {
			return err
		}
		return each(token)
	})
}

// Dumper receives the content of a pinset from DumpAll, in the order of its fields. Nil fields are skipped.
type Dumper struct {
	Begin     func(applied uint64) error
	Namespace func(api.Namespace, []api.DailyUsage) error // the default namespace only if its trash is on or has entries
	Token     func(api.StoredToken) error
	Record    func(Record) error
	// Pin receives every stored pin with the claim records on it, if any, oldest first.
	Pin func(api.Pin, []api.Claim) error
}

// DumpAll is like Dump for namespaces, tokens, records, pins and claims, all from one snapshot. The daily usage
// is counted up to now.
func (r *reader) DumpAll(ctx context.Context, now time.Time, to Dumper) error {
	return r.withSelection(ctx, api.PinFilter{}, func(s *listing.Selection) (err error) {
		if to.Begin != nil {
			err = to.Begin(s.Meta.Applied)
		}
		if err == nil && to.Namespace != nil {
			err = dumpNamespaces(s.Reader, now, to.Namespace)
		}
		if err == nil && to.Token != nil {
			err = scanAPITokens(s.Reader, to.Token)
		}
		if err == nil && to.Record != nil {
			err = scanRecords(s.Reader, []byte{layout.PrefixRecord}, to.Record)
		}
		if err != nil || to.Pin == nil {
			return err
		}
		return s.Pins(func(pin api.Pin) (_ bool, err error) {
			var claims []api.Claim
			if pin.Claimed {
				if claims, err = loadClaims(s.Reader, pin.Cid.Cid); err != nil {
					return false, err
				}
			}
			return true, to.Pin(pin, claims)
		})
	})
}

func dumpNamespaces(snapshot pebble.Reader, now time.Time, each func(api.Namespace, []api.DailyUsage) error) error {
	return layout.Scan(snapshot, []byte{layout.PrefixNamespace}, func(key, _ []byte) error {
		name, records := trash.Owner(string(key[1:])), map[string]*statepb.Namespace{}
		if trash.Is(string(key[1:])) && name != api.DefaultNamespace {
			return nil
		}
		for _, record := range []string{name, trash.Of(name)} {
			stored, err := layout.LoadNamespace(snapshot, record)
			if err != nil {
				return err
			}
			records[record] = stored
		}
		namespace := describe(name, (&namespaceTable{stored: records}).get)
		if namespace == defaultNamespace() {
			return nil
		} else if name == api.DefaultNamespace {
			return each(namespace, nil)
		}
		days, err := dailyUsage(snapshot, name, time.Time{}, now)
		if err != nil {
			return err
		}
		return each(namespace, days)
	})
}
