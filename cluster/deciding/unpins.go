package deciding

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
)

// Guard says how many pins a user may let go of before somebody has to confirm that
// it is meant. See docs/internals/decisions/unpin-guard.md.
type Guard struct {
	Percent int           // of the pinset; 100: nobody is asked
	Free    int           // so many may go however small the pinset is
	Window  time.Duration // how long an unpin counts, about
}

const (
	// maxAccounts is how many users are counted each on their own.
	maxAccounts = 1000
	// toldAccounts is how many of them the other peers are told of.
	toldAccounts = 32
)

// Unpins counts on the leader what each user lets go of, less what the same user has
// pinned: who replaces pins all day makes the pinset no smaller.
type Unpins struct {
	cfg    Guard
	deps   Deps
	size   func() uint64        // number of pins
	called func(peer.ID) string // a peer, for people

	mu      sync.Mutex
	users   map[string]*api.UnpinAccount
	pending int     // unpins that are counted, and whose pins may still be there
	left    float64 // pins without these; size tells it while there are none
}

func newUnpins(cfg Guard, deps Deps) *Unpins {
	return &Unpins{cfg: cfg, deps: deps, size: deps.State.Size, called: deps.Peers.Called}
}

// of returns a user's account as it is now. Under mu.
func (u *Unpins) of(by api.Asker, now time.Time) *api.UnpinAccount {
	if u.users == nil {
		u.users = map[string]*api.UnpinAccount{}
	}
	a := u.users[by.User]
	if a == nil {
		if len(u.users) >= maxAccounts {
			least := slices.MinFunc(slices.Collect(maps.Keys(u.users)), func(x, y string) int { return cmp.Compare(u.users[x].Net, u.users[y].Net) })
			delete(u.users, least)
		}
		a = &api.UnpinAccount{At: now}
		u.users[by.User] = a
	}
	u.fade(a, now)
	return a
}

// fade lets time pass: each unpin counts less and less, and all that is left of a
// question goes when half of what raised it has been forgotten. Under mu.
func (u *Unpins) fade(a *api.UnpinAccount, now time.Time) {
	if passed := now.Sub(a.At); passed > 0 {
		a.Net *= math.Exp(-float64(passed) / float64(u.cfg.Window))
	}
	a.At = now
	if !a.Asked.IsZero() && a.Net < u.limit(a)/2 {
		a.Asked, a.Refused = time.Time{}, 0
	}
}

// confirms says whether a token is that of an account.
func (u *Unpins) confirms(a *api.UnpinAccount, token string, now time.Time) bool {
	return token != "" && token == a.Token && now.Sub(a.Used) < u.cfg.Window
}

// limit is how much a user's account may come to.
func (u *Unpins) limit(a *api.UnpinAccount) float64 {
	return max(float64(u.cfg.Free), u.before(a)*float64(u.cfg.Percent)/100)
}

// before is about how many pins there would be without the user's unpins.
func (u *Unpins) before(a *api.UnpinAccount) float64 {
	if u.pending == 0 {
		u.left = float64(u.size())
	}
	return u.left + max(a.Net, 0)
}

// take counts an unpin, or refuses it with code unconfirmed. When the pin has gone, or
// will not go, settle is to be told.
func (u *Unpins) take(by api.Asker, confirm string, now time.Time) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	a := u.of(by, now)
	limit := u.limit(a)
	switch {
	case u.cfg.Percent >= 100, now.Before(a.Meant):
	case u.confirms(a, confirm, now):
		// It was meant, and so was as much of what went before.
		a.Used = now
		a.Net = max(a.Net-1, min(a.Net, 0))
	case a.Asked.IsZero() && a.Net+1 <= limit:
		a.By = by
		a.Net++
	default:
		return u.refuse(a, by, now)
	}
	u.pending++
	u.left--
	return nil
}

// refuse asks whether an unpin is meant. Under mu.
func (u *Unpins) refuse(a *api.UnpinAccount, by api.Asker, now time.Time) error {
	if a.Asked.IsZero() {
		a.Asked, a.Refused = now, 0
	}
	if !u.confirms(a, a.Token, now) {
		a.Token = strings.ToLower(rand.Text()[:10])
	}
	a.By, a.Used = by, now
	a.Refused++
	return &api.Error{Code: api.CodeUnconfirmed, Confirm: a.Token, Message: fmt.Sprintf(
		"not unpinned yet: %s, which may be a mistake. If it is meant, repeat the request with confirm=%s, or let all of that client's go on with 'cluster-ctl pin confirm %s'",
		u.told(a), a.Token, a.Token)}
}

// settle takes back that some pins are still there whose unpins were counted.
func (u *Unpins) settle(pins int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.pending -= pins
}

// made counts new pins.
func (u *Unpins) made(by api.Asker, pins int, now time.Time) {
	if pins == 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.left += float64(pins)
	u.of(by, now).Net -= float64(pins)
}

// told says how much went, and through whom.
func (u *Unpins) told(a *api.UnpinAccount) string {
	who := a.By.String()
	if a.By.Via != "" {
		who += ", through " + u.called(a.By.Via) + ","
	}
	return fmt.Sprintf("%s has made the pinset smaller by %.0f of %.0f pins within %s", who, a.Net, u.before(a), plain(u.cfg.Window))
}

// plain is a duration without the units that are zero.
func plain(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// ConfirmUnpins says that the unpins which were refused with a token are meant: that
// user's go on without a question. Errors: not_found, no_leader.
func (u *Unpins) ConfirmUnpins(_ context.Context, token string) (api.UnpinsConfirmed, error) {
	if !u.deps.Log.IsLeader() {
		return api.UnpinsConfirmed{}, agreement.NotLeader()
	}
	now := u.deps.Wall()
	u.mu.Lock()
	defer u.mu.Unlock()
	for user, a := range u.users {
		if u.confirms(a, token, now) {
			a.Net, a.At, a.Asked, a.Refused, a.Meant = min(a.Net, 0), now, time.Time{}, 0, now.Add(u.cfg.Window)
			u.deps.Logger.Info("many unpins are confirmed", "user", user, "from", a.By.From, "until", a.Meant)
			return api.UnpinsConfirmed{User: user, From: a.By.From, Until: a.Meant.UTC().Truncate(time.Second)}, nil
		}
	}
	return api.UnpinsConfirmed{}, api.Errorf(api.CodeNotFound, "no unpins wait for the token %q; the error that refused them, and 'cluster-ctl health alerts', have the right one", token)
}

// Conditions tells, on the leader, whose unpins are refused.
func (u *Unpins) Conditions() []api.Condition {
	if !u.deps.Log.IsLeader() {
		return nil
	}
	var found []api.Condition
	u.mu.Lock()
	defer u.mu.Unlock()
	for user, a := range u.users {
		if u.fade(a, u.deps.Wall()); a.Asked.IsZero() {
			continue
		}
		found = append(found, api.Condition{Name: api.AlertUnpins, Subject: user, Since: a.Asked, Message: fmt.Sprintf(
			"%s. %d further requests were refused. If it is meant, let them go on with 'cluster-ctl pin confirm %s'. If not, stop that client: 'cluster-ctl changes' lists what went, and the blocks stay until garbage is collected",
			u.told(a), a.Refused, a.Token)})
	}
	return found
}

// UnpinAccounts are those that the next leader should know: nil if this peer does not
// lead.
func (u *Unpins) UnpinAccounts() []api.UnpinAccount {
	if !u.deps.Log.IsLeader() {
		return nil
	}
	now := u.deps.Wall()
	u.mu.Lock()
	defer u.mu.Unlock()
	var out []api.UnpinAccount
	for _, a := range u.users {
		if u.fade(a, now); a.Net > float64(u.cfg.Free)/2 || !a.Asked.IsZero() || now.Before(a.Meant) {
			out = append(out, *a)
		}
	}
	slices.SortFunc(out, func(a, b api.UnpinAccount) int { return cmp.Compare(b.Net, a.Net) })
	return out[:min(len(out), toldAccounts)]
}

// TakeOver goes on with the accounts of the leader before, as it last told of them.
func (u *Unpins) TakeOver() {
	for _, view := range u.deps.Monitor.View() {
		if len(view.Report.Unpins) == 0 || view.Report.Peer == u.deps.Peers.Self() {
			continue
		}
		u.mu.Lock()
		u.users = map[string]*api.UnpinAccount{}
		for _, a := range view.Report.Unpins {
			u.users[a.By.User] = &a
		}
		u.mu.Unlock()
	}
}
