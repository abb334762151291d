package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

const (
	// peerArgsUsage is the ArgsUsage of commands that take a peer. Shells complete such an argument.
	peerArgsUsage = "PEER"
	peerHelp      = "PEER is a peer's name, its ID, or the start of its ID as 'cluster-ctl peers ls' shows it."
	// minPeerIDLength is the length of the shortest real peer ID. Shorter text, such as the name "11", can
	// also be a valid multihash.
	minPeerIDLength = 46
	// maxCandidates limits the peers or pins that an error lists.
	maxCandidates = 10
)

// peerFlag resolves --peer. It returns "" if the flag is not set.
func (p *program) peerFlag(c *cli.Context) (peer.ID, error) {
	if c.String("peer") == "" {
		return "", nil
	}
	id, err := p.resolvePeer(c.Context, c.String("peer"))
	if err != nil {
		return "", fmt.Errorf("--peer: %w", err)
	}
	return id, nil
}

// peerArg resolves the command's only argument.
func (p *program) peerArg(c *cli.Context) (peer.ID, error) {
	text, err := oneArg(c, "peer name or ID")
	if err != nil {
		return "", err
	}
	return p.resolvePeer(c.Context, text)
}

// resolvePeerList replaces each peer of a comma-separated list by its ID.
func (p *program) resolvePeerList(ctx context.Context, list string) (string, error) {
	if list == "" {
		return "", nil
	}
	peers := strings.Split(list, ",")
	for i, text := range peers {
		id, err := p.resolvePeer(ctx, text)
		if err != nil {
			return "", err
		}
		peers[i] = id.String()
	}
	return strings.Join(peers, ","), nil
}

// resolvePeer returns the peer that a name, an ID or the start of an ID identifies. A full ID needs no
// request. A name has no precedence over the start of another peer's ID, so that a peer cannot choose a
// name that makes commands act on it.
func (p *program) resolvePeer(ctx context.Context, text string) (peer.ID, error) {
	if id, err := api.DecodePeer(text); err == nil && len(text) >= minPeerIDLength {
		return id, nil
	}
	if text == "" {
		return "", usagef("the peer is empty; give its name or ID")
	}
	members, err := p.listMembers(ctx)
	if api.CodeOf(err) == api.CodeForbidden {
		return "", usagef("%q is not a peer ID, and looking up a peer's name needs the scope admin; give the full ID", text)
	}
	if err != nil {
		return "", fmt.Errorf("%q is not a peer ID, and looking it up as a name failed: %w", text, err)
	}
	var matches []api.ID
	for _, member := range members {
		if member.PeerName == text || strings.HasPrefix(member.ID.String(), text) {
			matches = append(matches, member)
		}
	}
	switch len(matches) {
	case 0:
		return "", usagef("%q is not a peer ID, the start of one, or a peer's name; the peers are:%s", text, describePeers(members))
	case 1:
		return matches[0].ID, nil
	}
	return "", usagef("%q matches %d peers; give the ID of one:%s", text, len(matches), describePeers(matches))
}

// listMembers returns the peers, including those that are down. It sends one request per run.
func (p *program) listMembers(ctx context.Context) (_ []api.ID, err error) {
	if p.members == nil {
		p.members, err = collect(p.cluster.Peers(ctx))
	}
	return p.members, err
}

// describePeers returns a line for each peer, each after a newline.
func describePeers(members []api.ID) string {
	var text strings.Builder
	for i, member := range members {
		if i == maxCandidates {
			fmt.Fprintf(&text, "\nand %d more; 'cluster-ctl peers ls' lists them", len(members)-i)
			break
		}
		text.WriteString(strings.TrimSuffix("\n"+member.ID.String()+"  "+show.Name(member.PeerName), "  "))
	}
	return text.String()
}
