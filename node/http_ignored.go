package node

import (
	"mime"
	"net/http"
	"slices"
	"strings"

	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core/commands"

	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// warnOfIgnored names the parts of a request for which Kubo's declaration of the command has no place. Kubo
// ignores them, and its clients send some.
func warnOfIgnored(h http.Header, r *http.Request, call kuborpc.Call) {
	lineage, err := commands.Root.Resolve(strings.Split(call.Name, "/"))
	if err != nil {
		return // Kubo responds with 404
	}
	declared := []route.Param{{Name: "stream"}} // kubo-rpc-client adds it to listings
	var doubled []string
	for _, command := range lineage {
		for _, option := range command.Options {
			var given []string
			for _, name := range option.Names() {
				declared = append(declared, route.Param{Name: name, Repeatable: true}) // Kubo refuses what may not be repeated
				if call.Options.Has(name) {
					given = append(given, call.Options.Get(name))
				}
			}
			if len(slices.Compact(given)) > 1 {
				doubled = append(doubled, option.Name())
			}
		}
	}
	lost, _ := ignored.Query(declared, call.Options)
	arguments := lineage[len(lineage)-1].Arguments
	ignored.Warn(h, append(lost, ignored.Doubled(doubled), ignored.Surplus(surplusArgs(arguments, call.Args)))...)
	media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if media != "multipart/form-data" || !slices.ContainsFunc(arguments, func(a cmds.Argument) bool { return a.Type == cmds.ArgFile || a.SupportsStdin }) {
		body, _ := ignored.Body(r)
		ignored.Warn(h, body)
	}
}

func surplusArgs(declared []cmds.Argument, args []string) []string {
	for _, argument := range declared {
		switch {
		case argument.Type != cmds.ArgString:
		case argument.Variadic || len(args) == 0:
			return nil
		default:
			args = args[1:]
		}
	}
	return args
}
