package follow

import (
	"context"
	"iter"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
)

// world is a cluster with a routing system and DNS. Its namespaces share their claims.
type world struct {
	t       *testing.T
	key     crypto.PrivKey
	name    string // of key
	leader  *Leader
	service *Service
	resign  func()
	log     *recordtest.Log

	mu             sync.Mutex
	claims         map[api.ClaimID]api.Claim
	revisions      map[cid.Cid]uint64
	suspension     api.Suspension
	writes         int
	leaderReplaces bool             // replacements are recorded, and never finished; otherwise the command version is held
	failEvery      int              // if set, every nth write fails
	repairs        int              // repair changes the pin just before this many writes
	missing        map[api.Cid]bool // content that cannot be fetched
	lagging        api.Cid          // content that only one of the two holders has
	slow           bool             // the second holder has only "a"
	checking       bool             // the second holder reports nothing as complete
	frozen         bool             // the second holder does not answer the watcher
	offered        []byte           // the record that lookups of name find
	preferred      []peer.ID        // the affinities of all pin requests
	put            [][]byte
	txt            map[string][]string
	dnsDown        bool
	owned          bool   // the cluster has the key of name
	fetched        uint64 // bytes of the missing content

	duringLookup func() // if set, runs with the lock in each lookup of name
}

func newWorld(t *testing.T) *world {
	key, _, err := crypto.GenerateEd25519Key(rand.NewChaCha8([32]byte{}))
	if err != nil {
		t.Fatal(err)
	}
	id, _ := peer.IDFromPrivateKey(key)
	name, _ := api.ParseIPNSName(id.String())
	w := &world{t: t, key: key, name: name, claims: map[api.ClaimID]api.Claim{}, revisions: map[cid.Cid]uint64{},
		missing: map[api.Cid]bool{}, txt: map[string][]string{}, resign: func() {}}
	w.log = recordtest.NewLog(t)
	w.log.Before = func() error { return w.write(api.Cid{}, 0, func() {}) }
	w.elect()
	t.Cleanup(func() { w.resign() })
	return w
}

// elect replaces the leader with one that remembers nothing.
func (w *world) elect() {
	w.resign()
	deps := Deps{Cluster: w, Pinset: w, Records: w.log.Table(), Watcher: watch.New(watch.Deps{Pinset: w, Peers: w, Ask: w.ask}), Names: w, DNS: w.lookupTXT, Owns: w.owns, Pinsets: pinsets{}, Wall: time.Now, Logger: slog.New(slog.DiscardHandler)}
	leader := NewLeader(deps)
	w.leader, w.service = leader, NewService(deps, NewSites(deps, SitesConfig{}), leader.Do)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { leader.Lead(ctx) })
	w.resign = func() { cancel(); running.Wait() }
	synctest.Wait()
}

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func content(text string) api.Cid {
	sum, _ := multihash.Sum([]byte(text), multihash.SHA2_256, -1)
	return api.Cid{Cid: cid.NewCidV1(cid.Raw, sum)}
}

func pathOf(text string) string { return "/ipfs/" + content(text).String() }

// publish offers a record that is valid for 48 hours, and returns it.
func (w *world) publish(sequence uint64, path string) []byte {
	record, err := ipnsrecord.Sign(w.key, api.Path(path), sequence, time.Now().Add(48*time.Hour), time.Minute)
	if err != nil {
		w.t.Fatal(err)
	}
	w.locked(func() { w.offered = record })
	return record
}

func (w *world) add(spec api.FollowSpec) {
	w.t.Helper()
	if _, err := w.service.Add(caller.Self(w.t.Context()), spec); err != nil {
		w.t.Fatal(err)
	}
}

// after lets time pass, and expects a state and the versions with these texts, newest first.
func (w *world) after(wait time.Duration, name string, state api.FollowState, texts ...string) api.Follow {
	w.t.Helper()
	time.Sleep(wait)
	synctest.Wait()
	f, err := w.service.Get(caller.Self(w.t.Context()), name)
	if err != nil || f.State != state || !slices.EqualFunc(f.Versions, texts, func(v api.FollowVersion, text string) bool { return v.Cid == content(text) }) {
		w.t.Fatalf("want %s with %q, got %+v, %v", state, texts, f, err)
	}
	return f
}

func (w *world) write(c api.Cid, revision uint64, change func()) (err error) {
	w.locked(func() {
		if w.repairs > 0 {
			w.repairs--
			w.revisions[c.Cid]++
		}
		switch w.writes++; {
		case w.failEvery > 0 && w.writes%w.failEvery == 0:
			err = api.Errorf(api.CodeUnavailable, "injected failure")
		case revision != 0 && revision != w.revisions[c.Cid]:
			err = api.ErrConflict
		default:
			w.revisions[c.Cid]++
			change()
		}
	})
	return err
}

func (w *world) Pin(_ context.Context, req api.PinRequest) (api.PinResult, error) {
	w.locked(func() { w.preferred = append(w.preferred, req.Affinity...) })
	claim := api.Claim{Namespace: api.DefaultNamespace, ID: api.ClaimID{Cid: req.Cid, Key: req.Claim}, Options: req.Options}
	claim.Options.ReplicationFactorMin, claim.Options.ReplicationFactorMax = 1, 2
	return api.PinResult{Claim: &claim}, w.write(req.Cid, req.Revision, func() { w.claims[claim.ID] = claim })
}

func (w *world) Unpin(_ context.Context, req api.UnpinRequest) (api.PinResult, error) {
	if req.After != nil {
		return api.PinResult{}, w.recordReplacement(req)
	}
	return api.PinResult{}, w.write(req.Cid, req.Revision, func() { delete(w.claims, api.ClaimID{Cid: req.Cid, Key: *req.Claim}) })
}

func (w *world) recordReplacement(req api.UnpinRequest) error {
	var supported bool
	if w.locked(func() { supported = w.leaderReplaces }); !supported {
		return api.Errorf(api.CodeUnsupported, "the command version is too low")
	}
	return w.write(req.Cid, req.Revision, func() {
		claim := w.claims[api.ClaimID{Cid: req.Cid, Key: *req.Claim}]
		claim.ReplacedBy, claim.Fallback = *req.After, req.Fallback
		w.claims[claim.ID] = claim
	})
}

func (w *world) Status(_ context.Context, c api.Cid, _ bool) (api.GlobalPinInfo, error) {
	info := api.GlobalPinInfo{Cid: c, PeerMap: map[string]api.PinInfoShort{}}
	w.locked(func() {
		for holder, fetching := range map[string]bool{"first": w.missing[c], "second": w.missing[c] || w.checking || w.lagging == c || w.slow && c != content("a")} {
			if info.PeerMap[holder] = (api.PinInfoShort{Status: api.StatusPinned, Bytes: 100}); fetching {
				info.PeerMap[holder] = api.PinInfoShort{Status: api.StatusPinning, Bytes: w.fetched}
			}
		}
	})
	return info, nil
}

// peerTimeout is how long a call to a frozen holder takes.
const peerTimeout = 5 * time.Second

func (w *world) ask(ctx context.Context, holder peer.ID, pins []api.Pin, _ bool) (answers []api.PinInfoShort) {
	var frozen bool
	if w.locked(func() { frozen = w.frozen && holder == "second" }); frozen {
		backoff.Sleep(ctx, peerTimeout)
		return slices.Repeat([]api.PinInfoShort{{Status: api.StatusClusterError}}, len(pins))
	}
	for _, pin := range pins {
		info, _ := w.Status(ctx, pin.Cid, false)
		answers = append(answers, info.PeerMap[string(holder)])
	}
	return answers
}

func (w *world) Self() peer.ID                     { return "first" }
func (w *world) Members() []peer.ID                { return []peer.ID{"first", "second"} }
func (w *world) WithView(use func([]api.PeerView)) { use(nil) }

func (w *world) StatusOfClaim(_ api.Claim, _ api.Pin, info api.GlobalPinInfo) api.GlobalPinInfo {
	return info
}

func (w *world) Applied() uint64                               { return 0 }
func (w *world) SomeChanges(uint64, int) ([]api.Change, error) { return nil, nil }

func (w *world) Get(c cid.Cid) (pin api.Pin, exists bool, _ error) {
	w.locked(func() { pin.Revision, exists = w.revisions[c] })
	pin.Cid, pin.Allocations = api.NewCid(c), []peer.ID{"first", "second"}
	return pin, exists, nil
}

func (w *world) claimsWhere(match func(api.Claim) bool) (out []api.Claim) {
	w.locked(func() {
		for _, claim := range w.claims {
			if match(claim) {
				out = append(out, claim)
			}
		}
	})
	return out
}

func (w *world) ClaimsOf(_ string, c cid.Cid) ([]api.Claim, error) {
	return w.claimsWhere(func(claim api.Claim) bool { return claim.ID.Cid.Cid == c }), nil
}

func (w *world) NewestClaims(_ context.Context, filter api.PinFilter) iter.Seq2[api.Claim, error] {
	search := api.PinSearch{Meta: filter.Meta}
	return func(yield func(api.Claim, error) bool) {
		for _, claim := range w.claimsWhere(func(c api.Claim) bool { return search.Selects(api.Pin{Cid: c.ID.Cid, PinOptions: c.Options}) }) {
			if !yield(claim, nil) {
				return
			}
		}
	}
}

func (w *world) NameRecord(context.Context, string) (record []byte, err error) {
	w.locked(func() {
		if w.duringLookup != nil {
			w.duringLookup()
		}
	})
	if w.locked(func() { record = w.offered }); record == nil {
		return nil, api.Errorf(api.CodeNotFound, "no record")
	}
	return record, nil
}

func (w *world) owns(string) (owned bool) {
	w.locked(func() { owned = w.owned })
	return owned
}

func (w *world) PutNameRecord(_ context.Context, _ string, record []byte) error {
	w.locked(func() { w.put = append(w.put, record) })
	return nil
}

func (w *world) lookupTXT(_ context.Context, name string) (texts []string, _ error) {
	var down bool
	if w.locked(func() { texts, down = w.txt[name], w.dnsDown }); texts == nil || down {
		return nil, &net.DNSError{IsNotFound: !down}
	}
	return texts, nil
}

// Resolve pretends that every path leads to the content whose text is that path.
func (w *world) Resolve(_ context.Context, path api.Path) (cid.Cid, error) {
	return content(string(path)).Cid, nil
}

func (w *world) DialOrigins(context.Context, []multiaddr.Multiaddr)   {}
func (w *world) Barrier(context.Context) error                        { return nil }
func (w *world) CheckPlacement(context.Context, api.PinOptions) error { return nil }

// pinsets takes the content "index" for a published pinset without entries.
type pinsets struct{}

func (pinsets) Sync(context.Context, api.Follow, string) (Synced, error) {
	return Synced{Complete: true}, nil
}
func (pinsets) Remove(context.Context, api.Follow, string) error { return nil }
func (pinsets) IsPinset(_ context.Context, root api.Cid) bool    { return root == content("index") }
