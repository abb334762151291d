package follow

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/claimrecord"
)

// record is a follow as it is stored. Its JSON is permanent.
type record struct {
	ID       string    `json:"id"`
	Keep     int       `json:"keep"`
	Interval int64     `json:"interval"` // seconds
	Pinset   bool      `json:"pinset,omitempty"`
	Options  string    `json:"options,omitempty"` // as a query string
	Created  time.Time `json:"created"`
	Creator  string    `json:"creator,omitempty"`
	Removing bool      `json:"removing,omitempty"`

	Path   api.Path       `json:"path,omitempty"` // the /ipfs path that the name last resolved to
	Target api.Cid        `json:"target,omitzero"`
	Seen   time.Time      `json:"seen,omitzero"`  // when Target was set
	Keys   []signedRecord `json:"keys,omitempty"` // the keys on the way to Target, followed by those of earlier checks

	Synced   Synced    `json:"synced,omitzero"`    // of a pinset
	SyncedAt time.Time `json:"synced_at,omitzero"` // when Target was applied

	// A failure is stored only once it raises the alert, so that the next leader continues the alert.
	FailingSince time.Time `json:"failing_since,omitzero"`
	LastError    string    `json:"last_error,omitempty"`

	namespace, name string
	revision        uint64
	options         api.PinOptions // Options, parsed
}

// signedRecord is the newest IPNS record that a follow has seen for a key.
type signedRecord struct {
	api.NameRecord
	Data   []byte `json:"data,omitempty"`   // absent if the key is unused or there is no room
	Unused bool   `json:"unused,omitempty"` // the name no longer leads through this key
}

func (d *Deps) records() claimrecord.Store {
	return claimrecord.Store{Kind: "follow", Cluster: d.Cluster, Pinset: d.Pinset}
}

func decode(stored claimrecord.Record) (*record, error) {
	r := &record{namespace: stored.Namespace, name: stored.Name, revision: stored.Revision}
	err := json.Unmarshal([]byte(stored.Value), r)
	var query url.Values
	if err == nil {
		query, err = url.ParseQuery(r.Options)
	}
	if err == nil {
		r.options, err = api.ReadPinOptions(query, r.Created)
	}
	var spec api.FollowSpec
	if err == nil {
		spec, err = r.spec().Normalized()
	}
	if err != nil {
		return nil, api.Errorf(api.CodeInternal, "the record of the follow %q is invalid; remove it with 'cluster-ctl pin rm --force --name %q': %w",
			stored.Name, "follow "+stored.Name, err)
	}
	r.Keep, r.Interval = spec.Keep, spec.IntervalSeconds
	return r, nil
}

// load returns the record of a follow. The error has code not_found if there is none.
func (d *Deps) load(namespace, name string) (*record, error) {
	stored, exists, err := d.records().Get(namespace, name)
	switch {
	case err != nil:
		return nil, err
	case !exists:
		return nil, api.Errorf(api.CodeNotFound, "namespace %s does not follow %s; 'cluster-ctl follow ls' lists the follows", namespace, name)
	}
	return decode(stored)
}

// save stores r, unless its revision is set and out of date.
func (d *Deps) save(ctx context.Context, r *record) error {
	value, err := json.Marshal(r)
	for i := len(r.Keys) - 1; i >= 0 && len(value) > claimrecord.MaxValue; i-- {
		r.Keys[i].Data = nil
		value, err = json.Marshal(r)
	}
	if err != nil {
		return fmt.Errorf("encode the follow of %s: %w", r.name, err)
	}
	return d.records().Put(ctx, claimrecord.Record{Namespace: r.namespace, Name: r.name, Value: string(value), Revision: r.revision}, r.options)
}

// update applies change to the stored record of a follow, and saves it if that makes a difference.
func (d *Deps) update(ctx context.Context, namespace, name string, change func(*record)) (*record, error) {
	r, err := d.load(namespace, name)
	if err != nil {
		return nil, err
	}
	before, _ := json.Marshal(r) // it was just decoded
	change(r)
	if after, err := json.Marshal(r); err == nil && slices.Equal(before, after) {
		return r, nil
	}
	return r, d.save(ctx, r)
}

func (r *record) spec() api.FollowSpec {
	return api.FollowSpec{Name: r.name, Keep: r.Keep, IntervalSeconds: r.Interval, Pinset: r.Pinset, Options: r.options}
}

func (r *record) health() api.FollowHealth {
	return api.FollowHealth{FailingSince: r.FailingSince, LastError: r.LastError}
}

// describe returns a follow as the API shows it.
func (r *record) describe(versions []version, health api.FollowHealth) api.Follow {
	f := api.Follow{FollowSpec: r.spec(), ID: r.ID, Namespace: r.namespace, Created: r.Created, Creator: r.Creator,
		Target: r.Target, Versions: []api.FollowVersion{}, FollowHealth: health}
	for _, v := range versions {
		f.Versions = append(f.Versions, v.FollowVersion)
	}
	if r.Pinset && r.Target.Defined() {
		f.Versions, f.Entries = []api.FollowVersion{{Cid: r.Target, Seen: r.Seen, Completed: r.SyncedAt}}, &r.Synced.Entries
	}
	if len(r.Keys) > 0 && !r.Keys[0].Unused {
		f.Record = &r.Keys[0].NameRecord
	}
	switch current, _ := f.Current(); {
	case r.Removing:
		f.State = api.FollowRemoving
	case health.LastError != "":
		f.State = api.FollowFailing
	case !r.Target.Defined():
		f.State = api.FollowResolving
	case current.Cid != r.Target:
		f.State = api.FollowFetching
	default:
		f.State = api.FollowCurrent
	}
	return f
}
