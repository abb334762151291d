package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"

	ipfspath "github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

// maxArgumentBody limits the body of a command whose arguments are checked.
const maxArgumentBody = 1 << 20

// ownCommands return no content. They are left to the node's own denylist.
var ownCommands = []string{"name/resolve", "provide/once", "routing/provide"}

// checkDenied applies Config.Denied to a command before it is forwarded. The node's own reads cannot be
// observed, so it asks the node where the arguments lead. If that fails, so does the command.
func (p proxy) checkDenied(r *http.Request, call kuborpc.Call) error {
	if !kuborpc.ReadsContent(call.Name) || slices.Contains(ownCommands, call.Name) || !p.config.Denied.Active() {
		return nil
	}
	more, err := bodyArguments(r)
	if err != nil {
		return err
	}
	args := slices.Concat(call.Args, more)
	if call.Name == "files/cp" || strings.HasPrefix(call.Name, "object/patch/") { // they read only the first
		args = args[:min(len(args), 1)]
	}
	opts := options{}
	for _, name := range []string{"offline", "timeout"} {
		if call.Options.Has(name) {
			opts[name] = call.Options.Get(name)
		}
	}
	for _, arg := range args {
		root, err := p.checkArgument(r.Context(), call.Name, arg, opts)
		if err == nil && root.Defined() {
			err = p.checkBelow(r.Context(), call, root, len(args) == 1, opts)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkArgument checks an argument of a command. It returns the block that the argument names, unless the
// command only describes or links a file in MFS.
func (p proxy) checkArgument(ctx context.Context, command, arg string, opts options) (cid.Cid, error) {
	if command == "files/read" || command == "files/ls" {
		return p.checkFile(ctx, arg, opts)
	}
	if _, err := ipfspath.NewPathFromURI(arg); err != nil && strings.HasPrefix(command, "files/") {
		return cid.Undef, nil
	}
	return p.checkPath(ctx, arg, opts)
}

// checkBelow checks the blocks below root that a command reads. A range that spans several files is ignored.
func (p proxy) checkBelow(ctx context.Context, call kuborpc.Call, root cid.Cid, onlyRoot bool, opts options) error {
	request := p.request("refs", []string{root.String()}, opts).Option("recursive", true).Option("unique", true)
	switch call.Name {
	case "get", "dag/export":
	case "cat", "files/read":
		if part, limited := rangeOf(call.Name, call.Options); limited && onlyRoot {
			return p.checkRange(ctx, root, part, opts)
		}
	case "refs":
		if !slices.ContainsFunc(slices.Concat(call.Options["recursive"], call.Options["r"]), isTrue) {
			return nil
		} else if call.Options.Has("max-depth") {
			request.Option("max-depth", call.Options.Get("max-depth"))
		}
	default:
		return nil
	}
	return streamRequest(ctx, request, &p.client, "refs", func(ref struct{ Ref, Err string }) error {
		if ref.Err != "" {
			return errors.New(ref.Err)
		}
		return p.config.Denied.Path("/ipfs/" + ref.Ref)
	})
}

func isTrue(option string) bool {
	set, _ := kuborpc.ParseBool(option)
	return set
}

// checkPath checks the root of a path, and every directory and file on it. It returns the last block.
func (p proxy) checkPath(ctx context.Context, arg string, opts options) (last cid.Cid, _ error) {
	if id, err := api.ParseCid(arg); err == nil {
		return id.Cid, p.config.Denied.Block(id.Cid)
	}
	if scheme, rest, _ := strings.Cut(arg, ":"); slices.Contains([]string{"ipfs", "ipns", "ipld"}, strings.ToLower(scheme)) {
		arg = "/" + strings.ToLower(scheme) + "/" + rest
	} else if !strings.HasPrefix(arg, "/") {
		arg = "/ipfs/" + arg
	}
	if err := p.config.Denied.Path(arg); err != nil {
		return cid.Undef, err
	}
	for at := path.Clean(arg); strings.Count(at, "/") >= 2; at = path.Dir(at) {
		var resolved struct{ Path string }
		if err := p.call(ctx, "resolve", []string{at}, opts, &resolved); err != nil {
			return cid.Undef, err
		}
		block, err := p.checkResolved(resolved.Path)
		if err != nil {
			return cid.Undef, err
		}
		last = cmp.Or(last, block)
	}
	return last, nil
}

// checkFile checks a path in MFS, and returns its block.
func (p proxy) checkFile(ctx context.Context, arg string, opts options) (cid.Cid, error) {
	var stat struct{ Hash string }
	if err := p.call(ctx, "files/stat", []string{arg}, opts, &stat); err != nil {
		return cid.Undef, err
	}
	return p.checkResolved("/ipfs/" + stat.Hash)
}

// checkResolved checks a path from the node, which has at most a field after its CID, and returns that CID.
func (p proxy) checkResolved(resolved string) (cid.Cid, error) {
	parsed, err := ipfspath.NewPath(resolved)
	if err != nil {
		return cid.Undef, err
	}
	immutable, err := ipfspath.NewImmutablePath(parsed)
	if err != nil {
		return cid.Undef, err
	}
	return immutable.RootCid(), p.config.Denied.Path(resolved)
}

// bodyArguments returns the lines of a multipart body, which Kubo takes as further arguments. The body
// can then be read again.
func bodyArguments(r *http.Request) (args []string, _ error) {
	if r.Body == nil {
		return nil, nil
	}
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxArgumentBody))
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "read the arguments in the body, of at most %d bytes: %w", maxArgumentBody, err)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	parts, err := (&http.Request{Header: r.Header, Body: io.NopCloser(bytes.NewReader(body))}).MultipartReader()
	if err != nil || len(body) == 0 {
		return nil, nil // Kubo reads no arguments from it either
	}
	for {
		part, err := parts.NextPart()
		if errors.Is(err, io.EOF) {
			return args, nil
		}
		var text []byte
		if err == nil {
			text, err = io.ReadAll(part)
		}
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid, "read the arguments in the body: %w", err)
		}
		for line := range strings.Lines(string(text)) {
			args = append(args, strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r"))
		}
	}
}
