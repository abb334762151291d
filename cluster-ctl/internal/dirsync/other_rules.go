package dirsync

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// checkRulesOfTarget fails if the published name points to a version of another sync, and this run lacks one of that
// sync's ignore rules. It would publish at the same address what those rules keep out.
func (r *run) checkRulesOfTarget(ctx context.Context, pins []api.SyncVersion) error {
	text, _, _ := strings.Cut(strings.TrimPrefix(string(r.published), "/ipfs/"), "/")
	root, _ := api.ParseCid(text) // undefined without a target, and for another IPNS name
	if r.Force || !root.Defined() || slices.ContainsFunc(pins, func(v api.SyncVersion) bool { return v.Cid == root }) {
		return nil
	}
	pin, err := r.cluster.Allocation(ctx, root)
	if err != nil && !errors.Is(err, api.ErrNotFound) {
		return err
	}
	other := pin.Metadata[managed.SyncNameKey]
	if other == "" || other == r.Params.Name {
		return nil
	}
	theirs, err := fromCurrentPeer(func() (api.SyncOptions, error) { return r.cluster.SyncOptions(ctx, other) })
	if mayBeOlderPeer(err) {
		return nil
	}
	for _, rules := range theirs.Ignore {
		same := func(own api.SyncRules) bool {
			return bytes.Equal(own.Text, rules.Text) || own.File != "" && own.File == rules.File
		}
		if !slices.ContainsFunc(r.Saved.Ignore, same) {
			return refusef("%s points to a version of the sync %q, whose ignore rules this run lacks, so nothing was stored or published; "+
				"use that --name, give the rules that 'cluster-ctl sync --list' shows for it, or repeat with --force", r.Publish, other)
		}
	}
	return err
}
