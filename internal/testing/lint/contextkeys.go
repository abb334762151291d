package lint

import (
	"go/ast"
	"go/types"
)

// contextKeys lists what contexts may carry, by package and key, with the reason. A context carries only what
// belongs to one request, connection or run, and has to pass through code that cannot take it as an argument.
var contextKeys = map[string]string{
	"api.callerKey":                             "who makes the request",
	"internal/content/dag.readMeterKey":         "the measure of one request's reads",
	"internal/content/peerread.readKey":         "one read's session with the members, through Kubo",
	"internal/content/peerread.viewKey":         "the part of the read cache that one request may use",
	"internal/content/readahead.localKey":       "which blocks of one read were local",
	"internal/content/site.lookupKey":           "how a gateway request finds its site, through the released gateway handler",
	"internal/content/sourcegateway.orderKey":   "the order in which one stream will ask for blocks",
	"internal/content/trail.trailKey":           "where one read is on its path, through the released Reading",
	"internal/content/upload.reservedKey":       "this add's quota is already reserved",
	"internal/http/dashboard.browserKey":        "the browser that a request to the REST API is made for",
	"internal/http/httpserver.chargeKey":        "what a request is charged before it is admitted",
	"internal/http/httpserver.connKey":          "the request's connection",
	"internal/http/httpserver.logEntryKey":      "the request's line in the access log",
	"internal/http/httpx/forwarded.hopKey":      "the prefix and host of a request through a proxy",
	"internal/http/httpx/forwarded.nginxKey":    "the request came through nginx",
	"internal/http/httpx/recorder.meterKey":     "who is billed for the response",
	"internal/http/httpx/route.gateKey":         "the access check that the request's listener requires",
	"internal/http/httpx/route.linkKey":         "the request's verified download link",
	"internal/observe/tracing/span.key":         "the request's current span",
	"internal/operation.requestIDKey":           "the ID of a forwarded request",
	"internal/p2p/swarm.dialKey":                "the secret for one dial, through libp2p",
	"internal/replica/affinity.estimateKey":     "this allocation needs no call to the leader",
	"internal/replica/affinity.key":             "the peers that one allocation prefers",
	"internal/replica/earlystatus.callsKey":     "the calls to the holders that one status request has begun",
	"internal/replica/watch.batchedKey":         "this status query is a poll",
	"internal/share.requestKey":                 "the memory that the request holds",
	"internal/storage/writeowner.key":           "the request whose lease covers a write, through Kubo",
	"internal/storage/writeowner.remoteKey":     "the lease of one block stream on its peer, through the released OpenBlocks",
	"internal/storage/packscrub.checkKey":       "the scrub round that one check of a pin belongs to",
	"internal/storage/writescope.key":           "the writes that one sync must cover, through Kubo",
	"internal/util/worker.scopeKey":             "the worker that a round reports to",
	"ipfsproxy.pinsBlocksKey":                   "the blocks that one put request has stored",
	"restapi.behindKey":                         "this request is served from a pinset that may be out of date",
	"node.putKey":                               "the node to which one put command reports its blocks, through Kubo",
	"node.readCheckKey":                         "the denylist check of one command, through Kubo",
	"node.readsFilesKey":                        "this command reads files",
	"node/internal/blockrepo.fullCompactionKey": "this GC also compacts the database, through Kubo's datastore wrappers",
	"node/internal/blockrepo.hybridKey":         "one call that finds the store behind Kubo's datastore wrappers",
	"node/internal/blockrepo.prefetcherKey":     "the read-ahead of one reader",
	"node/internal/blockrepo.readWatchKey":      "the watch on one caller's reads",
	"node/internal/gateway.blockLogKey":         "the blocks that resolving one path has read",
	"node/internal/gateway.requestKey":          "the state of one gateway request, through boxo",
	"node/internal/providers.searchKey":         "the provider lookups of one fetch, through bitswap",
	"rpc.methodKey":                             "the method of one call, for its metrics",
	"rpc.rpc.ContextKeyRequestSender":           "the peer that makes the call, as gorpc stores it",
	"rpc.streamingKey":                          "this call is a stream",
}

// checkContextKeys keeps dependencies out of contexts, where a missing one is not noticed.
func checkContextKeys(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		if f.test {
			continue
		}
		pkg := f.localName("context")
		for n := range ast.Preorder(f.ast) {
			call, ok := n.(*ast.CallExpr)
			if !ok || !isSelector(call.Fun, pkg, "WithValue") || len(call.Args) != 3 {
				continue
			}
			key := call.Args[1]
			if literal, ok := key.(*ast.CompositeLit); ok {
				key = literal.Type
			}
			if name := f.pkg + "." + types.ExprString(key); contextKeys[name] == "" {
				report(t.at(call.Pos()), name+" is a new context key; pass a dependency in a typed field, "+
					"or list a value of one request in internal/testing/lint/contextkeys.go")
			}
		}
	}
}
