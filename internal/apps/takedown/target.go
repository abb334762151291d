package takedown

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/cidform"
)

const (
	// maxNames limits the names on the way to the content, as in a gateway.
	maxNames = 32
	// resolveTimeout is below the default timeout of common reverse proxies.
	resolveTimeout = 45 * time.Second
	// siteTimeout leaves time for a gateway's URL if the DNS servers of its host do not answer.
	siteTimeout = 10 * time.Second
)

// target finds the content at a reported address. If part of the address cannot be resolved it fails, and never
// returns a directory above it.
func (s *Service) target(ctx context.Context, text string) (target api.DenyTarget, err error) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	if _, err := reported.Parse(text); err != nil {
		return target, err
	}
	for i, spelling := range reported.Spellings(text) {
		if target, err = s.spelledTarget(ctx, spelling); err == nil && i > 0 && target.Warning == "" {
			target.Warning = "no file has the address as it was given, so it is read without its final spaces, punctuation or invisible characters"
		}
		if !errors.Is(err, content.ErrNoEntry) {
			break
		}
	}
	return target, err
}

func (s *Service) spelledTarget(ctx context.Context, text string) (api.DenyTarget, error) {
	address, err := reported.Parse(text)
	if err != nil {
		return api.DenyTarget{}, err
	}
	if address.LinkKey != "" {
		return s.linkTarget(ctx, address.LinkKey)
	}
	if address.Literal != "" {
		if target, err := s.resolve(ctx, address.Literal); !errors.Is(err, content.ErrNoEntry) {
			return target, err
		}
	}
	if address.Site != "" && !s.isOnGateway(address.Site) {
		return s.siteOrGatewayTarget(ctx, address)
	}
	return s.resolve(ctx, address.Path)
}

// siteOrGatewayTarget reads a URL as the cluster's gateway does: a host that is a site serves only that site. Otherwise
// a customer could put a page at /ipfs/CID on its domain, and have another customer's content denied in its place.
func (s *Service) siteOrGatewayTarget(ctx context.Context, address reported.Address) (api.DenyTarget, error) {
	bounded, cancel := context.WithTimeout(ctx, siteTimeout)
	defer cancel()
	site := api.DenyTarget{Path: address.Site, Name: reported.Address{Path: address.Site}.Name()}
	reached, err := s.resolveNames(bounded, &site)
	switch {
	case reached == site.Path && api.CodeOf(err) == api.CodeNotFound && bounded.Err() == nil: // the host has no DNSLink
		return s.resolve(ctx, address.Path)
	case err != nil:
		return s.doubtfulTarget(ctx, address, "its DNSLink could not be resolved")
	}
	switch err := s.trace(bounded, &site, reached); {
	case err == nil:
		return site, nil
	case errors.Is(err, content.ErrNoEntry), api.CodeOf(err) == api.CodeInvalid: // _redirects may serve any page there
		return api.DenyTarget{}, api.Errorf(api.CodeNotFound, "the host of this URL is a site that has no file %.300q; "+
			"deny the site or one of its files, or if the host is also a gateway, give %.300q", address.Site, address.Path)
	case s.mayBePinned(reached):
		return api.DenyTarget{}, api.Errorf(api.CodeOf(err), "the host of this URL is a site that the cluster pins, and %.300q cannot be read: %w; "+
			"try again or deny the site, or if the host is also a gateway, give %.300q", address.Site, err, address.Path)
	}
	return s.doubtfulTarget(ctx, address, "the cluster cannot read the site in its DNSLink") // such as a public gateway's home page
}

// doubtfulTarget reads a URL as a gateway's, although its host may be a site.
func (s *Service) doubtfulTarget(ctx context.Context, address reported.Address, because string) (api.DenyTarget, error) {
	target, err := s.resolve(ctx, address.Path)
	target.Warning = fmt.Sprintf("the host of this URL is taken to be a gateway, because %s; "+
		"if it is a customer's domain, the report is about %.300q instead", because, address.Site)
	return target, err
}

// mayBePinned reports whether the root of an /ipfs path has a recursive claim, or that cannot be read.
func (s *Service) mayBePinned(path api.Path) bool {
	text, _, _ := strings.Cut(strings.TrimPrefix(string(path), "/ipfs/"), "/")
	root, err := api.DecodeCid(text)
	if err != nil {
		return false
	}
	claims, err := s.recursiveClaims([]api.Cid{root})
	return err != nil || len(claims) > 0
}

// isOnGateway reports whether the domain in a path is one of the cluster's gateways, or a subdomain that it serves.
func (s *Service) isOnGateway(site api.Path) bool {
	domain, _, _ := strings.Cut(strings.TrimPrefix(string(site), "/ipns/"), "/")
	return slices.ContainsFunc(s.deps.Gateways(), func(host string) bool {
		host = strings.ToLower(host)
		return domain == host || strings.HasSuffix(domain, ".ipfs."+host) || strings.HasSuffix(domain, ".ipns."+host)
	})
}

func (s *Service) linkTarget(ctx context.Context, secret string) (api.DenyTarget, error) {
	id, _, ok := auth.ParseToken(secret)
	if !ok {
		return api.DenyTarget{}, api.Errorf(api.CodeInvalid, "the key of this download link is incomplete; ask the reporter for the full URL")
	}
	token, found, err := s.deps.Pinset.APIToken(id)
	if err != nil {
		return api.DenyTarget{}, err
	}
	if !found {
		return api.DenyTarget{}, s.explainMissingLink(ctx, id)
	}
	if !token.IsDownloadLink() || token.Hash != auth.LinkHash(secret) {
		return api.DenyTarget{}, api.Errorf(api.CodeInvalid, "the key of this download link is wrong; ask the reporter for the exact URL")
	}
	return s.resolve(ctx, token.DownloadLink().Content, token.Namespace)
}

// explainMissingLink names the owner of a link that has ended, as many have before a report arrives.
func (s *Service) explainMissingLink(ctx context.Context, id string) error {
	for record, err := range s.deps.Pinset.Audit(ctx, api.AuditQuery{}) {
		if err != nil {
			return api.Errorf(api.CodeUnavailable, "the download link %s does not work, and the audit log could not be searched for its owner: %w", id, err)
		}
		if record.Detail == id && strings.HasPrefix(record.Action, "download_link_") {
			return api.Errorf(api.CodeNotFound, "the download link %s of namespace %s has expired or was revoked, so its content is unknown; "+
				"look for it with 'cluster-ctl --namespace %[2]s pin ls'", id, record.Namespace)
		}
	}
	return api.Errorf(api.CodeNotFound, "the download link %s is of another cluster, or is older than the audit log; ask the reporter for a CID", id)
}

func (s *Service) resolve(ctx context.Context, path api.Path, owners ...string) (api.DenyTarget, error) {
	target := api.DenyTarget{Path: path, Name: reported.Address{Path: path}.Name(), Owners: owners}
	if err := s.refuseGateway(target.Name); err != nil {
		return api.DenyTarget{}, err
	}
	resolved, err := s.resolveNames(ctx, &target)
	if err == nil {
		err = s.trace(ctx, &target, resolved)
	}
	if err != nil {
		return api.DenyTarget{}, api.Errorf(api.CodeOf(err), "cannot find the content at %.300q: %w; check the address, or give a CID", path, err)
	}
	return target, nil
}

// trace sets the target's CID and parents from the /ipfs form of its path.
func (s *Service) trace(ctx context.Context, target *api.DenyTarget, resolved api.Path) error {
	trace, err := s.deps.Content.Trace(ctx, resolved)
	if err != nil {
		return err
	}
	target.Cid = trace[len(trace)-1]
	target.Parents, err = s.recursiveClaims(trace[:len(trace)-1])
	return err
}

// resolveNames returns the /ipfs form of the target's path, and adds the owners of the names on the way.
// If a name does not resolve, it returns the path that begins with that name.
func (s *Service) resolveNames(ctx context.Context, target *api.DenyTarget) (api.Path, error) {
	path := target.Path
	for range maxNames {
		rest, isName := strings.CutPrefix(string(path), "/ipns/")
		if !isName {
			return path, nil
		}
		first, below, _ := strings.Cut(rest, "/")
		name, err := api.ParseIPNSName(first)
		if err != nil {
			return "", err
		}
		next, owner, err := s.deps.Resolve(ctx, name)
		if err != nil {
			return path, err
		}
		if owner != "" && !slices.Contains(target.Owners, owner) {
			target.Owners = append(target.Owners, owner)
		}
		if path, err = api.ParseContentPath(string(next) + "/" + below); err != nil {
			return "", err
		}
	}
	return "", api.Errorf(api.CodeInvalid, "it leads through %d or more names", maxNames)
}

// recursiveClaims returns the claims that keep everything below one of dirs.
func (s *Service) recursiveClaims(dirs []api.Cid) (found []api.Claimant, _ error) {
	for _, dir := range dirs {
		forms := []cid.Cid{dir.Cid}
		if other, exists := cidform.Other(dir.Cid); exists {
			forms = append(forms, other)
		}
		for _, form := range forms {
			claims, err := s.claimsOn(form)
			if err != nil {
				return nil, err
			}
			for _, claim := range claims {
				if claim.Options.Mode.MaxDepth() < 0 {
					found = append(found, containing(claim))
				}
			}
		}
	}
	return found, nil
}
