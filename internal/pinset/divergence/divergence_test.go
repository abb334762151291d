package divergence

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/state"
)

// fake is the pinset, the log and the reports of the peer "self".
type fake struct {
	digests history
	members []api.RaftMember
	views   []api.PeerView
	pins    []api.Pin
	logEnd  uint64
	leads   bool
	offers  chan struct{}

	namespaces, tokens []string
	claims             map[api.Cid][]api.Claim
}

func (f *fake) Digests() []api.PinsetDigest       { return slices.Clone(f.digests) }
func (*fake) ComputeDigest(context.Context) error { return nil }
func (f *fake) Members() []api.RaftMember         { return f.members }
func (f *fake) IsLeader() bool                    { return f.leads }
func (f *fake) OfferSnapshot() error              { f.offers <- struct{}{}; return nil }
func (*fake) Applied() uint64                     { return 7 }

func (f *fake) DumpAll(_ context.Context, _ time.Time, to state.Dumper) error {
	var errs []error
	for _, name := range f.namespaces {
		errs = append(errs, to.Namespace(api.Namespace{Name: name}, nil))
	}
	for _, id := range f.tokens {
		errs = append(errs, to.Token(api.StoredToken{Token: api.Token{ID: id, Namespace: api.DefaultNamespace, Scopes: 1}}))
	}
	for _, pin := range f.pins {
		errs = append(errs, to.Pin(pin, f.claims[pin.Cid]))
	}
	return errors.Join(errs...)
}

func (f *fake) Namespace(name string) (api.Namespace, bool) {
	return api.Namespace{}, slices.Contains(f.namespaces, name)
}

func (f *fake) APIToken(id string) (api.StoredToken, bool, error) {
	return api.StoredToken{}, slices.Contains(f.tokens, id), nil
}

func (f *fake) ClaimsOf(namespace string, c cid.Cid) ([]api.Claim, error) {
	claims := slices.Clone(f.claims[api.NewCid(c)])
	if i := slices.IndexFunc(f.pins, func(p api.Pin) bool { return p.Cid.Cid == c }); i >= 0 && claims == nil {
		claims = []api.Claim{state.PlainClaim(f.pins[i])}
	}
	return slices.DeleteFunc(claims, func(claim api.Claim) bool { return claim.Namespace != namespace }), nil
}

// add adds a member. Its description has words such as "learner", "old" and "down".
func (f *fake) add(description string, digests history) {
	id := peer.ID(fmt.Sprint("peer", len(f.members)))
	has := func(word string) bool { return strings.Contains(description, word) }
	view := api.PeerView{State: api.PeerUp, Report: api.PeerReport{Peer: id, Name: string(id), Process: 1,
		Replica: &api.ReplicaReport{Format: 1, Digests: digests, Resyncing: has("resyncing")}}}
	switch {
	case has("old"):
		view.Report.Replica = nil
	case has("newer"):
		view.Report.Replica.Format = 2
	case has("down"):
		view.State = api.PeerDown
	}
	f.members, f.views = append(f.members, api.RaftMember{ID: id, Voter: !has("learner")}), append(f.views, view)
}

func newFake(own history) *fake {
	return &fake{digests: own, members: []api.RaftMember{{ID: "self", Voter: true}}, logEnd: 1 << 40}
}

func (f *fake) open(t *testing.T, fs vfs.FS) (*Checker, *Rescue) {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	rescue, err := OpenRescue(fs, "", f, time.Now, logger)
	if err != nil {
		t.Fatal(err)
	}
	return NewChecker(Deps{Self: "self", Format: 1, Replica: f, Log: f, Rescue: rescue, Logger: logger,
		Applied: func() uint64 { return 0 }, Views: func(func(peer.ID) bool) []api.PeerView { return f.views },
		ReadIndex: func(context.Context) (uint64, error) { return f.logEnd, nil }}), rescue
}

func during(first, last, sum uint64) history { return history{{First: first, Last: last, Sum: sum}} }

func TestCompare(t *testing.T) {
	const fine, dispute, resync = "fine", "dispute", "resync"
	mine, other, third := during(10, 12, 1), during(11, 15, 2), during(11, 15, 3)
	type member struct {
		description string
		digests     history
	}
	for name, test := range map[string]struct {
		others []member
		logEnd uint64
		want   string
	}{
		"alone":                      {want: fine},
		"all agree":                  {others: []member{{"", mine}, {"", mine}}, want: fine},
		"another is outvoted":        {others: []member{{"", mine}, {"", other}}, want: fine},
		"outvoted":                   {others: []member{{"", other}, {"", other}}, want: resync},
		"outvoted at a sample":       {others: []member{{"", append(during(30, 30, 5), other...)}, {"", append(during(40, 40, 6), other...)}}, want: resync},
		"behind":                     {others: []member{{"", during(13, 20, 2)}, {"", during(13, 20, 2)}}, want: fine},
		"equal again":                {others: []member{{"", append(during(12, 12, 1), during(10, 10, 2)...)}, {"", append(during(12, 12, 1), during(10, 10, 2)...)}}, want: fine},
		"two voters":                 {others: []member{{"", other}}, want: dispute},
		"three digests":              {others: []member{{"", other}, {"", third}}, want: dispute},
		"the third is down":          {others: []member{{"", other}, {"down", other}}, want: dispute},
		"the third has no digest":    {others: []member{{"", other}, {"old", nil}}, want: dispute},
		"two of five":                {others: []member{{"", other}, {"", other}, {"old", nil}, {"old", nil}}, want: dispute},
		"earlier releases":           {others: []member{{"old", nil}, {"old", nil}}, want: fine},
		"another format":             {others: []member{{"newer", other}, {"newer", other}}, want: fine},
		"learners do not count":      {others: []member{{"learner", other}, {"learner", other}}, want: fine},
		"ahead of old reports":       {others: []member{{"", during(5, 6, 2)}, {"", during(5, 6, 2)}}, logEnd: 13, want: fine},
		"ahead of the log":           {others: []member{{"", during(5, 6, 2)}, {"", during(5, 6, 2)}}, logEnd: 7, want: resync},
		"ahead, without a majority":  {others: []member{{"", during(5, 6, 2)}, {"down", during(5, 6, 2)}}, logEnd: 7, want: dispute},
		"ahead, as is another":       {others: []member{{"", during(5, 6, 2)}, {"", append(during(9, 9, 4), during(6, 6, 2)...)}}, logEnd: 7, want: dispute},
		"ahead of an earlier leader": {others: []member{{"old", nil}, {"old", nil}}, logEnd: 7, want: fine},
	} {
		t.Run(name, func(t *testing.T) {
			f, fs := newFake(mine), vfs.NewMem()
			if test.logEnd > 0 {
				f.logEnd = test.logEnd
			}
			for _, m := range test.others {
				f.add(m.description, m.digests)
			}
			checker, _ := f.open(t, fs)
			got := fine
			if err := checker.Compare(t.Context()); errors.Is(err, ErrDiverged) {
				got = resync
			} else if len(checker.Conditions()) > 0 {
				got = dispute
			}
			if got != test.want {
				t.Errorf("got %s, want %s", got, test.want)
			}
			if err := checker.MayDelete(t.Context()); (err == nil) != (test.want == fine) {
				t.Errorf("MayDelete: %v", err)
			}
			if _, next := f.open(t, fs); next.Resyncing() != (test.want == resync) {
				t.Errorf("the next start resyncs: %t", next.Resyncing())
			}
		})
	}
}

// Replicas of one log are never accused, whatever indexes their reports cover.
func TestNoFalsePositives(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	report := func() (h history) {
		for range 1 + random.IntN(6) {
			first := random.Uint64N(60)
			h = append(h, during(first, first+random.Uint64N(5-first%5), first/5)...) // every fifth entry changes the pinset
		}
		return h
	}
	for range 5000 {
		e := voterSet{self: true, quorum: 2, others: []voter{{digests: report()}, {digests: report()}}}
		if own := report(); e.evaluate(own).outcome > agreed {
			t.Fatalf("%v is accused by %v", own, e.others)
		}
	}
}

func TestDisputeEndsOnlyWithAgreement(t *testing.T) {
	f := newFake(during(10, 12, 1))
	f.add("", nil)
	checker, _ := f.open(t, vfs.NewMem())
	for i, step := range []struct {
		digests history
		alerts  int
	}{{during(10, 12, 2), 1}, {during(20, 22, 2), 1}, {during(10, 12, 1), 0}} {
		f.views[0].Report.Replica.Digests = step.digests
		if err := checker.Compare(t.Context()); err != nil || len(checker.Conditions()) != step.alerts {
			t.Errorf("step %d: %v, alerts %v", i, err, checker.Conditions())
		}
	}
}

func TestResyncedPeerIsNoLongerAhead(t *testing.T) {
	f := newFake(during(50, 50, 1))
	f.logEnd = 30
	f.add("", during(20, 21, 2))
	f.add("", during(20, 21, 2))
	checker, _ := f.open(t, vfs.NewMem())
	f.digests = during(27, 28, 3)
	if err := checker.Compare(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestLeaderOffersOneSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(during(1, 1, 1))
		f.leads, f.offers = true, make(chan struct{}, 1000)
		f.add("resyncing", nil)
		checker, _ := f.open(t, vfs.NewMem())
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := checker.Run(ctx); err != nil || len(f.offers) != 1 {
			t.Errorf("%v, %d snapshots", err, len(f.offers))
		}
	})
}

func testPins(t *testing.T, names ...string) (pins []api.Pin) {
	for _, name := range names {
		sum, err := multihash.Sum([]byte(name), multihash.SHA2_256, -1)
		if err != nil {
			t.Fatal(err)
		}
		pin := api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.Raw, sum)), Type: api.TypeData, MaxDepth: -1}
		pin.Name, pin.Mode, pin.ReplicationFactorMin, pin.ReplicationFactorMax = name, api.ModeRecursive, -1, -1
		pins = append(pins, pin)
	}
	return pins
}

func exported(t *testing.T, fs vfs.FS, path string) (names []string) {
	t.Helper()
	file, err := fs.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := backup.Read(file, backup.Rules{}, func(e backup.Entry) error { names = append(names, e.Pin.Name); return nil }); err != nil {
		t.Fatal(err)
	}
	return names
}

// The diverged pinset is saved once, and survives a power cut after each step.
func TestRescueKeepsThePins(t *testing.T) {
	for name, find := range map[string]func(*Rescue) error{"outvoted": (*Rescue).requestResync, "snapshot": (*Rescue).BeforeRestore} {
		t.Run(name, func(t *testing.T) {
			f, fs := newFake(nil), vfs.NewCrashableMem()
			f.pins = testPins(t, "common", "only here")
			var rescue *Rescue
			restart := func() {
				fs = fs.CrashClone(vfs.CrashCloneCfg{})
				_, rescue = f.open(t, fs)
			}
			restart()
			if err := find(rescue); err != nil && !errors.Is(err, ErrDiverged) {
				t.Fatal(err)
			}
			if err := rescue.Finish(t.Context()); !errors.Is(err, ErrDiverged) {
				t.Fatalf("Finish without a restart: %v", err)
			}
			restart()
			f.pins = testPins(t, "common", "only there")
			restart()
			if !rescue.Pending() || rescue.Resyncing() != (name == "outvoted") {
				t.Fatalf("pending %t, resyncing %t", rescue.Pending(), rescue.Resyncing())
			}
			if err := rescue.Finish(t.Context()); err != nil {
				t.Fatal(err)
			}
			restart()
			alerts := rescue.Conditions()
			if rescue.Pending() || len(alerts) != 1 {
				t.Fatalf("pending %t, alerts %v", rescue.Pending(), alerts)
			}
			if got := exported(t, fs, alerts[0].Subject); !slices.Equal(got, []string{"common", "only here"}) {
				t.Errorf("saved %v", got)
			}
			_, command, _ := strings.Cut(alerts[0].Message, "state import ")
			path, _, _ := strings.Cut(command, "'")
			if got := exported(t, fs, path); !slices.Equal(got, []string{"only here"}) {
				t.Errorf("the alert's command imports %v", got)
			}
			if err := fs.Remove(alerts[0].Subject); err != nil || len(rescue.Conditions()) != 0 {
				t.Errorf("after the file was removed: %v, %v", err, rescue.Conditions())
			}
		})
	}
}

func TestSavedPinsetsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, rescue := newFake(nil).open(t, vfs.NewMem())
		for i := range maxSaved + 1 {
			if err := rescue.save(&marker{}); (err != nil) != (i == maxSaved) {
				t.Fatalf("save %d: %v", i, err)
			}
			time.Sleep(time.Second)
		}
	})
}

// A claim is missing even if the cluster has its CID for another namespace or request.
func TestRescueKeepsTheTenants(t *testing.T) {
	f, fs := newFake(nil), vfs.NewMem()
	f.pins, f.namespaces, f.tokens = testPins(t, "shared", "plain"), []string{"a", "b"}, []string{"t1", "t2"}
	claim := func(pin int, namespace, key string) api.Claim {
		return api.Claim{Namespace: namespace, ID: api.ClaimID{Cid: f.pins[pin].Cid, Key: key}, Created: time.Unix(1, 0),
			Options: api.PinOptions{Name: namespace + "/" + key}}
	}
	f.claims = map[api.Cid][]api.Claim{f.pins[0].Cid: {claim(0, "a", ""), claim(0, "a", "k"), claim(0, "b", "")}}
	_, rescue := f.open(t, fs)
	if err := rescue.BeforeRestore(); err != nil {
		t.Fatal(err)
	}
	f.namespaces, f.tokens = []string{"a"}, []string{"t1"}
	f.claims = map[api.Cid][]api.Claim{f.pins[0].Cid: {claim(0, "a", "")}, f.pins[1].Cid: {claim(1, "a", "")}}
	_, rescue = f.open(t, fs)
	m, _ := rescue.current()
	if err := rescue.Finish(t.Context()); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{m.Saved: "a/ a/k b/ plain a b t1 t2", missingName(m.Saved): "a/k b/ plain b t2"} {
		file, err := fs.Open(rescue.path(name))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		summary, err := backup.Read(file, backup.Rules{}, func(e backup.Entry) error { got = append(got, e.Pin.Name); return nil })
		for _, namespace := range summary.Tenants.Namespaces {
			got = append(got, namespace.Name)
		}
		for _, token := range summary.Tenants.Tokens {
			got = append(got, token.ID)
		}
		if err = errors.Join(err, file.Close()); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s has %q, want %s; %v", name, got, want, err)
		}
	}
}

func (*fake) Record(state.RecordKey) (state.Record, error) { return state.Record{}, nil }

func (*fake) Records(_, _ string) iter.Seq2[state.Record, error] {
	return func(func(state.Record, error) bool) {}
}

func (*fake) Webhooks(string) iter.Seq2[api.StoredWebhook, error] {
	return func(func(api.StoredWebhook, error) bool) {}
}
