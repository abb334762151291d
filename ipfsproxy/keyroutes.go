package ipfsproxy

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

// keyRoute describes a command that works with the keys of both the node and the cluster.
type keyRoute struct {
	route
	// inCluster reports whether a call may concern the cluster's keys. Other calls go to the node unchanged,
	// if the caller has the scope node.
	inCluster func(*keyring, kuborpc.Call) bool
	run       func(*keyring, context.Context, *call, *response) error
}

var (
	ipnsBaseOption = option{"ipns-base", "", stringOpt}
	keyOption      = option{"key", "k", stringOpt}
	localOption    = option{"local", "L", boolOpt} // one of Kubo's global options, so the ipfs command can send it

	keyGenOptions    = []option{ipnsBaseOption, localOption, {"type", "t", stringOpt}, {"size", "s", intOpt}}
	keyImportOptions = []option{ipnsBaseOption, localOption, {"format", "f", stringOpt}, {"allow-any-key-type", "", boolOpt}}
	keyListOptions   = []option{ipnsBaseOption, {"l", "", boolOpt}}
	keyRenameOptions = []option{ipnsBaseOption, {"force", "f", boolOpt}}
	keySignOptions   = []option{ipnsBaseOption, keyOption, {"signature", "s", stringOpt}}
	resolveOptions   = []option{{"recursive", "r", boolOpt}, {"nocache", "n", boolOpt}, {"stream", "s", boolOpt}}
	publishOptions   = []option{keyOption, {"resolve", "", boolOpt}, {"lifetime", "t", stringOpt}, {"ttl", "", stringOpt},
		{"quieter", "Q", boolOpt}, {"sequence", "", stringOpt}, {"pin", "", boolOpt}}

	nodePublishOptions = []string{"allow-offline", "allow-delegated", "v1compat", ipnsBaseOption.name}
	nodeResolveOptions = []string{"dht-record-count", "dhtrc", "dht-timeout", "dhtt"}
)

var keyRoutes = map[string]keyRoute{
	"key/gen":      {route{options: keyGenOptions, args: []string{"name"}, element: "KeyOutput"}, createsOwned, (*keyring).generate},
	"key/import":   {route{options: keyImportOptions, args: []string{"name"}, file: "key", element: "KeyOutput"}, createsOwned, (*keyring).importKey},
	"key/list":     {route{options: keyListOptions, element: "KeyOutputList"}, hasOwned, (*keyring).list},
	"key/ls":       {route{options: keyListOptions, element: "KeyOutputList"}, hasOwned, (*keyring).list},
	"key/rm":       {route{options: keyListOptions, args: []string{"name"}, stdin: true, variadic: true, element: "KeyOutputList"}, hasOwned, (*keyring).remove},
	"key/rename":   {route{options: keyRenameOptions, args: []string{"name", "newName"}, element: "KeyRenameOutput"}, hasOwned, (*keyring).rename},
	"key/sign":     {route{options: keySignOptions, file: "data", element: "KeySignOutput"}, selectsOwned, (*keyring).sign},
	"key/verify":   {route{options: keySignOptions, file: "data", element: "KeyVerifyOutput"}, selectsOwned, (*keyring).verify},
	"name/publish": {route{options: publishOptions, unchecked: nodePublishOptions, args: []string{"ipfs-path"}, stdin: true, element: "IpnsEntry"}, selectsOwned, (*keyring).publish},
	"name/resolve": {route{options: resolveOptions, unchecked: nodeResolveOptions, args: []string{"name"}, element: "ResolvedPath"}, resolvesOwned, (*keyring).resolveName},
}

// createsOwned gives a new key to the cluster, unless the call has local=true.
func createsOwned(k *keyring, call kuborpc.Call) bool {
	if len(call.Args) != 1 || call.Args[0] == selfKey { // the node refuses these
		return false
	}
	_, taken := k.owned(call.Args[0])
	local, _ := localOf(call)
	return taken || !local
}

// localOf returns the option local of a call, and whether it is given.
func localOf(call kuborpc.Call) (local, given bool) {
	texts := slices.Concat(call.Options[localOption.name], call.Options[localOption.short])
	return len(texts) > 0 && !slices.ContainsFunc(texts, func(text string) bool {
		local, _ := kuborpc.ParseBool(text) // parse reports an invalid value
		return !local
	}), len(texts) > 0
}

// mayMeanNodeKey reports whether a command would change another key than the client means if a node key that this
// peer does not see has its label.
func mayMeanNodeKey(call kuborpc.Call) bool {
	_, chosen := localOf(call)
	return call.Name == "key/rm" || call.Name == "key/rename" || (call.Name == "key/gen" || call.Name == "key/import") && !chosen
}

func hasOwned(k *keyring, _ kuborpc.Call) bool {
	return slices.ContainsFunc(k.keys, func(key ipnsKey) bool { return key.owned != nil })
}

func selectsOwned(k *keyring, call kuborpc.Call) bool {
	_, found := k.owned(cmp.Or(call.Options.Get(keyOption.name), call.Options.Get(keyOption.short)))
	return found
}

func resolvesOwned(k *keyring, call kuborpc.Call) bool {
	return len(call.Args) == 1 && k.target(call.Args[0]) != ""
}

// nodeKeysHeader has the value off if a load balancer sends a command to this peer in place of the one that
// has the client's node keys. A key of this node with the same label would be another key.
const nodeKeysHeader = "X-Cluster-Node-Keys"

var errNoNodeKeys = api.Errorf(api.CodeUnavailable, "the load balancer cannot use the peer that has the node keys, and "+
	"other peers serve only owned names; try again later, and consider 'cluster-ctl name adopt'")

// withoutNodeKeys reports whether a call must not use the keys of this peer's node.
func withoutNodeKeys(r *http.Request, call kuborpc.Call) bool {
	_, listed := keyRoutes[call.Name]
	return listed && r.Header.Get(nodeKeysHeader) == "off"
}

// usesKeyring reports whether a call runs under the scope name. A token with only the scope node keeps
// to the node's keys.
func (p *proxy) usesKeyring(by api.Caller, call kuborpc.Call) bool {
	_, listed := keyRoutes[call.Name]
	return listed && call.By == kuborpc.Node && p.deps.Names != nil && (by.May(api.ScopeName) || !by.May(api.ScopeNode))
}

// serveKeyCommand runs a command of keyRoutes for a caller with the scope name.
func (p *proxy) serveKeyCommand(w *responseWriter, r *http.Request, command kuborpc.Call) {
	found, k := keyRoutes[command.Name], &keyring{proxy: p, caller: api.CallerOf(r.Context())}
	var err error
	enabled := p.deps.Names.Enabled(r.Context())
	if enabled {
		err = k.load(r.Context(), k.caller.May(api.ScopeNode) && !withoutNodeKeys(r, command))
	}
	ambiguous := withoutNodeKeys(r, command) && mayMeanNodeKey(command)
	if err == nil && k.caller.May(api.ScopeNode) && (!enabled || ambiguous || !found.inCluster(k, command)) {
		if slices.Contains(found.options, localOption) { // Kubo would log that it is deprecated
			command.Options.Del(localOption.name)
			command.Options.Del(localOption.short)
		}
		p.serveNodeCommand(w, r, command)
		return
	}
	found.route.run = func(_ *proxy, ctx context.Context, c *call, a *response) error {
		if err != nil {
			return err
		}
		if len(c.args) > len(found.args) && command.Name != "key/rm" {
			return api.Errorf(api.CodeInvalid, "expected %d argument(s), got %d", len(found.args), len(c.args))
		}
		return found.run(k, ctx, c, a)
	}
	p.serveCommand(w, command.Request(r), command.Name, found.route)
}
