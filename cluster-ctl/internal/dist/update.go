package dist

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxRounds limits how often an update reads the site. It takes three rounds without other publishers.
const maxRounds = 30

// Options apply to every change of a site.
type Options struct {
	IPNSKey string         // the key of the peer's node that names the site, unless the cluster owns its name; "" publishes no name
	NewName bool           // accept a key that does not belong to the site's IPNS name
	KeepOld time.Duration  // how long a replaced root stays pinned
	Pin     api.PinOptions // the replication factors; if unset, those last chosen for the site
}

// Result describes a site after a change.
type Result struct {
	Root        api.Cid  `json:"root"`
	Name        api.Path `json:"name,omitempty"` // the IPNS name, if it points to Root
	Releases    []string `json:"releases"`       // those that the change concerns, as PRODUCT/VERSION
	Changed     bool     `json:"changed"`        // false if the site had the change already
	NewBytes    uint64   `json:"new_bytes"`      // sent to the cluster
	SharedBytes uint64   `json:"shared_bytes"`   // the rest of the site
	Warnings    []string `json:"warnings,omitempty"`
}

// Publish adds releases to the site, which it creates if necessary. Whenever it fails or is interrupted,
// the site is complete, with or without the releases, and calling it again finishes the work.
func (s Site) Publish(ctx context.Context, p Publication, o Options) (Result, error) {
	u := update{Site: s, options: o, change: p.apply, key: p.Key, newKey: p.NewKey}
	for _, in := range p.Releases {
		u.result.Releases = append(u.result.Releases, in.product+"/"+in.version)
	}
	return u.run(ctx)
}

// Remove removes a release from the site, with the guarantees of Publish. It gives a site without an
// IPNS name one only with NewName.
func (s Site) Remove(ctx context.Context, product, version string, o Options) (Result, error) {
	state, err := s.read(ctx, "")
	if err != nil {
		return Result{}, err
	}
	if state.catalog.Name == "" && slices.ContainsFunc(state.heads, isKept) && !o.NewName {
		o.IPNSKey = ""
	}
	u := update{Site: s, options: o, change: removal(product, version), result: Result{Releases: []string{product + "/" + version}}}
	return u.run(ctx)
}

// update is one change in progress.
type update struct {
	Site
	options Options
	change  change
	key     *SecretKey // to compare with the keys of the site's releases, or nil
	newKey  bool       // see Publication
	result  Result
	pinned  api.Cid // the root that this update added last

	name      api.Path // the site's IPNS name, once it is known
	owned     bool     // the cluster has its key
	pointed   api.Cid  // the root to which this update last pointed the name
	pointings int      // how often it did
}

func (u *update) run(ctx context.Context) (Result, error) {
	for range maxRounds {
		if done, err := u.round(ctx); done || err != nil {
			return u.result, err
		}
	}
	return u.result, errors.New("other publishers keep changing the site; run the command again")
}

// round adds a root if the site lacks the change or has several heads, or else points the name to the head.
// Only a round that finds both done finishes the update, so no root expires before the name is read back.
func (u *update) round(ctx context.Context) (done bool, err error) {
	// The name is read before the pins, so that its target is never newer than the head.
	name, err := u.readName(ctx)
	if err != nil {
		return false, err
	}
	state, err := u.read(ctx, name.Path)
	if err != nil {
		return false, err
	}
	next := state.catalog
	next.Entries = slices.Clone(next.Entries)
	changed, err := u.change(&next)
	if err == nil && changed {
		err = u.checkSigner(ctx, state.catalog)
	}
	if err != nil {
		return false, errors.Join(err, u.withdraw(ctx, state))
	}
	if name, err = u.claimName(ctx, name, &next); err != nil {
		return false, errors.Join(err, u.withdraw(ctx, state))
	}
	if changed || next.Name != state.catalog.Name || len(state.heads) != 1 || expires(state.heads[0]) || u.changesReplication(state.heads[0]) {
		return false, u.addRoot(ctx, state, next)
	}
	if head := state.heads[0].Cid; name.Name != "" && string(name.Path) != "/ipfs/"+head.String() {
		return false, u.pointName(ctx, name, head)
	}
	return true, u.finish(ctx, state, name)
}

// changesReplication reports whether the options ask for factors that no root has been given yet.
func (u *update) changesReplication(head api.Pin) bool {
	low, high := u.options.Pin.ReplicationFactorMin, u.options.Pin.ReplicationFactorMax
	return !u.pinned.Defined() && (low != 0 && low != head.ReplicationFactorMin || high != 0 && high != head.ReplicationFactorMax)
}

func (u *update) addRoot(ctx context.Context, before snapshot, next catalog) error {
	next.Generation++
	root, err := u.buildRoot(ctx, next)
	if err != nil {
		return err
	}
	stored, err := u.storedFiles(ctx, before, next)
	if err != nil {
		return err
	}
	sent, err := u.upload(ctx, root, stored, u.pinOptions(u.options.Pin, before, next.Generation))
	if err != nil {
		return err
	}
	u.pinned, u.result.Changed = api.NewCid(root.cid), true
	u.result.NewBytes += sent
	return nil
}

// withdraw unpins the root of this update if it has lost a conflict with a concurrent publisher's root.
func (u *update) withdraw(ctx context.Context, state snapshot) error {
	if slices.IndexFunc(state.heads, func(head api.Pin) bool { return head.Cid == u.pinned }) < 1 {
		return nil
	}
	if _, err := u.Cluster.Unpin(ctx, u.pinned); err != nil {
		return fmt.Errorf("cannot unpin the unused root %s: %w", u.pinned, err)
	}
	return nil
}

// finish gives an expiry to the roots other than the only head.
func (u *update) finish(ctx context.Context, state snapshot, name api.Name) error {
	head := state.heads[0].Cid
	root, err := u.Cluster.Stat(ctx, head.String())
	if err != nil {
		return err
	}
	u.result.Root, u.result.SharedBytes = head, root.Size-min(root.Size, u.result.NewBytes)
	now, err := u.Cluster.Now(ctx)
	if err != nil {
		return err
	}
	if u.result.Name = name.Name; name.Name != state.catalog.Name {
		u.warnf("%s was not updated, so the older roots stay pinned", state.catalog.Name)
		return nil
	}
	for _, pin := range state.pins {
		if pin.Cid == head || expires(pin) {
			continue
		}
		pin.ExpireAt = now.Add(u.options.KeepOld)
		if _, err := u.Cluster.Pin(ctx, pin.Cid, pin.PinOptions); err != nil {
			u.warnf("the old root %s stays pinned until the next change, because its expiry cannot be set: %v", pin.Cid, err)
		}
	}
	return nil
}

func (u *update) warnf(format string, args ...any) {
	u.result.Warnings = append(u.result.Warnings, fmt.Sprintf(format, args...))
}
