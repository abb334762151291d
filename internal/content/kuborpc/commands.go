package kuborpc

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// By says who handles a Kubo command: the cluster, the IPFS node, or nobody.
type By int

// The handlers. The zero value is Refused, so a command is refused unless the table allows it.
const (
	Refused By = iota // no handler; Call.Why names an alternative
	Cluster           // the cluster; never Kubo's own implementation
	Node              // Kubo
	byCLI             // exists only in Kubo's CLI, not over RPC
)

// command is an entry in the command table.
type command struct {
	by       By
	scopes   []api.Scope // a caller needs all of them; if there are none, every caller is denied
	anyScope bool        // every authenticated caller may run it
	why      string
	group    bool // has only subcommands; Kubo sends an empty response
	locks    bool // takes Kubo's pin lock
	// classify, if set, overrides by and why depending on the options and arguments.
	classify func(Call) (By, string)
}

// Names returns the sorted names of all commands in the table.
func Names() []string { return slices.Sorted(maps.Keys(commands)) }

// Reasons for refusing a command. Each names an alternative.
const (
	noConfig    = "the peer generates the node's config from its settings; 'cluster-service config show' lists them"
	noBootstrap = "to change the bootstrap list, set ipfs.bootstrap in service.json or with 'cluster-ctl config set'; " +
		"'ipfs swarm connect' connects until the next restart"
	noPeering = "set ipfs.peering in service.json for permanent connections; 'ipfs swarm connect' connects until the next restart"
	noFilters = "a filter could cut this node off from its cluster; use a firewall, or the settings ipfs.public and ipfs.admit"
	noP2P     = "a tunnel would expose this machine's ports to any node in the swarm; " +
		"use a reverse proxy or a VPN, or set ipfs.gateway_listen to serve content"
	noUpdate    = "the node is part of this program; install a newer release instead ('cluster-service version' shows this one)"
	noProfile   = "a profile exposes process memory, including keys and passwords; use 'ipfs diag sys' or 'cluster-service health'"
	noLog       = "the node writes to the peer's log; change the setting log.level and read that log"
	noClearing  = "it would drop pending announcements of pins; the setting ipfs.provide selects what is announced"
	noDatastore = "the running peer has the repository open; stop the peer and run 'ipfs diag datastore' on its repository"
)

var (
	nodeScope = []api.Scope{api.ScopeNode}
	addScope  = []api.Scope{api.ScopeAdd}

	toNode       = command{by: Node, scopes: nodeScope}
	toNodeLocked = command{by: Node, scopes: nodeScope, locks: true}
	readsContent = command{by: Node, scopes: []api.Scope{api.ScopeRead}} // reads by CID or path, and lists nothing of the node
	group        = command{by: Node, scopes: nodeScope, group: true}
	cliOnly      = command{by: byCLI, scopes: nodeScope}
	cliOnlyGroup = command{by: byCLI, scopes: nodeScope, group: true}
)

func toCluster(scopes ...api.Scope) command { return command{by: Cluster, scopes: scopes} }

func refused(why string) command { return command{by: Refused, scopes: nodeScope, why: why} }

func conditional(classify func(Call) (By, string)) command {
	return command{by: Node, scopes: nodeScope, classify: classify}
}

// commands is Kubo's complete command tree. A test in package node compares it with the real tree,
// so every command in a new Kubo version must be classified here.
var commands = map[string]command{
	// Pinning and GC, which the cluster handles.
	"add":        toCluster(api.ScopeAdd),
	"pin":        group,
	"pin/add":    toCluster(api.ScopePin),
	"pin/ls":     toCluster(api.ScopeRead),
	"pin/rm":     toCluster(api.ScopeUnpin),
	"pin/update": toCluster(api.ScopePin, api.ScopeUnpin),
	"pin/verify": toCluster(api.ScopeRead),
	"repo/gc":    toCluster(api.ScopeAdmin),
	"repo/stat":  toCluster(api.ScopeNode),
	"block/put":  {by: Node, scopes: addScope, classify: classifyPut},
	"dag/put":    {by: Node, scopes: addScope, classify: classifyPut},
	"dag/import": {by: Node, scopes: addScope, classify: classifyImport},

	// Content.
	"block":                    group,
	"block/get":                readsContent,
	"block/rm":                 toNodeLocked,
	"block/stat":               readsContent,
	"cat":                      readsContent,
	"dag":                      group,
	"dag/export":               readsContent,
	"dag/get":                  readsContent,
	"dag/resolve":              readsContent,
	"dag/stat":                 readsContent,
	"files":                    group,
	"files/chcid":              toNodeLocked,
	"files/chmod":              toNodeLocked,
	"files/chroot":             refused("it would replace the MFS root of a running node; use 'ipfs files cp' and 'ipfs files rm'"),
	"files/cp":                 toNodeLocked,
	"files/flush":              toNodeLocked,
	"files/ls":                 toNode,
	"files/mkdir":              toNodeLocked,
	"files/mv":                 toNodeLocked,
	"files/read":               toNode,
	"files/rm":                 toNodeLocked,
	"files/stat":               toNode,
	"files/touch":              toNodeLocked,
	"files/write":              toNodeLocked,
	"get":                      readsContent,
	"ls":                       readsContent,
	"object":                   group,
	"object/data":              toNode,
	"object/diff":              toNode,
	"object/get":               toNode,
	"object/links":             toNode,
	"object/new":               toNode,
	"object/patch":             group,
	"object/patch/add-link":    toNodeLocked,
	"object/patch/append-data": toNode,
	"object/patch/rm-link":     toNodeLocked,
	"object/patch/set-data":    toNode,
	"object/put":               toNode,
	"object/stat":              toNode,
	"refs":                     readsContent,
	"refs/local":               toNode,
	"resolve":                  readsContent,

	// Encoding utilities.
	"cid":                 group,
	"cid/base32":          toNode,
	"cid/bases":           toNode,
	"cid/codecs":          toNode,
	"cid/format":          toNode,
	"cid/hashes":          toNode,
	"cid/inspect":         toNode,
	"multibase":           group,
	"multibase/decode":    toNode,
	"multibase/encode":    toNode,
	"multibase/list":      toNode,
	"multibase/transcode": toNode,

	// IPNS names and their keys. Private keys never leave the node.
	"key":        group,
	"key/export": refused("keys cannot be exported over RPC; stop the peer and run 'ipfs key export' on its repository"),
	"key/gen":    toNode,
	"key/import": toNode,
	"key/list":   toNode,
	"key/ls":     toNode,
	"key/rename": toNode,
	"key/rm":     toNode,
	"key/rotate": refused("the key identifies this node in the cluster; to change it, add a peer with 'cluster-service join' " +
		"and retire this one with 'cluster-ctl peers drain'"),
	"key/sign":           toNode,
	"key/verify":         toNode,
	"name":               group,
	"name/get":           toNode,
	"name/inspect":       toNode,
	"name/publish":       toNode,
	"name/pubsub":        group,
	"name/pubsub/cancel": toNode,
	"name/pubsub/state":  toNode,
	"name/pubsub/subs":   toNode,
	"name/put":           toNode,
	"name/resolve":       toNode,

	// Remote pinning services. Requests go only to services that the user configured.
	"pin/remote":             group,
	"pin/remote/add":         toNode,
	"pin/remote/ls":          toNode,
	"pin/remote/rm":          toNode,
	"pin/remote/service":     group,
	"pin/remote/service/add": toNode,
	"pin/remote/service/ls":  toNode,
	"pin/remote/service/rm":  toNode,

	// The network.
	"bitswap":             group,
	"bitswap/ledger":      toNode,
	"bitswap/reprovide":   toNode,
	"bitswap/stat":        toNode,
	"bitswap/wantlist":    toNode,
	"bootstrap":           toNode,
	"bootstrap/add":       refused(noBootstrap),
	"bootstrap/list":      toNode,
	"bootstrap/rm":        refused(noBootstrap),
	"bootstrap/rm/all":    refused(noBootstrap),
	"dht":                 group,
	"dht/findpeer":        toNode,
	"dht/findprovs":       toNode,
	"dht/get":             toNode,
	"dht/provide":         toNode,
	"dht/put":             toNode,
	"dht/query":           toNode,
	"p2p":                 group,
	"p2p/close":           refused(noP2P),
	"p2p/forward":         refused(noP2P),
	"p2p/listen":          refused(noP2P),
	"p2p/ls":              refused(noP2P),
	"p2p/stream":          group,
	"p2p/stream/close":    refused(noP2P),
	"p2p/stream/ls":       refused(noP2P),
	"ping":                toNode,
	"provide":             group,
	"provide/clear":       refused(noClearing),
	"provide/once":        toNode,
	"provide/stat":        toNode,
	"pubsub":              group,
	"pubsub/ls":           toNode,
	"pubsub/peers":        toNode,
	"pubsub/pub":          toNode,
	"pubsub/reset":        toNode,
	"pubsub/sub":          toNode,
	"routing":             group,
	"routing/findpeer":    toNode,
	"routing/findprovs":   toNode,
	"routing/get":         toNode,
	"routing/provide":     toNode,
	"routing/put":         toNode,
	"routing/reprovide":   toNode,
	"swarm":               group,
	"swarm/addrs":         toNode,
	"swarm/addrs/autonat": toNode,
	"swarm/addrs/listen":  toNode,
	"swarm/addrs/local":   toNode,
	"swarm/connect":       toNode,
	"swarm/disconnect":    toNode, // cluster nodes reconnect automatically
	"swarm/filters":       toNode,
	"swarm/filters/add":   refused(noFilters),
	"swarm/filters/rm":    refused(noFilters),
	"swarm/peering":       group,
	"swarm/peering/add":   refused(noPeering),
	"swarm/peering/ls":    toNode,
	"swarm/peering/rm":    refused(noPeering),
	"swarm/peers":         toNode,
	"swarm/resources":     toNode,

	// The node itself.
	"commands":                 toNode,
	"commands/completion":      cliOnlyGroup,
	"commands/completion/bash": cliOnly,
	"commands/completion/fish": cliOnly,
	"commands/completion/zsh":  cliOnly,
	"config":                   conditional(classifyConfig),
	"config/edit":              refused(noConfig),
	"config/profile":           group,
	"config/profile/apply":     refused(noConfig),
	"config/replace":           refused(noConfig),
	"config/show":              toNode,
	"diag":                     group,
	"diag/cmds":                toNode,
	"diag/cmds/clear":          toNode,
	"diag/cmds/set-time":       toNode,
	"diag/datastore":           group,
	"diag/datastore/count":     refused(noDatastore),
	"diag/datastore/get":       refused(noDatastore),
	"diag/datastore/put":       refused(noDatastore),
	"diag/healthy":             toNode,
	"diag/profile":             refused(noProfile),
	"diag/sys":                 toNode,
	"filestore":                group,
	"filestore/dups":           toNode,
	"filestore/ls":             toNode,
	"filestore/verify":         conditional(refuseOptions(noDropping, "remove-bad-blocks")),
	"id":                       toNode,
	"log":                      group,
	"log/level":                conditional(classifyLogLevel),
	"log/ls":                   toNode,
	"log/tail":                 refused(noLog),
	"mount":                    refused("RPC clients cannot mount file systems on the peer's machine; run 'cluster-service mount' there"),
	"repo":                     group,
	"repo/ls":                  toNode,
	"repo/migrate":             refused("the node is part of this program, which manages the repository version; 'ipfs repo version' shows it"),
	"repo/verify":              conditional(refuseOptions(noDropping, "drop", "heal")),
	"repo/version":             toNode,
	"shutdown": refused("the node is part of this cluster peer; stop the peer's process instead " +
		"('cluster-ctl maintenance' keeps its pins in place meanwhile)"),
	"stats":           group,
	"stats/bitswap":   toNode,
	"stats/bw":        toNode,
	"stats/dht":       toNode,
	"stats/provide":   toNode,
	"stats/repo":      toCluster(api.ScopeNode),
	"stats/reprovide": toNode,
	"update":          refused(noUpdate),
	"update/check":    refused(noUpdate),
	"update/clean":    refused(noUpdate),
	"update/install":  refused(noUpdate),
	"update/revert":   refused(noUpdate),
	"update/versions": refused(noUpdate),
	"version":         {by: Node, anyScope: true},
	"version/check":   toNode,
	"version/deps":    toNode,
}

const noDropping = "it would remove pinned blocks without the cluster knowing; 'cluster-ctl recover' checks pins and refetches corrupt blocks"

// classifyPut gives block/put or dag/put to the node only if it certainly pins nothing, and
// otherwise to the cluster.
func classifyPut(c Call) (By, string) {
	if c.Options.Has("pin") && !c.is("pin", false) {
		return Cluster, ""
	}
	return Node, ""
}

// classifyImport gives dag/import to the node only if it certainly pins nothing, and otherwise to
// the cluster. Unlike puts, imports pin by default.
func classifyImport(c Call) (By, string) {
	if c.is("pin-roots", false) || c.is("local-only", true) && !c.Options.Has("pin-roots") {
		return Node, ""
	}
	return Cluster, ""
}

// refuseOptions refuses a command if any of the named options is set and not false.
func refuseOptions(why string, names ...string) func(Call) (By, string) {
	return func(c Call) (By, string) {
		for _, name := range names {
			if c.Options.Has(name) && !c.is(name, false) {
				return Refused, "option " + strconv.Quote(name) + ": " + why
			}
		}
		return Node, ""
	}
}

// publicSections are the sections of Kubo's config that hold no secrets. Kubo itself hides the
// credentials in Pinning.
var publicSections = []string{"Addresses", "AutoConf", "AutoNAT", "Bitswap", "Bootstrap", "DNS", "Datastore", "Discovery",
	"Experimental", "Gateway", "HTTPRetrieval", "Import", "Internal", "Ipns", "Migration", "Mounts", "Peering", "Pinning",
	"Provide", "Provider", "Pubsub", "Reprovider", "Routing", "Swarm", "Version"}

// classifyConfig allows reading public config values and refuses all writes. A value that the peer
// manages would be ignored, and others could break or expose the peer at its next start.
func classifyConfig(c Call) (By, string) {
	if len(c.Args) > 1 {
		return Refused, howToSet(c.Args[0])
	}
	if len(c.Args) == 1 {
		section, _, _ := strings.Cut(c.Args[0], ".")
		if c.Args[0] != "Identity.PeerID" && !slices.Contains(publicSections, section) {
			return Refused, strconv.Quote(c.Args[0]) + " may contain secrets and is not shown; 'ipfs config show' prints the config without them"
		}
	}
	return Node, ""
}

// classifyLogLevel allows reading log levels but not changing them.
func classifyLogLevel(c Call) (By, string) {
	if len(c.Args) > 1 {
		return Refused, noLog
	}
	return Node, ""
}
