package admin

import (
	"cmp"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/versions"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
)

// adaptManaged changes a saved pin that MFS, a name, a follow or a sync has made, because these may have moved on since.
func (c *changer) adaptManaged(line *api.BulkLine) error {
	if (api.Pin{Cid: line.Cid, PinOptions: line.Options}).IsFiles() {
		return c.detachTree(line)
	}
	if claim := line.Import.Claim; claim == nil || claim.ID.Key == "" || claim.Trashed != nil {
		return nil
	}
	saved := *line.Import.Claim
	saved.Options = line.Options
	present, exists, err := c.presentClaim(saved.Namespace, api.ClaimID{Cid: line.Cid, Key: saved.ID.Key})
	if err != nil {
		return err
	}
	differs := exists && (!present.Options.ExpireAt.Equal(saved.Options.ExpireAt) || !maps.Equal(present.Options.Metadata, saved.Options.Metadata))
	owned, err := records.NewTable(c.cluster, c.pinset).RestoreClaim(&saved, c.kinds, c.cluster.Now())
	if !exists {
		line.Options = saved.Options
	} else if versions.Compare(present, saved) > 0 || differs && (owned || saved.ID.IsName()) {
		line.Import.KeepExisting = true
	}
	return err
}

// detachTree makes an earlier MFS tree of a member an ordinary pin. That peer would otherwise unpin it as outdated.
func (c *changer) detachTree(line *api.BulkLine) error {
	owner, _ := peer.Decode(line.Options.Metadata[api.MetaFilesOf]) // an invalid ID is no member's
	if _, isMember, err := c.pinset.Member(owner); !isMember {
		return err
	}
	saved := cmp.Or(line.Import.Claim, &api.Claim{Namespace: api.DefaultNamespace})
	present, _, err := c.presentClaim(saved.Namespace, api.ClaimID{Cid: line.Cid, Key: saved.ID.Key})
	if present.Options.Metadata[api.MetaFilesOf] == "" {
		delete(line.Options.Metadata, api.MetaFilesOf)
		delete(line.Options.Metadata, api.MetaFilesIn)
		saved.ReplacedBy, saved.Fallback = api.ClaimID{}, false
	}
	return err
}

func (c *changer) presentClaim(namespace string, id api.ClaimID) (_ api.Claim, exists bool, _ error) {
	claims, err := c.pinset.ClaimsOf(namespace, id.Cid.Cid)
	if i := slices.IndexFunc(claims, func(claim api.Claim) bool { return claim.ID == id }); i >= 0 {
		return claims[i], true, nil
	}
	return api.Claim{}, false, err
}
