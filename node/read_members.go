package node

import (
	"context"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/repo"

	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/content/readahead"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// membersOf returns the members as a source of the blocks that store lacks, or nil without Config.Elsewhere.
func (n *Node) membersOf(store *blockrepo.Store) *peerread.Members {
	if n.config.Elsewhere == nil {
		return nil
	}
	return &peerread.Members{Check: checkEntries, NewSession: n.config.Elsewhere,
		Damaged: func(c cid.Cid) bool { return store.Corrupt().Check(blockrepo.Key(c)) != nil }}
}

// readFromMembers decorates Kubo's block service, on which its DAG service and resolvers are built.
func readFromMembers(r repo.Repo, config *kuboconfig.Config, inner blockservice.BlockService) blockservice.BlockService {
	own, _ := r.(extendedRepo)
	if own.members == nil {
		return inner
	}
	return own.members.Service(inner, blockservice.WriteThrough(config.Datastore.WriteThrough.WithDefault(kuboconfig.DefaultWriteThrough)))
}

// storesNothing is the set of RPC commands that do not store the blocks that they read from members.
// refs is not in it, because 'ipfs refs -r' is the usual way to copy content to a node.
var storesNothing = map[string]bool{
	"block/get": true, "block/stat": true, "cat": true, "dag/export": true, "dag/get": true, "dag/resolve": true, "dag/stat": true,
	"get": true, "ls": true, "resolve": true,
}

// withMembers returns the context of a request, which ends with ctx, in which Kubo reads missing
// blocks from the members in one session.
func (n *Node) withMembers(ctx context.Context, store bool) context.Context {
	switch {
	case n.config.Elsewhere == nil:
		return ctx
	case store:
		return peerread.WithSession(ctx, n.config.Elsewhere())
	}
	ctx = readahead.WithLocal(ctx)
	return peerread.WithoutStoring(ctx, n.transientRead(ctx, n.config.Elsewhere()))
}

// announceRead tells the read in ctx which blocks a command will want, which saves round trips.
func announceRead(ctx context.Context, call kuborpc.Call) {
	if len(call.Args) > 0 {
		peerread.Expect(ctx, call.Args[0])
	}
	if call.Name == "get" || call.Name == "dag/export" {
		readahead.ReadsWhole(ctx)
	}
}

// transientRead adds read-ahead, and the request's cache if it has one, to a read that stores nothing.
func (n *Node) transientRead(ctx context.Context, members contract.Reading) contract.Reading {
	return n.readAhead.Wrap(ctx, peerread.CacheOf(ctx).Wrap(members))
}
