package node

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/ipfs/kubo/repo"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/content/readahead"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// meteredBlocks charges the blocks that Kubo reads for a request to that request's memory.
type meteredBlocks struct{ blockstore.Blockstore }

// decorateBlocks adds the denylists, the memory accounting and servesEmptyBlock to Kubo's blockstore.
func decorateBlocks(r repo.Repo, base kubonode.BaseBlocks) kubonode.BaseBlocks {
	return meteredBlocks{checkBlocks(r, leasedPuts{servesEmptyBlock{base}})}
}

func (s meteredBlocks) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if request := share.Of(ctx); request != nil && request.Refusal() != nil {
		return nil, request.Refusal() // Kubo would go on to read the other blocks of a batch
	}
	b, err := s.Blockstore.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	readahead.NoteLocal(ctx, b)
	return b, dag.CountRead(ctx, b)
}

// Put counts a fetched block, which does not pass through Get.
func (s meteredBlocks) Put(ctx context.Context, b blocks.Block) error {
	if err := dag.CountRead(ctx, b); err != nil {
		return err
	}
	return s.Blockstore.Put(ctx, b)
}

// readsFilesKey marks the context of a command that sends the content of files, and none of their nodes.
type readsFilesKey struct{}

// pacedDAG applies readahead.Pace to the sessions of such commands.
type pacedDAG struct {
	ipld.DAGService
	blocks blockservice.BlockService
}

// Session implements merkledag.SessionMaker.
func (d pacedDAG) Session(ctx context.Context) ipld.NodeGetter {
	if ctx.Value(readsFilesKey{}) == nil {
		return merkledag.NewSession(ctx, d.DAGService)
	}
	return merkledag.NewDAGService(readahead.PacedService{BlockService: d.blocks, Source: blockservice.NewSession(ctx, d.blocks)})
}

// firstBlockMemory is what a read holds from its start, because a block is counted only once it is in memory.
const firstBlockMemory = 2 << 20

// meterCommand returns the context in which the reads of an RPC command count until its request ends.
func meterCommand(ctx context.Context, call kuborpc.Call) (context.Context, error) {
	if !storesNothing[call.Name] && call.Name != "refs" {
		return ctx, nil
	}
	hasPath := func(arg string) bool { return strings.Contains(strings.TrimPrefix(arg, "/ipfs/"), "/") }
	retention := dag.KeepsPath
	if call.Name == "refs" {
		retention = dag.KeepsSiblings
	} else if strings.HasPrefix(call.Name, "block/") && len(call.Args) > 0 && !slices.ContainsFunc(call.Args, hasPath) {
		retention = dag.KeepsNothing
	}
	ctx, _ = dag.MeterReads(ctx, retention)
	if call.Name == "cat" || call.Name == "get" {
		ctx = context.WithValue(ctx, readsFilesKey{}, true)
	}
	dag.SetGrowth(ctx, growthOf(call))
	return ctx, share.Of(ctx).Hold(ctx, firstBlockMemory)
}

// growthOf returns what a command accumulates while it reads.
func growthOf(call kuborpc.Call) dag.Growth {
	isSet := func(option string) bool {
		value, _ := strconv.ParseBool(strings.ToLower(call.Options.Get(option)))
		return value || call.Options.Has(option) && call.Options.Get(option) == ""
	}
	switch call.Name {
	case "dag/export":
		return dag.Growth{Visited: true, NoReadAhead: true}
	case "dag/stat":
		return dag.Growth{Visited: true}
	case "refs":
		return dag.Growth{Visited: isSet("unique") || isSet("u")}
	case "get":
		return dag.Growth{Entries: dag.KeptEntries}
	case "ls":
		if isSet("stream") || isSet("s") {
			return dag.Growth{Entries: dag.StreamedEntries}
		}
		return dag.Growth{Entries: dag.EncodedEntries, AllDirectories: len(call.Args) != 1}
	}
	return dag.Growth{}
}
