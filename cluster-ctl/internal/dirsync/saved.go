package dirsync

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// FormatFlags are the flags that affect CIDs, which are the keys of api.SyncOptions.Format.
var FormatFlags = []string{profileFlag, "layout", "chunker", "raw-leaves", "cid-version", "hash"}

const profileFlag = "cid-profile"

// Change holds the options that one run names.
type Change struct {
	Keep   *int
	Hidden *bool
	Ignore []api.SyncRules // they are added to the saved ones
	Format map[string]string
	Pin    api.PinOptions // with the Name
	Reset  api.Reset      // it can also clear keep, hidden, ignore, ignore-rules-path and the FormatFlags
}

// Saved holds the options of a run. They stay with the name once the run has stored its version.
type Saved struct {
	api.SyncOptions
	Warning string

	changed, keepsLess bool
	unknownRules       bool      // the versions were made with ignore rules that were not saved, if with any
	unknownAt          time.Time // when the newest of those was uploaded; the run sets it
}

// Recall returns the saved options of a name, with a change.
func Recall(ctx context.Context, cluster Cluster, change Change) (out Saved, err error) {
	before, err := fromCurrentPeer(func() (api.SyncOptions, error) { return cluster.SyncOptions(ctx, change.Pin.Name) })
	older := mayBeOlderPeer(err)
	if older && !change.Reset.All {
		return out, fmt.Errorf("cannot read the saved options, so give them all with --replace-options, or upgrade: %w", err)
	} else if err != nil && !older {
		return out, err
	}
	if out.SyncOptions, err = change.apply(before); err != nil {
		return out, err
	}
	was, _ := json.Marshal(before) // it came from JSON
	next, err := json.Marshal(out.SyncOptions)
	switch {
	case len(next) > ops.MaxSyncOptionsBytes:
		err = refusef("the options of this name take over %d KiB; shorten the ignore rules, or remove them with --clear", ops.MaxSyncOptionsBytes>>10)
	case older:
		out.Warning = "the peer cannot save options until the cluster is upgraded; repeat them in every run"
	case before.Revision == 0:
		out.changed, out.unknownRules = true, !change.Reset.All
		if change.Keep == nil && out.Keep == 0 {
			out.Warning = "the earlier runs of this name saved no --keep, so all versions stay until you give one"
		}
	default:
		out.changed, out.keepsLess = !bytes.Equal(was, next), out.KeepsLess(before)
	}
	return out, err
}

func (c Change) apply(o api.SyncOptions) (api.SyncOptions, error) {
	if c.Reset.All {
		o = api.SyncOptions{Keep: 1, Revision: o.Revision}
	}
	o.Ignore, o.Format = slices.Clone(o.Ignore), maps.Collect(maps.All(o.Format))
	ofPin := api.Reset{Clear: slices.DeleteFunc(slices.Clone(c.Reset.Clear), func(flag string) bool { return clearOption(&o, flag) })}
	if err := ofPin.Validate(); err != nil {
		return o, refusef("--clear: %v; a sync also has keep, hidden, ignore, ignore-rules-path, %s", err, strings.Join(FormatFlags, ", "))
	}
	o.Pin = ofPin.Apply(o.Pin).Amended(c.Pin)
	o.Pin.ExpireAt = time.Time{}
	if c.Keep != nil {
		o.Keep = *c.Keep
	}
	if c.Hidden != nil {
		o.Hidden = *c.Hidden
	}
	if c.Format[profileFlag] != "" { // it has a value for each
		clear(o.Format)
	}
	maps.Copy(o.Format, c.Format)
	for _, rules := range c.Ignore {
		o.Ignore = addRules(o.Ignore, rules)
	}
	return o, nil
}

// clearOption reports whether a flag is that of an option other than those of the pin.
func clearOption(o *api.SyncOptions, flag string) bool {
	switch flag {
	case "keep":
		o.Keep = 1
	case "hidden":
		o.Hidden = false
	case "ignore", "ignore-rules-path":
		o.Ignore = slices.DeleteFunc(o.Ignore, func(r api.SyncRules) bool { return (r.File == "") == (flag == "ignore") })
	default:
		delete(o.Format, flag)
		return slices.Contains(FormatFlags, flag)
	}
	return true
}

// addRules puts rules after those of their kind, in place of the same rule or the earlier text of their file.
// Files come first, so that the command line overrides them.
func addRules(all []api.SyncRules, rules api.SyncRules) []api.SyncRules {
	at := slices.IndexFunc(all, func(r api.SyncRules) bool {
		return r.File == rules.File && (r.File != "" || bytes.Equal(r.Text, rules.Text))
	})
	if at >= 0 {
		rules.Seen = slices.Compact(slices.Sorted(slices.Values(slices.Concat(all[at].Seen, rules.Seen))))
		all = slices.Delete(all, at, at+1)
	}
	if at = slices.IndexFunc(all, func(r api.SyncRules) bool { return r.File == "" }); at < 0 || rules.File == "" {
		at = len(all)
	}
	return slices.Insert(all, at, rules)
}

// CheckFormat finds an invalid format without the cluster.
func (o *Options) CheckFormat() error {
	_, err := dagbuild.NewFormat(o.Params)
	return err
}

// Use makes o follow saved, except for the Format and the Ignore rules, which the caller interprets.
func (o *Options) Use(saved Saved) {
	pin := saved.Pin
	pin.Name, pin.ExpireAt = o.Params.Name, o.Params.ExpireAt
	o.Saved, o.Keep, o.Hidden, o.Params.PinOptions = saved, saved.Keep, saved.Hidden, pin
}

// save stores changed options. It follows the upload, so that a refused run leaves them as they were.
func (r *run) save(ctx context.Context) error {
	if !r.Saved.changed {
		return nil
	}
	options := r.Saved.SyncOptions
	options.Pin.Name = r.Params.Name
	err := r.cluster.SaveSyncOptions(ctx, options)
	switch {
	case errors.Is(err, api.ErrConflict):
		return errors.New("another sync has changed the options of this name meanwhile; run the command again")
	case err != nil:
		return fmt.Errorf("cannot save its options: %w", err)
	}
	r.Saved.changed = false
	return nil
}
