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
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
)

// Guard configures how many pins one user may unpin before further unpins need confirmation. See
// docs/internals/decisions/unpin-guard.md.
type Guard struct {
	Percent int           // limit as a percentage of the pinset; 100 disables the guard
	Free    int           // unpins that are always allowed, however small the pinset
	Window  time.Duration // time constant with which counted unpins decay
}

const (
	// maxAccounts limits the number of users whose unpins are counted.
	maxAccounts = 1000
	// maxReportedAccounts limits the per-user unpin counts that the leader shares with the other peers.
	maxReportedAccounts = 32
)

// Unpins is the leader's guard against mass unpinning. It counts each user's unpins minus that
// user's new pins, so replacing pins never triggers it. Each token and each namespace is counted separately.
type Unpins struct {
	cfg      Guard
	deps     Deps
	peerName func(peer.ID) string // a peer's display name

	mu       sync.Mutex
	users    map[string]*api.UnpinAccount // by accountName
	inFlight map[string]*unapplied        // by namespace; only while it has any
}

// unapplied tracks the counted unpins of a namespace that may not be applied yet.
type unapplied struct {
	unpins int
	left   float64 // pins that the namespace will have once they are applied
}

func newUnpins(cfg Guard, deps Deps) *Unpins {
	return &Unpins{cfg: cfg, deps: deps, peerName: deps.Peers.Called, inFlight: map[string]*unapplied{}}
}

// qualified prefixes name with the caller's namespace and a slash, unless that is the default one.
func qualified(by api.Caller, name string) string {
	if by.In() == api.DefaultNamespace {
		return name
	}
	return by.In() + "/" + name
}

// accountName returns the key under which a caller's unpins are counted. Its alert has that subject.
// A token shares the count of its parent, so that creating tokens does not multiply the limit.
func (u *Unpins) accountName(by api.Caller) string {
	if by.Token != "" {
		token, _, _ := u.deps.State.APIToken(by.Token) // if it cannot be read, it is counted alone
		by.Token = cmp.Or(token.Parent, by.Token)
		return qualified(by, by.Principal())
	}
	return qualified(by, by.User)
}

// guards reports whether unpins in the caller's namespace are counted.
func (u *Unpins) guards(by api.Caller) bool {
	if by.In() == api.DefaultNamespace {
		return true
	}
	namespace, _ := u.deps.State.Namespace(by.In())
	return namespace.UnpinGuard
}

// pinsLeft returns the number of pins in a namespace, excluding counted unpins. The caller holds u.mu.
func (u *Unpins) pinsLeft(name string) float64 {
	if pending := u.inFlight[name]; pending != nil {
		return pending.left
	}
	if name == api.DefaultNamespace && !u.deps.State.HasClaims() && u.deps.State.ShardCount() == 0 {
		return float64(u.deps.State.Size())
	}
	// This reads a counter. If that fails, 0 only makes the guard stricter.
	pins, _ := u.deps.State.Count(context.Background(), api.PinFilter{Namespace: name})
	return float64(pins)
}

// account returns a user's count of recent unpins, decayed to now. The caller holds u.mu.
func (u *Unpins) account(by api.Caller, now time.Time) *api.UnpinAccount {
	if u.users == nil {
		u.users = map[string]*api.UnpinAccount{}
	}
	a := u.users[u.accountName(by)]
	if a == nil {
		if len(u.users) >= maxAccounts {
			lowest := slices.MinFunc(slices.Collect(maps.Keys(u.users)),
				func(x, y string) int { return cmp.Compare(u.users[x].Net, u.users[y].Net) })
			delete(u.users, lowest)
		}
		a = &api.UnpinAccount{By: by, At: now}
		u.users[u.accountName(by)] = a
	}
	u.decay(a, now)
	return a
}

// decay applies exponential decay to an account, and unblocks it once it falls below half the
// limit. The caller holds u.mu.
func (u *Unpins) decay(a *api.UnpinAccount, now time.Time) {
	if passed := now.Sub(a.At); passed > 0 {
		a.Net *= math.Exp(-float64(passed) / float64(u.cfg.Window))
	} else if walltime.Misdated(a.At, now) { // a confirmation must not outlast its window
		for _, at := range []*time.Time{&a.Meant, &a.Used} {
			if !at.IsZero() {
				*at = at.Add(passed)
			}
		}
	}
	a.At = now
	if !a.Asked.IsZero() && a.Net < u.limit(a)/2 {
		a.Asked, a.Refused = time.Time{}, 0
	}
}

// validToken reports whether token is the unexpired token that confirms this user's mass unpin.
func (u *Unpins) validToken(a *api.UnpinAccount, token string, now time.Time) bool {
	return token != "" && token == a.Token && now.Sub(a.Used) < u.cfg.Window
}

// limit returns how many unpins, minus new pins, a user is allowed without confirmation.
func (u *Unpins) limit(a *api.UnpinAccount) float64 {
	return max(float64(u.cfg.Free), u.baseline(a)*float64(u.cfg.Percent)/100)
}

// baseline estimates how many pins the user's namespace would have without the user's recent unpins.
func (u *Unpins) baseline(a *api.UnpinAccount) float64 { return u.pinsLeft(a.By.In()) + max(a.Net, 0) }

// admit counts an unpin or rejects it with code unconfirmed. If it was counted, call release once the
// unpin has been applied or has failed.
func (u *Unpins) admit(by api.Caller, confirm string, now time.Time) (counted bool, err error) {
	if !u.guards(by) {
		return false, nil
	}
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
		return false, u.reject(a, by, now)
	}
	pending := u.inFlight[by.In()]
	if pending == nil {
		pending = &unapplied{left: u.pinsLeft(by.In())}
		u.inFlight[by.In()] = pending
	}
	pending.unpins++
	pending.left--
	return true, nil
}

// reject blocks a user's further unpins and returns the error that carries the token to confirm
// them. The caller holds u.mu.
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
			"or allow all of this client's unpins with '%s'",
		u.describe(a), a.Token, confirmCommand(a))}
}

// release records that unpins counted by admit have been applied or have failed.
func (u *Unpins) release(by api.Caller, pins int) {
	if pins == 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	pending := u.inFlight[by.In()]
	if pending.unpins -= pins; pending.unpins == 0 {
		delete(u.inFlight, by.In())
	}
}

// credit subtracts a user's new pins from that user's count of recent unpins.
func (u *Unpins) credit(by api.Caller, pins int, now time.Time) {
	if pins == 0 || !u.guards(by) {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if pending := u.inFlight[by.In()]; pending != nil {
		pending.left += float64(pins)
	}
	u.account(by, now).Net -= float64(pins)
}

// describe states who unpinned how much.
func (u *Unpins) describe(a *api.UnpinAccount) string {
	who := a.By.String()
	if a.By.Via != "" {
		who += ", through " + u.peerName(a.By.Via) + ","
	}
	what := "the pinset"
	if a.By.In() != api.DefaultNamespace {
		what = "namespace " + a.By.In()
	}
	return fmt.Sprintf("%s has shrunk %s by %.0f of %.0f pins within %s", who, what, a.Net, u.baseline(a), shortDuration(u.cfg.Window))
}

// confirmCommand returns the cluster-ctl command that allows a blocked user's unpins.
func confirmCommand(a *api.UnpinAccount) string {
	if a.By.In() == api.DefaultNamespace {
		return "cluster-ctl pin confirm " + a.Token
	}
	return "cluster-ctl --namespace " + a.By.In() + " pin confirm " + a.Token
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
// Outside the default namespace the token has the form NAMESPACE/TOKEN. Errors: not_found, no_leader.
func (u *Unpins) ConfirmUnpins(_ context.Context, token string) (api.UnpinsConfirmed, error) {
	if !u.deps.Log.IsLeader() {
		return api.UnpinsConfirmed{}, agreement.NotLeader()
	}
	namespace, now := api.DefaultNamespace, u.deps.Wall()
	if prefix, rest, found := strings.Cut(token, "/"); found {
		namespace, token = prefix, rest
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for user, a := range u.users {
		if a.By.In() == namespace && u.validToken(a, token, now) {
			a.Net, a.At, a.Asked, a.Refused, a.Meant = min(a.Net, 0), now, time.Time{}, 0, now.Add(u.cfg.Window)
			u.deps.Logger.Info("mass unpin confirmed", "user", user, "from", a.By.From, "until", a.Meant)
			return api.UnpinsConfirmed{User: strings.TrimPrefix(user, qualified(a.By, "")), From: a.By.From, Until: a.Meant.UTC().Truncate(time.Second)}, nil
		}
	}
	return api.UnpinsConfirmed{}, unknownTokenError(token)
}

func unknownTokenError(token string) error {
	return api.Errorf(api.CodeNotFound,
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
		if u.decay(a, u.deps.Wall()); a.Asked.IsZero() || !u.guards(a.By) {
			continue
		}
		flag := ""
		if a.By.In() != api.DefaultNamespace {
			flag = "--namespace " + a.By.In() + " "
		}
		found = append(found, alerts.Raise(api.Condition{Name: api.AlertUnpins, Subject: user, Tenant: a.By.In() != api.DefaultNamespace, Since: a.Asked,
			Count: uint64(a.Refused), Detail: fmt.Sprintf("%s. %d further requests were rejected", u.describe(a), a.Refused),
			Remedy: fmt.Sprintf("If this is intended, allow them with '%s'. "+
				"If not, stop that client: 'cluster-ctl %schanges' lists the removed pins, and their blocks remain until the next GC.", confirmCommand(a), flag)})...)
	}
	return found
}

// UnpinAccounts returns the highest per-user unpin counts, for the next leader, or nil on a follower.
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

// TakeOver loads the per-user unpin counts that the previous leader last reported.
func (u *Unpins) TakeOver() {
	for _, view := range u.deps.Monitor.View() {
		if len(view.Report.Unpins) == 0 || view.Report.Peer == u.deps.Peers.Self() {
			continue
		}
		u.mu.Lock()
		u.users = map[string]*api.UnpinAccount{}
		for _, a := range view.Report.Unpins {
			u.users[u.accountName(a.By)] = &a
		}
		u.mu.Unlock()
	}
}
