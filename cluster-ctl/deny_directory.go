package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// denyPageTime is how long 'deny add' looks for the index.html of a directory.
const denyPageTime = 10 * time.Second

// directoryDenial is what 'deny add' denies together with a directory, because any change to it gives it another CID.
type directoryDenial struct {
	Page     api.Cid       `json:"page,omitzero"` // its index.html
	PageRule *api.DenyRule `json:"page_rule,omitempty"`
	Path     string        `json:"directory,omitempty"` // its path below a name
	PathRule *api.DenyRule `json:"directory_rule,omitempty"`
}

// directoryNote is in the reason of the rules that were added together with a directory. Its format is permanent.
// It names the hash, so that it is the same for all versions of the CID.
func directoryNote(dir api.Cid) string {
	return directoryNotePrefix + dir.Hash().B58String() + ")"
}

const directoryNotePrefix = " (with directory "

// inspectDirectory returns what else to deny for a target. That is nothing for a file.
func (p *program) inspectDirectory(ctx context.Context, target api.DenyTarget) (d directoryDenial) {
	ctx, cancel := context.WithTimeout(ctx, denyPageTime)
	defer cancel()
	switch page, err := p.cluster.DenyTarget(ctx, fmt.Sprintf("/ipfs/%s/index.html", target.Cid)); api.CodeOf(err) {
	case api.CodeInvalid, api.CodeUnsupported: // it is a file, or the peer cannot tell
		return d
	case "":
		d.Page = page.Cid
	case api.CodeNotFound:
	default:
		p.warn(fmt.Sprintf("if %s is a directory, its index.html can be served in another one; repeat the command when it can be read: %v", target.Cid, err))
	}
	if isMutable(target.Path) && target.Name == "" {
		d.Path = string(target.Path)
	}
	return d
}

// addDirectoryRules fails only if a retry may deny more. The rule of the target is in effect either way.
func (p *program) addDirectoryRules(ctx context.Context, d *denial, reason string) error {
	notes := directoryNote(d.Target.Cid)
	if isMutable(d.Target.Path) {
		notes += originNote(d.Target.Path)
	}
	reason = strings.ToValidUTF8(reason[:min(len(reason), api.MaxDenyReason-len(notes))], "") + notes
	var err error
	if d.Page.Defined() {
		if d.PageRule, err = p.denyPage(ctx, d.Target.Cid, d.Page, reason); err != nil {
			return fmt.Errorf("denied %s, but not its index.html: %w", d.Target.Cid, err)
		}
	}
	if d.Path == "" {
		return nil
	}
	switch rule, err := p.cluster.DenyName(ctx, d.Path, reason); api.CodeOf(err) {
	case "":
		d.PathRule = &rule
	case api.CodeUnsupported, api.CodeInvalid: // also from a peer whose rules for names have no path
		p.warn(fmt.Sprintf("new and changed files in %s will be served, because this peer cannot deny that path: %v", show.Name(d.Path), err))
	default:
		return fmt.Errorf("denied %s, but not its path: %w", d.Target.Cid, err)
	}
	return nil
}

// denyPage keeps an existing rule, because another report may need it. One that came with another directory loses
// its notes, so that it goes with neither. It returns nil for an empty page.
func (p *program) denyPage(ctx context.Context, dir, page api.Cid, reason string) (*api.DenyRule, error) {
	found, err := p.cluster.Claimants(ctx, page)
	if err != nil {
		return nil, err
	}
	if found.Rule != nil {
		earlier, _, hasNote := strings.Cut(found.Rule.Reason, directoryNotePrefix)
		if !hasNote || strings.Contains(found.Rule.Reason, directoryNote(dir)) {
			return found.Rule, nil
		}
		reason = earlier
	}
	rule, err := p.cluster.Deny(ctx, page, reason)
	if api.CodeOf(err) == api.CodeInvalid {
		return nil, nil
	}
	return &rule, err
}

// allowDirectory removes the rule of a CID, after those that were added together with it, so that a retry finds them.
func (p *program) allowDirectory(ctx context.Context, dir api.Cid) error {
	var added []api.DenyRule
	note := directoryNote(dir)
	for rule, err := range p.cluster.DenyRules(ctx) {
		if err != nil {
			return err
		}
		if strings.Contains(rule.Reason, note) {
			added = append(added, rule)
		}
	}
	for _, rule := range added {
		if err := p.cluster.RemoveDenyRule(ctx, rule.Cid); err != nil && api.CodeOf(err) != api.CodeNotFound {
			return err
		}
		p.Notef("also removed the deny rule for %s", cmp.Or(show.Name(rule.Name), rule.Cid.String()))
	}
	return p.removeDenyRule(ctx, api.DenyRule{Cid: dir})
}

func (d directoryDenial) write(w io.Writer, dryRun bool) {
	verb := "also denied"
	if dryRun {
		verb = "would also deny"
	}
	if d.PageRule != nil || dryRun && d.Page.Defined() {
		fmt.Fprintf(w, "%s its index.html, %s\n", verb, d.Page)
	}
	if d.PathRule != nil || dryRun && d.Path != "" {
		fmt.Fprintf(w, "%s %s, whatever it contains later\n", verb, show.Name(d.Path))
	}
}
