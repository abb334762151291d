package asking

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	// previewTimeout bounds a preview's total search for other pins that keep the same content. The
	// search reads every block that has links.
	previewTimeout = 10 * time.Second
	// previewBatchDelay is how long a preview waits for more lines to search for together.
	previewBatchDelay = 20 * time.Millisecond
)

// Previews performs dry runs of unpins.
type Previews struct {
	state     *state.Pinset
	agreement *agreement.Agreement
	lineage   *Lineage
	denied    *denyrules.Checker
}

// NewPreviews returns the service that performs dry runs of unpins.
func NewPreviews(pinset *state.Pinset, agreed *agreement.Agreement, lineage *Lineage) *Previews {
	return &Previews{state: pinset, agreement: agreed, lineage: lineage, denied: denyrules.NewChecker(pinset)}
}

// PreviewUnpins yields, in order, what each line would unpin, and changes nothing. It waits for
// lines to return, so lines must not block after ctx is cancelled.
func (c *Previews) PreviewUnpins(ctx context.Context, lines iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview] {
	return c.PreviewUnpinsIn(ctx, "", lines)
}

// PreviewUnpinsIn is PreviewUnpins for one namespace. It disregards the pins of other namespaces, even
// if they keep the same content.
func (c *Previews) PreviewUnpinsIn(ctx context.Context, namespace string, lines iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview] {
	return c.previewAll(ctx, namespace, namespace, lines)
}

// PreviewUnpinsShared is PreviewUnpinsIn, but searches all namespaces for a pin that contains the content.
func (c *Previews) PreviewUnpinsShared(ctx context.Context, namespace string, lines iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview] {
	return c.previewAll(ctx, namespace, "", lines)
}

func (c *Previews) previewAll(ctx context.Context, namespace, searched string, lines iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview] {
	return func(yield func(api.UnpinPreview) bool) {
		c.agreement.CatchUp(ctx)
		ctx, cancel := context.WithCancel(ctx)
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		read := make(chan api.BulkLine)
		wg.Go(func() {
			defer close(read)
			for line := range lines {
				select {
				case read <- line:
				case <-ctx.Done():
					return
				}
			}
		})
		searchCtx, end := context.WithTimeout(ctx, previewTimeout)
		defer end()
		for batch := nextBatch(read); len(batch) > 0; batch = nextBatch(read) {
			for _, preview := range c.preview(searchCtx, namespace, searched, batch) {
				if ctx.Err() != nil || !yield(preview) {
					return
				}
			}
		}
	}
}

// nextBatch waits for a line and returns it with those that follow shortly. It returns none once
// lines is closed.
func nextBatch(lines <-chan api.BulkLine) (out []api.BulkLine) {
	line, more := <-lines
	timeout := time.NewTimer(previewBatchDelay)
	defer timeout.Stop()
	for more {
		if out = append(out, line); len(out) == api.MaxBulkChunk {
			return out
		}
		select {
		case line, more = <-lines:
		case <-timeout.C:
			return out
		}
	}
	return out
}

// preview does the dry run of one batch of unpins. If the search for other pins that keep the same
// content is cut short, LastCopy stays nil (unknown) for the pins not found.
func (c *Previews) preview(searchCtx context.Context, namespace, searched string, lines []api.BulkLine) []api.UnpinPreview {
	out := make([]api.UnpinPreview, len(lines))
	var cids []cid.Cid
	var indexes []int // index in out of each CID
	for i, line := range lines {
		out[i] = api.UnpinPreview{Line: line.Line, Cid: line.Cid, Err: line.Err}
		if line.Err == nil {
			cids, indexes = append(cids, line.Cid.Cid), append(indexes, i)
		}
	}
	pins := make([]api.Pin, len(cids))
	failed := api.AsError(pinsIn(c.state, namespace, cids, pins))
	var sought []api.Cid
	var places []int
	for k, i := range indexes {
		switch p := &out[i]; {
		case failed != nil:
			p.Err = failed
		case pins[k].Revision == 0:
			p.Err = api.Errorf(api.CodeNotFound, "%s is not pinned", p.Cid)
		default:
			p.Pin, p.Protected = pins[k], pins[k].Protect
			key := lines[i].Claim
			if key != nil {
				p.Err = api.AsError(c.restrictToClaim(p, namespace, *key))
			} else if p.Pin.Claimed {
				var err error
				key, err = c.addNames(p, namespace, lines[i])
				p.Err = api.AsError(err)
			}
			if p.Err == nil {
				p.Err = api.AsError(c.addTrash(p, cmp.Or(namespace, api.DefaultNamespace), key))
			}
			if p.Err == nil && p.LastCopy == nil {
				sought, places = append(sought, p.Cid), append(places, i)
			}
		}
	}
	if len(sought) == 0 || searchCtx.Err() != nil {
		return out
	}
	// Search only fully recursive pins: a depth-limited one may contain a root without its descendants.
	ancestors, err := c.lineage.above(searchCtx, api.BelowQuery{Sought: sought, Whole: true, Namespace: searched})
	for k, i := range places {
		last := !ancestors[k].Defined()
		if !last {
			out[i].KeptBy = &ancestors[k]
		}
		if !last || err == nil {
			out[i].LastCopy = &last
		}
	}
	return out
}

// addNames notes in a preview which names a line without a claim removes. If that is only the line's own, it returns the
// key of a claim with that name.
func (c *Previews) addNames(p *api.UnpinPreview, namespace string, line api.BulkLine) (key *string, _ error) {
	all, err := c.state.ClaimsOf(namespace, p.Cid.Cid)
	if err != nil {
		return nil, err
	}
	if only := claims.OnlyName(all, line.Options.Name); only != "" {
		otherName := func(claim *api.Claim) bool { return claim.Options.Name != only }
		named, others := claims.Without(all, otherName), claims.Without(all, func(claim *api.Claim) bool { return !otherName(claim) })
		p.Pin.PinOptions, _ = api.MergeClaims(named)
		if left, _ := api.MergeClaims(others); left.Mode.Covers(p.Pin.Mode) {
			p.KeptBy, p.LastCopy = new(p.Cid), new(false)
		}
		p.Protected = p.Pin.Protect
		return &named[0].ID.Key, nil
	}
	if p.Protected {
		if err := c.leaveNames(p, all, line.Force); err != nil {
			return nil, err
		}
	}
	c.addOtherNames(p, all, line.Force)
	return nil, nil
}

// addOtherNames notes the further names that an unpin of the entire CID removes, and whether that needs force.
func (c *Previews) addOtherNames(p *api.UnpinPreview, all []api.Claim, force bool) {
	p.Protected = p.Protected || claims.Ambiguous(all)
	for _, claim := range claims.Removable(c.state, all, force) {
		if name := claim.Options.Name; name != "" && name != p.Pin.Name && !slices.Contains(p.OtherNames, name) {
			p.OtherNames = append(p.OtherNames, name)
		}
	}
}

// addTrash notes in a preview until when the trash would keep the pin. key, if set, selects one claim.
func (c *Previews) addTrash(p *api.UnpinPreview, name string, key *string) error {
	namespace, _ := c.state.Namespace(name)
	retention, now := trash.Retention(namespace), c.lineage.now().UTC().Truncate(time.Second)
	if retention == 0 {
		return nil
	}
	if denied, err := c.denied.Denies(p.Cid.Hash()); denied || err != nil {
		return err
	}
	set, err := claims.Read(c.state, p.Cid)
	sure := false
	for _, claim := range set.Of(name) {
		if key != nil && claim.ID.Key != *key || !claims.Restorable(claim, false) {
			continue
		}
		until := set.Merged(trash.Hide(claim, now, now.Add(retention), "")).Options.ExpireAt
		if p.TrashUntil == nil || until.After(*p.TrashUntil) {
			p.TrashUntil = &until
		}
		sure = sure || !claim.Pending || name == api.DefaultNamespace
	}
	p.TrashUnsure = p.TrashUntil != nil && !sure
	return err
}

// leaveNames adapts a preview to an unpin that leaves the claims of IPNS names, if there are any.
func (c *Previews) leaveNames(p *api.UnpinPreview, all []api.Claim, force bool) error {
	removed := claims.Removable(c.state, all, force)
	protected := slices.ContainsFunc(removed, func(claim api.Claim) bool { return claim.Options.Protect })
	switch {
	case len(removed) == len(all), !force && (len(removed) == 0 || protected):
		return nil
	case len(removed) == 0:
		return claims.NamedError(c.state, all)
	}
	if p.Protected = protected; len(claims.Lasting(all)) > len(claims.Lasting(removed)) {
		p.KeptBy, p.LastCopy = new(p.Cid), new(false)
	}
	return nil
}

// restrictToClaim turns the preview of unpinning a CID into that of removing one claim on it.
func (c *Previews) restrictToClaim(p *api.UnpinPreview, namespace, key string) error {
	claims, err := c.state.ClaimsOf(cmp.Or(namespace, api.DefaultNamespace), p.Cid.Cid)
	if err != nil {
		return err
	}
	claims = slices.DeleteFunc(claims, func(claim api.Claim) bool { return claim.ReplacedBy.Defined() })
	at := slices.IndexFunc(claims, func(claim api.Claim) bool { return claim.ID.Key == key })
	if at < 0 {
		return api.Errorf(api.CodeNotFound, "there is no pin request %s", api.ClaimID{Cid: p.Cid, Key: key})
	}
	p.Pin.PinOptions = claims[at].Options
	if slices.ContainsFunc(claims, func(other api.Claim) bool { return other.ID.Key != key && other.Options.Mode.Covers(p.Pin.Mode) }) {
		p.KeptBy, p.LastCopy = new(p.Cid), new(false)
	}
	return nil
}
