package node

import (
	"context"
	"errors"
	"net/http"
	"path"
	"strings"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/boxo/namesys"
	ipfspath "github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/path/resolver"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/ipfs/kubo/repo"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/denylist"
)

// Denylists limit what a node serves, not what it stores: fetches, scrubs and GC must see
// every block. So bitswap checks them for nodes outside the cluster only, and the
// blockstore and the resolvers only for contexts that carry a readCheck.

func bitswapFilter(r repo.Repo) []bitswap.Option {
	if own, _ := r.(extendedRepo); own.serves != nil {
		return []bitswap.Option{bitswap.WithPeerBlockRequestFilter(own.serves)}
	}
	return nil
}

func checkBlocks(r repo.Repo, base kubonode.BaseBlocks) kubonode.BaseBlocks {
	if own, _ := r.(extendedRepo); own.serves != nil {
		return checkedBlocks{base}
	}
	return base
}

// denylistFilter returns whether bitswap serves a block to a node, or nil without Config.Denied.
func (n *Node) denylistFilter() func(peer.ID, cid.Cid) bool {
	if n.config.Denied == nil {
		return nil
	}
	return func(id peer.ID, c cid.Cid) bool {
		_, member := n.peers.memberSet()[id]
		return member || n.config.Denied.Block(c) == nil
	}
}

// checkPaths makes Kubo's name and path resolvers apply the denylists. Call it before building the
// node's APIs.
func checkPaths(kubo *core.IpfsNode) {
	kubo.Namesys = checkedNames{kubo.Namesys}
	for _, r := range []*resolver.Resolver{&kubo.IPLDPathResolver, &kubo.UnixFSPathResolver,
		&kubo.OfflineIPLDPathResolver, &kubo.OfflineUnixFSPathResolver} {
		*r = checkedPaths{*r}
	}
}

// readCheck applies denylists to one request. A denial cancels the request, because Kubo
// treats some read errors as a missing block and would fetch it from another node.
type readCheck struct {
	lists   *denylist.Lists
	cancel  context.CancelCauseFunc
	archive *denylist.Archive // nil unless the command reads everything below its paths
}

type readCheckKey struct{}

// readCheckFrom returns the request's readCheck, or one that denies nothing.
func readCheckFrom(ctx context.Context) readCheck {
	check, _ := ctx.Value(readCheckKey{}).(readCheck)
	return check
}

func (c readCheck) block(id cid.Cid) error { return c.enforce(c.lists.Block(id)) }

// checkEntries checks the entries of a block if the request reads it for an archive.
func checkEntries(ctx context.Context, b blocks.Block) error {
	c := readCheckFrom(ctx)
	return c.enforce(c.archive.Read(b.Cid(), b.RawData()))
}

func (c readCheck) path(p string) error {
	if c.archive != nil {
		return c.enforce(c.archive.Path(p))
	}
	return c.enforce(c.lists.Path(p))
}

func (c readCheck) enforce(denial error) error {
	if denial != nil {
		c.cancel(denial)
	}
	return denial
}

type checkedBlocks struct{ blockstore.Blockstore }

func (b checkedBlocks) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := readCheckFrom(ctx).block(c); err != nil {
		return nil, err
	}
	block, err := b.Blockstore.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	return block, checkEntries(ctx, block)
}

// Put checks a fetched block, which does not pass through Get.
func (b checkedBlocks) Put(ctx context.Context, block blocks.Block) error {
	if err := checkEntries(ctx, block); err != nil {
		return err
	}
	return b.Blockstore.Put(ctx, block)
}

type checkedPaths struct{ resolver.Resolver }

func (r checkedPaths) ResolveToLastNode(ctx context.Context, p ipfspath.ImmutablePath) (cid.Cid, []string, error) {
	check := readCheckFrom(ctx)
	if err := check.path(p.String()); err != nil {
		return cid.Undef, nil, err
	}
	c, rest, err := r.Resolver.ResolveToLastNode(ctx, p)
	if err == nil {
		err = check.enforce(check.archive.Root(c))
	}
	return c, rest, err
}

type checkedNames struct{ namesys.NameSystem }

func (n checkedNames) Resolve(ctx context.Context, p ipfspath.Path, options ...namesys.ResolveOption) (namesys.Result, error) {
	if err := readCheckFrom(ctx).path(p.String()); err != nil {
		return namesys.Result{}, err
	}
	return n.NameSystem.Resolve(ctx, p, options...)
}

// serveChecked runs an RPC command with denylists applied.
func (o *openNode) serveChecked(w http.ResponseWriter, r *http.Request, command string, lists *denylist.Lists) {
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	check := readCheck{lists: lists, cancel: cancel}
	if command == "get" || command == "dag/export" {
		check.archive = lists.NewArchive()
	}
	response := &checkedResponse{ResponseWriter: w, denial: func() *denylist.Denial {
		var denial *denylist.Denial
		errors.As(context.Cause(ctx), &denial)
		return denial
	}}
	defer response.finish()
	for _, arg := range r.URL.Query()["arg"] {
		if lists.Active() && check.path(o.contentPath(command, arg)) != nil {
			return
		}
	}
	o.runCommand(response, r.WithContext(context.WithValue(ctx, readCheckKey{}, check)), command)
}

// contentPath returns the /ipfs or /ipns path that an argument of an RPC command names. MFS paths
// are resolved here, because MFS reads without the request's context and so would escape the denylists.
func (o *openNode) contentPath(command, arg string) string {
	switch {
	case command == "files/read" || command == "files/ls":
		if file, err := mfs.Lookup(o.core.FilesRoot, path.Clean(arg)); err == nil {
			if node, err := file.GetNode(); err == nil {
				return "/ipfs/" + node.Cid().String()
			}
		}
		return "" // nothing to check; Kubo's command will report the bad path
	case strings.HasPrefix(arg, "/"):
		return arg
	case command == "name/resolve":
		return "/ipns/" + arg
	}
	return "/ipfs/" + arg
}

// checkedResponse discards what a command writes after a denial, and reports the denial instead.
type checkedResponse struct {
	http.ResponseWriter
	denial func() *denylist.Denial
	begun  bool
}

func (a *checkedResponse) WriteHeader(status int) {
	if !a.begun && a.denial() == nil {
		a.begun = true
		a.ResponseWriter.WriteHeader(status)
	}
}

func (a *checkedResponse) Write(data []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	if a.denial() != nil {
		return len(data), nil
	}
	return a.ResponseWriter.Write(data)
}

func (a *checkedResponse) Flush() {
	if a.WriteHeader(http.StatusOK); a.begun {
		_ = http.NewResponseController(a.ResponseWriter).Flush() // a client that disconnects ends the context
	}
}

// finish reports a denial, if there is one.
func (a *checkedResponse) finish() {
	if denial := a.denial(); denial != nil {
		failCommand(a.ResponseWriter, a.begun, denial.Error())
	}
}
