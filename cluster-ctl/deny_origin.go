package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxOriginNote limits the part of a reason that originNote takes.
const maxOriginNote = 120

// isMutable reports whether a customer can point a path to other content, such as that of an unrelated rule.
func isMutable(path api.Path) bool { return strings.HasPrefix(string(path), "/ipns/") }

// originNote ends the reason of a rule for the content of a mutable path. Its format is permanent.
func originNote(path api.Path) string {
	if note := fmt.Sprintf(" (at %+q)", string(path)); len(note) <= maxOriginNote {
		return note
	}
	return fmt.Sprintf(" (at the path with SHA-256 %x)", sha256.Sum256([]byte(path)))
}

// addedFor reports whether a rule was added for the content of a mutable path, and for no other address.
func addedFor(rule api.DenyRule, path api.Path) bool {
	return strings.HasSuffix(rule.Reason, originNote(path))
}

// withOrigin adds the originNote to a reason, unless another report may need the rule too.
func (p *program) withOrigin(ctx context.Context, reason string, target api.DenyTarget) string {
	noted := reason + originNote(target.Path)
	if !isMutable(target.Path) || strings.TrimSpace(reason) == "" || len(noted) > api.MaxDenyReason {
		return reason
	}
	if found, err := p.cluster.Claimants(ctx, target.Cid); err != nil || found.Rule != nil && !addedFor(*found.Rule, target.Path) {
		return reason
	}
	return noted
}

// refuseMoved fails if a mutable path leads to content that was denied under another address.
func (p *program) refuseMoved(ctx context.Context, target api.DenyTarget) error {
	if !isMutable(target.Path) {
		return nil
	}
	found, err := p.cluster.Claimants(ctx, target.Cid)
	if err == nil && found.Rule != nil && !addedFor(*found.Rule, target.Path) {
		return api.Errorf(api.CodeConflict, "%s was denied under another address, and the site may have changed since the report; "+
			"check 'cluster-ctl deny ls', then give the CID", target.Cid)
	}
	return err
}
