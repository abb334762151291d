package lint

// module is the import path of the root package.
const module = "github.com/holdfast-ipfs/holdfast"

// A layer lists the packages of this module that a package and its subdirectories may import,
// besides one another and those in common. Tests may import anything.
type layer struct {
	pkg  string // directory relative to the root; "." is the root
	may  []string
	why  string
	main bool // a program, which cannot be imported
}

// common lists the packages that every layer may import.
var common = []string{"internal/operation", "internal/shard/defaultcode", "internal/shard/owner", "internal/shard/siblings", "internal/replica/affinity",
	"api", "internal/pinset/cidform", "internal/pinset/promise", "internal/pinset/reduction", "internal/pinset/trash", "internal/parse/syntax", "internal/share", "internal/util/backoff",
	"internal/storage/writescope", "internal/util/caller", "internal/util/worker", "internal/replica/copies", "internal/replica/statusquery",
	"internal/pinset/layout", "internal/observe/alerts", "internal/version/oldtext", "internal/storage/packloss",
	"internal/optional", "internal/sickness", "internal/pinset/managed",
	"internal/pinset/filename", "internal/pinset/held", "internal/storage/writeowner", "internal/pinset/mfstrees",
	"internal/content/sourcegateway", "internal/parse/retryafter", "internal/parse/netconf",
	"internal/replica/factors", "internal/replica/spread", "internal/replica/pacing", "internal/util/walltime",
	"internal/util/serverpath",
}

// with returns base and more as a new list.
func with(base []string, more ...string) []string { return append(more, base...) }

var (
	// useCase lists what each subpackage of cluster may import.
	useCase = []string{"state", "allocator", "cluster/agreement", "cluster/peers", "internal/replica/watch"}
	// mover lists what the leader's loops that move replicas may import.
	mover = with(useCase, "cluster/mover", "cluster/internal/relocate")
	// storage lists the storage helpers, which know nothing of a peer.
	storage = []string{
		"internal/storage/atomicfile", "internal/storage/bloom", "internal/storage/fencefs",
		"internal/storage/packscrub", "internal/storage/pebbledb", "internal/storage/scratch", "internal/storage/zerofill", "internal/reserve",
	}
	// peerParts lists everything that a peer is built from.
	peerParts = []string{
		"adder", "allocator", "cluster", "config", "consensus", "internal", "ipfsproxy",
		"monitor", "node", "pintracker", "restapi", "rpc", "state",
	}
)

const (
	whyComponent = "components do not import one another"
	whyUseCase   = "the subpackages of cluster do not import one another"
	whyHandler   = "handlers declare the interfaces that they call"
	whyFeature   = "it reaches the rest of the peer through interfaces of its own"
	whySupport   = "supporting packages know nothing of the features"
)

var layers = []layer{
	{pkg: "api", why: "the shared types are at the bottom"},
	{pkg: "internal/operation", may: []string{"internal/http/httpx/route"}, why: "the client imports the declarations"},
	{pkg: "state", may: storage, why: "the pinset is pure"},
	{pkg: "internal/replica/copies", why: "the summary is pure"},
	{pkg: "internal/replica/statusquery", why: whySupport},
	{pkg: "internal/pinset/mfstrees", why: whySupport},
	{pkg: "internal/pinset/promise", why: "the derivation is pure"},
	{pkg: "internal/pinset/transition", may: []string{"state"}, why: "the decision is pure"},
	{pkg: "internal/pinset/layout", why: whySupport},
	{pkg: "internal/shard/owner", why: whySupport},
	{pkg: "internal/shard/defaultcode", why: whySupport},
	{pkg: "internal/shard/siblings", why: whySupport},
	{pkg: "internal/replica/affinity", why: whySupport},
	{pkg: "internal/replica/spread", why: "placement is pure"},
	{pkg: "allocator", why: "placement is pure"},
	{pkg: "config", may: []string{"internal/parse/listenaddr", "internal/parse/textfile"}, why: "settings are plain values"},

	{pkg: "consensus", may: with(storage, "internal/p2p/delta", "internal/p2p/msgpack"), why: whyComponent},
	{pkg: "pintracker", may: with(storage, "internal/trackerseam"), why: whyComponent},
	{pkg: "monitor", why: whyComponent},
	{pkg: "adder", may: []string{"internal/adderseam", "internal/content/dagbuild", "internal/content/dag", "internal/content/reuse", "internal/replica/writeack",
		"internal/shard/manifest", "internal/shard/stripe", "internal/storage/scratch"}, why: whyComponent},
	{pkg: "node", why: whyComponent, may: with(storage, "internal/trackerseam",
		"internal/shard/manifest", "internal/shard/stripe",
		"internal/content/dag", "internal/denylist", "internal/http/httpx/forwarded", "internal/http/httpx/recorder", "internal/content/kuborpc", "internal/p2p/muxer", "internal/p2p/ring",
		"internal/http/httpx/ignored", "internal/http/httpx/route", "internal/http/httpx/tunnel", "internal/p2p/mesh", "internal/p2p/swarm",
		"internal/nodeseam", "internal/content/peerread", "internal/content/readahead", "internal/content/reuse", "internal/content/site")},

	{pkg: "internal/shard/decode", may: []string{"internal/content/dag", "internal/shard/manifest", "internal/shard/stripe"}, why: whyComponent},
	{pkg: "internal/shard/index", may: with(storage, "internal/shard/manifest"), why: whyComponent},
	{pkg: "internal/shard/holder", may: []string{"pintracker", "internal/content/dag", "internal/shard/decode", "internal/shard/manifest",
		"internal/shard/stripe", "internal/storage/scratch"}, why: "it adapts the node for the tracker"},
	{pkg: "internal/shard/manifest", why: "the format is pure"},
	{pkg: "internal/shard/stripe", may: []string{"internal/shard/manifest"}, why: "the format is pure"},

	{pkg: "cluster", may: []string{"state", "allocator", "cluster", "internal/pinset/denyrules", "internal/pinset/records"}, why: whyFeature},
	{pkg: "cluster/agreement", may: []string{"state", "internal/pinset/readindex"}, why: whyUseCase},
	{pkg: "cluster/peers", may: []string{"state"}, why: whyUseCase},
	{pkg: "cluster/asking", may: with(useCase, "cluster/internal/claims", "internal/pinset/denyrules"), why: whyUseCase},
	{pkg: "cluster/collecting", may: useCase, why: whyUseCase},
	{pkg: "cluster/deciding", may: with(useCase, "cluster/internal/allowance", "cluster/internal/claims", "cluster/internal/sharding", "internal/replica/writeack",
		"internal/pinset/denyrules", "internal/pinset/transition", "internal/observe/tracing/span"), why: whyUseCase},
	{pkg: "cluster/files", may: with(useCase, "internal/replica/replace"), why: whyUseCase},
	{pkg: "cluster/handover", may: useCase, why: whyUseCase},
	{pkg: "cluster/health", may: useCase, why: whyUseCase},
	{pkg: "cluster/membership", may: useCase, why: whyUseCase},
	{pkg: "cluster/mover", may: useCase, why: whyUseCase},
	{pkg: "cluster/observing", may: useCase, why: whyUseCase},
	{pkg: "cluster/internal/claims", may: []string{"state", "internal/pinset/transition"}, why: whyUseCase},
	{pkg: "cluster/internal/events", may: with(useCase, "cluster/internal/claims"), why: whyUseCase},
	{pkg: "cluster/internal/allowance", may: with(useCase, "cluster/internal/claims"), why: whyUseCase},
	{pkg: "cluster/internal/expiry", may: with(useCase, "cluster/internal/allowance", "cluster/internal/claims"), why: whyUseCase},
	{pkg: "cluster/internal/meter", may: with(useCase, "cluster/internal/claims"), why: whyUseCase},
	{pkg: "cluster/internal/sharding", may: with(useCase, "internal/replica/writeack", "cluster/internal/claims", "internal/pinset/transition"), why: whyUseCase},
	{pkg: "cluster/internal/relocate", may: with(useCase, "internal/replica/tenantfault"), why: whyUseCase},
	{pkg: "cluster/internal/drain", may: with(mover, "cluster/internal/claims"), why: whyUseCase},
	{pkg: "cluster/internal/policy", may: with(mover, "cluster/internal/claims", "cluster/internal/sharding"), why: whyUseCase},
	{pkg: "cluster/internal/rebalance", may: mover, why: whyUseCase},
	{pkg: "cluster/internal/repair", may: with(mover, "internal/replica/tenantfault"), why: whyUseCase},
	{pkg: "cluster/internal/survival", may: mover, why: whyUseCase},
	{pkg: "cluster/leading", may: with(mover, "cluster/internal", "internal/replica/tenantfault"), why: whyUseCase},
	{pkg: "cluster/proving", may: with(useCase, "internal/replica/proof", "internal/shard/stripe"), why: whyUseCase},

	{pkg: "internal/shard/build", may: []string{"internal/shard/decode", "internal/content/dag", "internal/storage/scratch", "internal/trackerseam",
		"node/contract"}, why: whyFeature},

	{pkg: "restapi", may: []string{"internal/http/httpx", "internal/parse/reported", "internal/restseam", "internal/spool"}, why: whyHandler},
	{pkg: "ipfsproxy", may: []string{"internal/content/dag", "internal/http/httpx", "internal/spool", "internal/content/kuborpc", "internal/replica/replace", "internal/replica/writeack"}, why: whyHandler},
	{pkg: "rpc", may: []string{"internal/content/reuse", "internal/p2p/delta", "internal/p2p/iplimit", "internal/p2p/msgpack"}, why: whyHandler},
	{pkg: "client", may: []string{"internal/content/filetree", "internal/http/httpx/route", "internal/replica/pinwait"}, why: "programs that import it should get few dependencies"},
	{pkg: "internal/http/auth", may: []string{"internal/p2p/iplimit", "internal/parse/textfile"}, why: whyHandler},
	{pkg: "internal/http/dashboard", may: []string{"client", "internal/http/httpx", "internal/parse/reported"}, why: "it reaches the cluster only through the REST API"},
	{pkg: "internal/http/inprocess", may: []string{"client"}, why: "it only carries requests"},
	{pkg: "internal/http/httpserver", may: []string{"internal/http/auth", "internal/http/httpx", "internal/p2p/iplimit", "internal/parse/textfile"}, why: whyHandler},

	{pkg: "internal/daemon/adopt", may: []string{"config", "node", "internal/denylist", "internal/parse"}, why: whyFeature},
	{pkg: "internal/observe/alertlog", may: storage, why: whyFeature},
	{pkg: "internal/observe/alerts", why: "every component raises alerts"},
	{pkg: "internal/pinset/backup", may: with(storage, "state", "internal/parse"), why: whyFeature},
	{pkg: "internal/archive", may: with(storage, "internal/archive/ownership", "internal/archive/target", "internal/content/dag"), why: "cluster-ctl runs it without a peer"},
	{pkg: "internal/archive/source", may: []string{"state", "internal/archive/secrets", "internal/pinset/backup"}, why: whyFeature},
	{pkg: "internal/archive/restore", why: "cluster-ctl runs it without a peer",
		may: []string{"state", "internal/archive", "internal/pinset/backup", "internal/pinset/importer", "internal/replica/pinwait"}},
	{pkg: "internal/archive/receiver", why: whyFeature,
		may: []string{"state", "internal/archive/restore/wire", "internal/archive/secrets", "internal/pinset/importer",
			"internal/content/peerread", "internal/content/reuse", "node/contract"}},
	{pkg: "internal/archive/secrets", may: []string{"state", "internal/parse/textfile"}, why: whyFeature},
	{pkg: "internal/archive/schedule", may: []string{"internal/archive", "internal/pinset/records"}, why: whyFeature},
	{pkg: "internal/content/reuse", may: []string{"internal/content/dag"}, why: whyFeature},
	{pkg: "internal/content/blocktransfer", may: []string{"node/contract", "internal/content/trail"}, why: whyFeature},
	{pkg: "internal/replica/capacity", may: []string{"allocator"}, why: whyFeature},
	{pkg: "internal/pinset/denyrules", may: []string{"state", "internal/denylist", "internal/parse/reported", "internal/pinset/managed", "internal/pinset/records"}, why: whyFeature},
	{pkg: "internal/apps/takedown", may: []string{"internal/content", "internal/http/auth", "internal/parse/reported", "internal/pinset/denyrules"}, why: whyFeature},
	{pkg: "internal/pinset/importer", may: []string{"restapi", "state", "internal/pinset/backup", "internal/pinset/managed", "internal/pinset/records"}, why: whyFeature},
	{pkg: "internal/replica/factors", why: whySupport},
	{pkg: "internal/replica/pacing", why: whySupport},
	{pkg: "internal/pinset/settings", may: []string{"config", "internal/observe/drift", "internal/pinset/records"}, why: whyFeature},
	{pkg: "internal/pinset/records", may: []string{"state"}, why: whyFeature},
	{pkg: "internal/content", may: []string{"node/contract", "internal/storage/scratch", "internal/content/dag", "internal/denylist", "internal/content/peerread", "internal/content/readahead"}, why: whyFeature},
	{pkg: "internal/pinset/divergence", may: with(storage, "internal/pinset/backup", "state", "internal/pinset/records"), why: whyFeature},
	{pkg: "internal/replica/drainwarning", why: whyFeature},
	{pkg: "internal/observe/eventfeed", why: whyFeature},
	{pkg: "internal/apps/follow", may: []string{"internal/content/site", "internal/replica/replace", "internal/replica/watch", "internal/pinset/managed", "internal/pinset/records", "node/ipnsrecord"}, why: whyFeature},
	{pkg: "internal/replica/gc", may: []string{"node/contract", "internal/content/reuse", "internal/storage/atomicfile"}, why: whyFeature},
	{pkg: "internal/apps/mirror", may: []string{"internal/pinset/managed", "internal/pinset/records", "internal/apps/follow", "internal/apps/pinindex", "internal/replica/replace", "internal/replica/watch", "node/ipnsrecord"}, why: whyFeature},
	{pkg: "internal/apps/naming", may: []string{"state", "internal/content", "internal/http/httpx/route", "internal/parse/ipnskey", "internal/pinset/managed", "internal/pinset/records", "internal/replica/watch", "node/ipnsrecord"}, why: whyFeature},
	{pkg: "internal/content/names", why: whyFeature},
	{pkg: "internal/apps/orbitdb", may: []string{"internal/content/dag", "internal/replica/replace", "internal/replica/watch"}, why: whyFeature},
	{pkg: "internal/replica/tenantfault", why: whyFeature},
	{pkg: "internal/replica/confirm", may: []string{"internal/content/reuse"}, why: whyFeature},
	{pkg: "internal/observe/overview", may: []string{"state"}, why: whyFeature},
	{pkg: "internal/replica/replace", may: with(storage, "internal/replica/watch"), why: whyFeature},
	{pkg: "internal/replica/proof", may: []string{"internal/content/dag"}, why: "proofs are verified without a peer"},
	{pkg: "internal/pinset/readindex", why: whyFeature},
	{pkg: "internal/replica/earlystatus", why: whyFeature},
	{pkg: "internal/observe/telemetry", why: whyFeature},
	{pkg: "internal/traffic", may: with(storage, "state", "internal/http/auth", "internal/http/httpx", "internal/pinset/records"), why: whyFeature},
	{pkg: "internal/http/tenancy", may: []string{"cluster", "state", "internal/traffic", "internal/http/auth", "internal/observe/eventfeed", "internal/observe/webhook", "internal/pinset/denyrules"}, why: "it only narrows the cluster to one namespace"},
	{pkg: "internal/observe/tracing", may: []string{"rpc", "internal/http/auth", "internal/http/httpx", "internal/observe/tracing/span"}, why: whyFeature},
	{pkg: "internal/observe/tracing/span", why: "the core packages import it"},
	{pkg: "internal/content/versions", may: []string{"state", "internal/content/reuse", "internal/pinset/records", "internal/replica/replace", "internal/replica/writeack"}, why: whyFeature},
	{pkg: "internal/content/link", may: []string{"internal/http/auth"}, why: whyFeature},
	{pkg: "internal/pinset/sorted", why: whyFeature},
	{pkg: "internal/content/upload", may: with(storage, "internal/http/auth", "internal/http/httpx"), why: whyFeature},
	{pkg: "internal/observe/bundle", may: []string{"config"}, why: whyFeature},
	{pkg: "internal/observe/drift", may: []string{"config"}, why: whyFeature},
	{pkg: "internal/observe/workers", why: whyFeature},
	{pkg: "internal/observe/webhook", may: []string{"state"}, why: whyFeature},
	{pkg: "internal/replica/watch", why: whyFeature},
	{pkg: "internal/replica/writeack", may: []string{"internal/replica/watch"}, why: whyFeature},

	{pkg: "internal/archive/ownership", why: whySupport},
	{pkg: "internal/archive/target", may: with(storage, "internal/archive/ownership"), why: whySupport},
	{pkg: "internal/content/dag", may: storage, why: whySupport},
	{pkg: "internal/content/dagbuild", why: whySupport},
	{pkg: "internal/content/filetree", why: whySupport},
	{pkg: "internal/denylist", may: []string{"internal/parse"}, why: whySupport},
	{pkg: "internal/http/httpx", why: whySupport},
	{pkg: "internal/content/kuborpc", why: whySupport},
	{pkg: "internal/p2p", may: []string{"internal/storage/datadir"}, why: whySupport},
	{pkg: "internal/pinset/cidform", why: whySupport},
	{pkg: "internal/pinset/filename", why: whySupport},
	{pkg: "internal/pinset/held", why: "every check of a quota needs it"},
	{pkg: "internal/pinset/managed", why: "clients read these formats too"},
	{pkg: "internal/pinset/reduction", why: whySupport},
	{pkg: "internal/pinset/trash", why: whySupport},
	{pkg: "internal/parse", why: whySupport},
	{pkg: "internal/apps/pinindex", why: whySupport},
	{pkg: "internal/replica/pinwait", why: whySupport},
	{pkg: "internal/content/trail", may: []string{"node/contract"}, why: whySupport},
	{pkg: "internal/content/peerread", may: []string{"node/contract", "internal/content/dag", "internal/content/trail"}, why: whySupport},
	{pkg: "internal/content/readahead", may: []string{"node/contract", "internal/content/dag"}, why: whySupport},
	{pkg: "internal/version/release", may: []string{"internal/version"}, why: whySupport},
	{pkg: "internal/content/sourcegateway", why: whySupport},
	{pkg: "internal/parse/retryafter", why: whySupport},
	{pkg: "internal/optional", why: whySupport},
	{pkg: "internal/adderseam", may: []string{"internal/replica/writeack", "internal/storage/scratch"}, why: whySupport},
	{pkg: "internal/restseam", why: whySupport},
	{pkg: "internal/trackerseam", may: []string{"internal/storage/packscrub"}, why: whySupport},
	{pkg: "internal/nodeseam", may: []string{"internal/p2p/mesh"}, why: whySupport},
	{pkg: "internal/reserve", why: whySupport},
	{pkg: "internal/sickness", why: whySupport},
	{pkg: "internal/share", why: whySupport},
	{pkg: "internal/spool", why: whySupport},
	{pkg: "internal/storage", may: storage, why: whySupport},
	{pkg: "internal/storage/datadir", may: with(storage, "config", "internal/parse/textfile"), why: whySupport},
	{pkg: "internal/storage/diskmonitor", may: []string{"config", "node", "internal/reserve", "internal/storage"}, why: whySupport},
	{pkg: "internal/testing", may: storage, why: whySupport},
	{pkg: "internal/testing/clitest", may: []string{"internal/util/cliutil"}, why: whySupport},
	{pkg: "internal/testing/refdoc", may: []string{"internal/util/cliutil"}, why: whySupport},
	{pkg: "internal/testing/simnode", may: with(storage, "internal/nodeseam"), why: whySupport},
	{pkg: "internal/util", why: whySupport},
	{pkg: "internal/version", why: whySupport},

	{pkg: "internal/daemon/join", why: "it runs before the peer's components exist",
		may: []string{"config", "rpc", "state", "internal/p2p/swarm", "internal/pinset/records", "internal/storage/datadir"}},
	{pkg: "internal/daemon/admin", why: "it also works on a stopped peer", may: []string{
		"cluster", "config", "consensus", "restapi", "state", "internal/pinset/backup", "internal/pinset/importer", "internal/pinset/records", "internal/http/httpserver", "internal/daemon/join",
		"internal/content/versions", "internal/reserve", "internal/storage", "internal/util"}},
	{pkg: "internal/daemon/reload", why: whyFeature,
		may: []string{"config", "internal/daemon/admin", "internal/http/auth", "internal/http/httpserver", "internal/pinset/settings", "internal/util"}},
	{pkg: "internal/daemon", may: peerParts, why: "it wires a peer"},
	{pkg: "internal/testing/model", may: []string{"client", "internal/archive"}, why: "it uses a cluster as its clients do"},
	{pkg: "internal/testing/sim", may: peerParts, why: "it runs complete peers"},
	{pkg: "internal/daemon/dev", why: "it only starts peers",
		may: []string{"client", "config", "internal/daemon", "internal/daemon/join", "internal/http/inprocess", "internal/storage/datadir"}},
	{pkg: ".", why: "it only starts a peer",
		may: []string{"client", "config", "internal/daemon", "internal/daemon/join", "internal/http/inprocess", "internal/storage/datadir", "internal/version"}},
	{pkg: "examples", may: []string{"client"}, why: "an example uses only what other programs can"},
	{pkg: "tools", may: []string{"internal/version/release"}, why: "build tools are not part of the product"},
	{pkg: "test", may: []string{"client", "config", "internal/version"}, why: "it uses the programs as users do"},

	{pkg: "cluster-service", main: true, why: "a program only parses its arguments and starts things", may: []string{
		"client", "config", "internal/daemon/admin", "internal/daemon/adopt", "internal/pinset/backup", "internal/pinset/importer", "internal/daemon", "internal/daemon/dev",
		"internal/daemon/join", "internal/parse", "internal/storage", "internal/util", "internal/version"}},
	{pkg: "cluster-ctl", main: true, why: "it is a client", may: []string{
		"allocator", "client", "cluster-ctl", "internal/archive", "internal/content/filetree", "internal/parse", "internal/pinset/importer", "internal/replica/pinwait", "internal/replica/proof",
		"internal/storage/atomicfile", "internal/util", "internal/version"}},
	{pkg: "cluster-ctl/internal/dist", may: []string{"internal/parse"}, why: "it reaches the cluster only through the client"},
	{pkg: "cluster-ctl/internal/dirsync", why: "it reaches the cluster only through the client",
		may: []string{"client", "internal/content/dag", "internal/content/dagbuild", "internal/content/filetree"}},
	{pkg: "cluster-ctl/internal/extract", may: []string{"internal/storage/atomicfile"}, why: "it only writes files"},
	{pkg: "cluster-ctl/internal/ignorerules", why: "it only matches paths"},
	{pkg: "cluster-ctl/internal/logins", may: []string{"internal/parse", "internal/storage/atomicfile"}, why: "it only stores one file"},
	{pkg: "cluster-ctl/show", may: []string{"internal/archive"}, why: "it only prints"},
	{pkg: "cluster-ctl/source", why: "it only reads pins from other systems"},
}

// A confinement restricts a third-party package to some of ours.
type confinement struct {
	path  string // import path
	exact bool   // if false, subpackages are restricted too
	to    []string
	why   string
}

var confinements = []confinement{
	{path: "github.com/ipfs/kubo", to: []string{"node", "adder"}, why: "the IPFS node is behind interfaces"},
	{path: "github.com/ipfs/boxo", to: []string{"node", "adder", "internal/content", "internal/denylist", "internal/apps/follow", "internal/apps/naming",
		"internal/shard/build", "internal/nodeseam", "internal/testing/simnode", "internal/testing/model", "test/internal/fixture"}, why: "the IPFS node is behind interfaces"},
	{path: "github.com/libp2p/go-libp2p", exact: true, why: "only these create a libp2p host",
		to: []string{"node", "internal/p2p/swarm", "internal/http/httpserver", "test/internal/fixture"}},
	{path: "github.com/libp2p/go-libp2p/core/host", why: "only transports use a host",
		to: []string{"node", "rpc", "consensus/libp2ptransport", "internal/daemon", "internal/daemon/join", "internal/p2p/swarm", "internal/http/httpserver",
			"internal/nodeseam", "internal/p2p/mesh", "internal/testing/simnode"}},
	{path: "github.com/libp2p/go-libp2p-gorpc", to: []string{"rpc"}, why: "calls within a process are direct"},
	{path: "github.com/libp2p/go-libp2p-gostream", why: "only Raft and HTTP need streams as connections",
		to: []string{"consensus/libp2ptransport", "internal/http/httpserver"}},
	{path: "github.com/hashicorp/raft", to: []string{"consensus", "internal/daemon", "internal/testing/sim"}, why: "consensus hides raft"},
	{path: "github.com/hashicorp/raft-wal", to: []string{"consensus"}, why: "consensus hides raft"},
	{path: "github.com/urfave/cli/v2", why: "only programs have flags",
		to: []string{"cluster-service", "cluster-ctl", "internal/util/cliutil", "internal/testing/clitest", "internal/testing/refdoc"}},
	{path: "github.com/tus/tusd", to: []string{"internal/content/upload"}, why: "clients should not depend on the server"},
	{path: "github.com/minio/minio-go", to: []string{"internal/archive/target"}, why: "one package speaks S3"},
	{path: "go.opentelemetry.io", to: []string{"internal/observe/tracing", "internal/testing/collector"}, why: "one package exports the traces"},
	{path: "github.com/gorilla/mux", to: []string{"restapi", "ipfsproxy"}, why: "only handlers have routes"},
	{path: "github.com/prometheus/client_golang", to: []string{"internal/observe/telemetry", "internal/daemon"}, why: "one package exports the metrics"},
}

// pure packages take the time, randomness and data as arguments.
var pure = []string{"state", "allocator", "internal/replica/copies", "internal/replica/spread"}

// impureImports are the standard packages, with their subpackages, that a pure package must not import.
var impureImports = []string{"os", "net", "math/rand", "crypto/rand", "log", "os/exec", "syscall"}

// impureCalls read or wait for the clock.
var impureCalls = []string{"time.Now", "time.Since", "time.Until", "time.After", "time.AfterFunc", "time.NewTimer",
	"time.NewTicker", "time.Tick", "time.Sleep"}

// Light packages are imported by other programs or must compile quickly. None of their transitive
// dependencies may be in heavy, apart from lightExceptions.
var (
	light = []string{"./api", "./state", "./allocator", "./client", "./restapi", "./cluster-ctl"}
	heavy = []string{
		"github.com/ipfs/kubo/", "github.com/ipfs/boxo/", "github.com/hashicorp/raft", "github.com/libp2p/go-libp2p/p2p/host/",
		"github.com/libp2p/go-libp2p/p2p/transport/", "github.com/libp2p/go-libp2p/p2p/protocol/",
	}
	lightExceptions = []string{"github.com/ipfs/boxo/util"} // go-block-format needs it
	// lightParts are further exceptions: a light package may have the dependencies of this part.
	lightParts = map[string]string{"./cluster-ctl": "./internal/content/dagbuild"} // sync must build the DAG that a peer does
)
