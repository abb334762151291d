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
	"github.com/holdfast-ipfs/holdfast/state"
)

// Guard configures how many pins one user may unpin before further unpins need confirmation. See
// docs/internals/decisions/unpin-guard.md.
type Guard struct {
	Percent int           // limit as a percentage of the pinset; 100 disables the guard
	Free    int           // unpins that are always allowed, however small the pinset
	Window  time.Duration // time constant with which counted unpins decay
}

const (
	// maxAccounts limits the number of users that are tracked.
	maxAccounts = 1000
	// maxReportedAccounts limits the accounts that are shared with the other peers.
	maxReportedAccounts = 32
)

// Unpins is the leader's guard against mass unpinning. It counts each user's unpins minus that
// user's new pins, so replacing pins does not trigger it.
type Unpins struct {
	cfg      Guard
	deps     Deps
	size     func() uint64        // number of pins
	peerName func(peer.ID) string // a peer's display name

	mu      sync.Mutex
	users   map[string]*api.UnpinAccount
	pending int     // counted unpins that may not be applied yet
	left    float64 // pinset size excluding pending unpins; refreshed when there are none
}

func newUnpins(cfg Guard, deps Deps) *Unpins {
	return &Unpins{cfg: cfg, deps: deps, size: deps.State.Size, peerName: deps.Peers.Called}
}

// account returns a user's account, decayed to now. The caller holds u.mu.
func (u *Unpins) account(by api.Caller, now time.Time) *api.UnpinAccount {
	if u.users == nil {
		u.users = map[string]*api.UnpinAccount{}
	}
	a := u.users[by.User]
	if a == nil {
		if len(u.users) >= maxAccounts {
			lowest := slices.MinFunc(slices.Collect(maps.Keys(u.users)),
				func(x, y string) int { return cmp.Compare(u.users[x].Net, u.users[y].Net) })
			delete(u.users, lowest)
		}
		a = &api.UnpinAccount{At: now}
		u.users[by.User] = a
	}
	u.decay(a, now)
	return a
}

// decay applies exponential decay to an account, and unblocks it once it falls below half the
// limit. The caller holds u.mu.
func (u *Unpins) decay(a *api.UnpinAccount, now time.Time) {
	if passed := now.Sub(a.At); passed > 0 {
		a.Net *= math.Exp(-float64(passed) / float64(u.cfg.Window))
	}
	a.At = now
	if !a.Asked.IsZero() && a.Net < u.limit(a)/2 {
		a.Asked, a.Refused = time.Time{}, 0
	}
}

// validToken reports whether token is the account's current confirmation token.
func (u *Unpins) validToken(a *api.UnpinAccount, token string, now time.Time) bool {
	return token != "" && token == a.Token && now.Sub(a.Used) < u.cfg.Window
}

// limit returns the net number of unpins allowed for an account.
func (u *Unpins) limit(a *api.UnpinAccount) float64 {
	return max(float64(u.cfg.Free), u.baseline(a)*float64(u.cfg.Percent)/100)
}

// baseline estimates the pinset's size without the user's unpins.
func (u *Unpins) baseline(a *api.UnpinAccount) float64 {
	if u.pending == 0 {
		u.left = float64(u.size())
	}
	return u.left + max(a.Net, 0)
}

// admit counts an unpin or rejects it with code unconfirmed. After a success, call release once the
// unpin has been applied or has failed.
func (u *Unpins) admit(by api.Caller, confirm string, now time.Time) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	a := u.account(by, now)
	limit := u.limit(a)
	switch {
	case u.cfg.Percent >= 100, now.Before(a.Meant):
	case u.validToken(a, confirm, now):
		// A confirmed unpin is not counted, and also cancels one earlier unpin from the count.
		a.Used = now
		a.Net = max(a.Net-1, min(a.Net, 0))
	case a.Asked.IsZero() && a.Net+1 <= limit:
		a.By = by
		a.Net++
	default:
		return u.reject(a, by, now)
	}
	u.pending++
	u.left--
	return nil
}

// reject blocks the account and returns the error that carries its confirmation token. The caller holds
// u.mu.
func (u *Unpins) reject(a *api.UnpinAccount, by api.Caller, now time.Time) error {
	if a.Asked.IsZero() {
		a.Asked, a.Refused = now, 0
	}
	if !u.validToken(a, a.Token, now) {
		a.Token = strings.ToLower(rand.Text()[:10])
	}
	a.By, a.Used = by, now
	a.Refused++
	return &api.Error{Code: api.CodeUnconfirmed, Confirm: a.Token, Message: fmt.Sprintf(
		"not unpinned yet: %s, which may be a mistake. If this is intended, repeat the request with confirm=%s, "+
			"or allow all of this client's unpins with 'cluster-ctl pin confirm %s'",
		u.describe(a), a.Token, a.Token)}
}

// release marks admitted unpins as no longer pending.
func (u *Unpins) release(pins int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.pending -= pins
}

// credit subtracts a user's new pins from the account.
func (u *Unpins) credit(by api.Caller, pins int, now time.Time) {
	if pins == 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.left += float64(pins)
	u.account(by, now).Net -= float64(pins)
}

// describe states who unpinned how much.
func (u *Unpins) describe(a *api.UnpinAccount) string {
	who := a.By.String()
	if a.By.Via != "" {
		who += ", through " + u.peerName(a.By.Via) + ","
	}
	return fmt.Sprintf("%s has shrunk the pinset by %.0f of %.0f pins within about %s", who, a.Net, u.baseline(a), shortDuration(u.cfg.Window))
}

// shortDuration formats d without trailing zero units.
func shortDuration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// ConfirmUnpins lifts the guard for one Window for the user whose unpins were rejected with token.
// Errors: not_found, no_leader.
func (u *Unpins) ConfirmUnpins(_ context.Context, token string) (api.UnpinsConfirmed, error) {
	if !u.deps.Log.IsLeader() {
		return api.UnpinsConfirmed{}, agreement.NotLeader()
	}
	now := u.deps.Wall()
	u.mu.Lock()
	defer u.mu.Unlock()
	for user, a := range u.users {
		if u.validToken(a, token, now) {
			a.Net, a.At, a.Asked, a.Refused, a.Meant = min(a.Net, 0), now, time.Time{}, 0, now.Add(u.cfg.Window)
			u.deps.Logger.Info("mass unpin confirmed", "user", user, "from", a.By.From, "until", a.Meant)
			return api.UnpinsConfirmed{User: user, From: a.By.From, Until: a.Meant.UTC().Truncate(time.Second)}, nil
		}
	}
	return api.UnpinsConfirmed{}, api.Errorf(api.CodeNotFound,
		"no unpins are waiting for the token %q; find the current token in the unpin error or with 'cluster-ctl health alerts'", token)
}

// Conditions returns, on the leader, an alert condition for each user whose unpins are blocked.
func (u *Unpins) Conditions() []api.Condition {
	if !u.deps.Log.IsLeader() {
		return nil
	}
	var found []api.Condition
	u.mu.Lock()
	defer u.mu.Unlock()
	for user, a := range u.users {
		if u.decay(a, u.deps.Wall()); a.Asked.IsZero() {
			continue
		}
		found = append(found, api.Condition{Name: api.AlertUnpins, Subject: user, Since: a.Asked, Message: fmt.Sprintf(
			"%s. %d further requests were rejected. If this is intended, allow them with 'cluster-ctl pin confirm %s'. "+
				"If not, stop that client: 'cluster-ctl changes' lists the removed pins, and their blocks remain until the next GC",
			u.describe(a), a.Refused, a.Token)})
	}
	return found
}

// UnpinAccounts returns the accounts to pass on to the next leader, or nil on a follower.
func (u *Unpins) UnpinAccounts() []api.UnpinAccount {
	if !u.deps.Log.IsLeader() {
		return nil
	}
	now := u.deps.Wall()
	u.mu.Lock()
	defer u.mu.Unlock()
	var out []api.UnpinAccount
	for _, a := range u.users {
		if u.decay(a, now); a.Net > float64(u.cfg.Free)/2 || !a.Asked.IsZero() || now.Before(a.Meant) {
			out = append(out, *a)
		}
	}
	slices.SortFunc(out, func(a, b api.UnpinAccount) int { return cmp.Compare(b.Net, a.Net) })
	return out[:min(len(out), maxReportedAccounts)]
}

// TakeOver loads the accounts that the previous leader last reported.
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

// unpin returns the command that removes current. An unpin may be decided several times; counted
// records whether the guard has already counted it.
func (u *Unpins) unpin(req api.UnpinRequest, current api.Pin, now time.Time, counted *bool) (agreement.Command, error) {
	if current.Protect && !req.Force {
		return nil, api.Errorf(api.CodeProtected,
			"%s is protected; to unpin it anyway use 'cluster-ctl pin rm --force', or force=true in the REST API", req.Cid)
	}
	if current.Revision != 0 && req.Revision == 0 && !*counted {
		if err := u.admit(req.By, req.Confirm, now); err != nil {
			return nil, err
		}
		*counted = true
	}
	return state.UnpinCommand{Cid: req.Cid.Cid, Expect: current.Revision, RequestID: req.RequestID, At: now}, nil
}
