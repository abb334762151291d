package remote

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

// maxArgumentBody limits the body of a command whose arguments are checked.
const maxArgumentBody = 1 << 20

// checkDenied applies Config.Denied to a command before it is forwarded. The node's own reads cannot be
// observed, so it asks the node where the arguments lead. If that fails, so does the command.
func (p proxy) checkDenied(r *http.Request, call kuborpc.Call) error {
	if !kuborpc.ReadsContent(call.Name) || call.Name == "name/resolve" || !p.config.Denied.Active() {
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
		if strings.HasPrefix(call.Name, "files/") {
			err = p.checkFile(r.Context(), arg, opts)
		} else if err = p.checkPath(r.Context(), arg, opts); err == nil && (call.Name == "get" || call.Name == "dag/export") {
			err = p.checkTree(r.Context(), arg, opts)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkPath checks the root of a path, and every directory and file on it.
func (p proxy) checkPath(ctx context.Context, arg string, opts options) error {
	if id, err := api.ParseCid(arg); err == nil {
		return p.config.Denied.Block(id.Cid)
	}
	if scheme, rest, _ := strings.Cut(arg, ":"); slices.Contains([]string{"ipfs", "ipns", "ipld"}, strings.ToLower(scheme)) {
		arg = "/" + strings.ToLower(scheme) + "/" + rest
	} else if !strings.HasPrefix(arg, "/") {
		arg = "/ipfs/" + arg
	}
	if err := p.config.Denied.Path(arg); err != nil {
		return err
	}
	for at := path.Clean(arg); strings.Count(at, "/") >= 2; at = path.Dir(at) {
		var resolved struct{ Path string }
		if err := p.call(ctx, "resolve", []string{at}, opts, &resolved); err != nil {
			return err
		}
		if err := p.config.Denied.Path(resolved.Path); err != nil {
			return err
		}
	}
	return nil
}

// checkFile checks the source of a files command, which is in MFS or below /ipfs.
func (p proxy) checkFile(ctx context.Context, arg string, opts options) error {
	if err := p.config.Denied.Path(arg); err != nil {
		return err
	}
	var stat struct{ Hash string }
	if err := p.call(ctx, "files/stat", []string{arg}, opts, &stat); err != nil {
		return err
	}
	return p.config.Denied.Path("/ipfs/" + stat.Hash)
}

// checkTree checks all blocks below a path.
func (p proxy) checkTree(ctx context.Context, arg string, opts options) error {
	request := p.request("refs", []string{arg}, opts).Option("recursive", true).Option("unique", true)
	return streamRequest(ctx, request, &p.client, "refs", func(ref struct{ Ref, Err string }) error {
		if ref.Err != "" {
			return errors.New(ref.Err)
		}
		return p.config.Denied.Path("/ipfs/" + ref.Ref)
	})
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
