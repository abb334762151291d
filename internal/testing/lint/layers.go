package lint

// module is the path that import paths of this tree begin with.
const module = "github.com/holdfast-ipfs/holdfast"

// A layer says which packages of this tree a package and those beneath it may
// import besides one another. Tests may import what they like.
type layer struct {
	pkg  string // directory relative to the root; "." is the root
	may  []string
	why  string
	main bool // a program: nobody may import it
}

// everything below the wiring.
var everything = []string{"internal/kuborpc", "api", "state", "allocator", "consensus", "pintracker", "monitor", "adder", "node", "cluster",
	"restapi", "ipfsproxy", "rpc", "client", "config", "internal/telemetry", "internal/capacity", "internal/alertlog", "internal/testing/faultfs", "internal/storage/fencefs", "internal/storage/bloom", "internal/backup", "internal/blocktransfer", "internal/p2p/iplimit", "internal/denylist", "internal/httpx/bodydrain", "internal/storage/atomicfile", "internal/httpserver", "internal/util/backoff", "internal/util/kube", "internal/proof", "internal/storage/datadir", "internal/p2p/swarm", "internal/join", "internal/admin", "internal/pinupdate", "internal/divergence", "internal/storage/reserve", "internal/httpx/route", "internal/httpx/recorder", "internal/httpx/spool", "internal/version", "internal/gc", "internal/storage/pebbledb"}

// room is what a part of the use cases may import.
var room = []string{"api", "state", "allocator", "internal/util/backoff", "cluster/agreement", "cluster/peers"}

var layers = []layer{
	{pkg: "api", may: []string{"internal/parse/syntax"}, why: "nouns are at the bottom"},
	{pkg: "state", may: []string{"api", "internal/storage/atomicfile", "internal/storage/fencefs", "internal/storage/bloom", "internal/storage/pebbledb"}, why: "the pinset is pure"},
	{pkg: "allocator", may: []string{"api"}, why: "placement is pure"},
	{pkg: "consensus", may: []string{"api", "internal/storage/atomicfile", "internal/p2p/msgpack", "internal/util/backoff", "internal/storage/reserve"}, why: "engines do not know one another"},
	{pkg: "pintracker", may: []string{"api", "internal/storage/fencefs", "internal/storage/bloom", "internal/util/backoff", "internal/storage/pebbledb", "internal/storage/atomicfile"}, why: "engines do not know one another"},
	{pkg: "monitor", may: []string{"api"}, why: "engines do not know one another"},
	{pkg: "adder", may: []string{"api", "internal/writeack", "internal/dag"}, why: "engines do not know one another"},
	{pkg: "node", may: []string{"api", "internal/dag", "internal/kuborpc", "internal/storage/atomicfile", "internal/storage/pebbledb", "internal/denylist", "internal/p2p/muxer", "internal/storage/bloom", "internal/storage/reserve", "internal/httpx/recorder"}, why: "engines do not know one another"},
	{pkg: "cluster/agreement", may: []string{"api", "state", "internal/util/backoff"}, why: "every room stands on it"},
	{pkg: "cluster/peers", may: []string{"api", "state"}, why: "every room stands on it"},
	{pkg: "cluster/asking", may: room, why: "rooms do not know one another"},
	{pkg: "cluster/deciding", may: room, why: "rooms do not know one another"},
	{pkg: "cluster/files", may: room, why: "rooms do not know one another"},
	{pkg: "cluster/handover", may: room, why: "rooms do not know one another"},
	{pkg: "cluster/health", may: room, why: "rooms do not know one another"},
	{pkg: "cluster/leading", may: append([]string{"cluster/mover"}, room...), why: "rooms do not know one another; it alone moves copies"},
	{pkg: "cluster/mover", may: room, why: "it knows none of its sources"},
	{pkg: "cluster/membership", may: room, why: "rooms do not know one another"},
	{pkg: "cluster/proving", may: append([]string{"internal/proof"}, room...), why: "rooms do not know one another; it alone makes proofs"},
	{pkg: "cluster/observing", may: room, why: "rooms do not know one another"},
	{pkg: "cluster", may: []string{"api", "state", "allocator", "cluster", "internal/util/backoff"}, why: "the use cases decide; all else is behind their interfaces"},
	{pkg: "restapi", may: []string{"api", "internal/parse/syntax", "internal/httpx/bodydrain", "internal/httpx/route", "internal/httpx/recorder", "internal/httpx/spool"}, why: "edges call interfaces of their own"},
	{pkg: "ipfsproxy", may: []string{"api", "internal/writeack", "internal/parse/syntax", "internal/httpx/bodydrain", "internal/kuborpc", "internal/httpx/route", "internal/httpx/spool"}, why: "edges call interfaces of their own"},
	{pkg: "rpc", may: []string{"api", "internal/p2p/iplimit", "internal/p2p/msgpack"}, why: "edges call interfaces of their own"},
	{pkg: "client", may: []string{"api", "internal/parse/syntax", "internal/util/backoff"}, why: "edges call interfaces of their own"},
	{pkg: "config", may: []string{"api", "internal/parse/syntax", "internal/parse/textfile", "consensus", "pintracker", "monitor", "adder", "node", "cluster", "restapi", "ipfsproxy", "rpc"}, why: "config fills the packages' Configs"},
	{pkg: "internal/version", why: "it is imported from everywhere"},
	{pkg: "internal/testing/lint", why: "it looks at the tree from outside"},
	{pkg: "internal/storage/fencefs", may: []string{"api"}, why: "it is a file system whose errors have codes"},
	{pkg: "internal/util/heaptuner", why: "it speaks to Go's runtime alone"},
	{pkg: "internal/dag", may: []string{"api", "internal/storage/bloom"}, why: "it follows links, wherever the blocks are"},
	{pkg: "internal/kuborpc", why: "a table of Kubo's commands, which node and ipfsproxy both go by"},
	{pkg: "internal/proof", may: []string{"api", "internal/dag"}, why: "whoever checks a proof has no peer at hand"},
	{pkg: "internal/p2p/msgpack", why: "it follows bytes and knows no messages"},
	{pkg: "internal/testing/refdoc", why: "it compares files and knows nothing of what they say"},
	{pkg: "internal/storage/bloom", why: "a set of keys knows no pins"},
	{pkg: "internal/divergence", may: []string{"api", "internal/backup", "internal/storage/atomicfile", "internal/util/backoff"}, why: "it reaches the pinset and the log through its own interfaces"},
	{pkg: "internal/parse/pinlist", may: []string{"api", "internal/parse/textfile"}, why: "it reads lists and knows no cluster"},
	{pkg: "internal/backup", may: []string{"api", "internal/parse/pinlist", "internal/parse/syntax", "internal/storage/atomicfile", "internal/util/backoff"}, why: "files of pins know no cluster"},
	{pkg: "internal/blocktransfer", may: []string{"api"}, why: "it asks peers through functions that it is given"},
	{pkg: "internal/httpserver", may: []string{"api", "internal/p2p/iplimit", "internal/httpx/bodydrain", "internal/httpx/route", "internal/httpx/recorder"}, why: "it stands before the edges and knows none of them"},
	{pkg: "internal/capacity", may: []string{"api", "allocator"}, why: "it asks tracker, node and cluster through functions that it is given"},
	{pkg: "internal/gc", may: []string{"api"}, why: "it asks pinset, tracker, node and cluster through interfaces of its own"},
	{pkg: "internal/alertlog", may: []string{"api", "internal/storage/atomicfile", "internal/util/backoff"}, why: "it is told of alerts, and raises none"},
	{pkg: "internal/storage/reserve", may: []string{"api", "internal/util/backoff"}, why: "it takes space and knows no files of ours"},
	{pkg: "internal/pinupdate", may: []string{"api", "internal/storage/atomicfile", "internal/util/backoff"}, why: "it asks the cluster through an interface of its own"},
	{pkg: "internal/httpx/spool", may: []string{"api"}, why: "it keeps bytes"},
	{pkg: "internal/parse/syntax", why: "it parses values and is imported from everywhere"},
	{pkg: "internal/parse/textfile", why: "it decodes text and knows no file formats of ours"},
	{pkg: "internal/util/cliutil", may: []string{"internal/parse/syntax"}, why: "it knows commands, and none of ours"},
	{pkg: "internal/writeack", may: []string{"api", "internal/util/backoff"}, why: "it asks the cluster through an interface of its own"},
	{pkg: "internal/p2p/iplimit", why: "it counts and knows no protocols"},
	{pkg: "internal/denylist", may: []string{"api", "internal/parse/textfile"}, why: "it reads lists and serves nothing"},
	{pkg: "internal/storage/atomicfile", why: "it writes bytes and knows no files of ours"},
	{pkg: "internal/util/backoff", why: "it waits"},
	{pkg: "internal/util/kube", may: []string{"internal/util/backoff"}, why: "it speaks to Kubernetes alone"},
	{pkg: "internal/storage/pebbledb", may: []string{"api", "internal/storage/atomicfile", "internal/storage/fencefs"}, why: "it opens databases and knows no keys"},
	{pkg: "internal/httpx/bodydrain", why: "it speaks HTTP alone"},
	{pkg: "internal/httpx/recorder", why: "it speaks HTTP alone"},
	{pkg: "internal/httpx/route", may: []string{"api"}, why: "it knows what routes are, and none of them"},
	{pkg: "internal/testing/faultfs", why: "it is a file system"},
	{pkg: "internal/telemetry", may: []string{"api"}, why: "events speak api"},
	{pkg: "internal/storage/datadir", may: []string{"api", "config", "internal/storage/atomicfile"}, why: "a folder is files, and no peer runs yet"},
	{pkg: "internal/p2p/muxer", why: "it carries bytes of any host"},
	{pkg: "internal/p2p/swarm", may: []string{"api", "internal/p2p/iplimit", "internal/p2p/muxer", "internal/util/backoff"}, why: "it knows members, and nothing of pins"},
	{pkg: "internal/join", may: []string{"api", "config", "rpc", "state", "internal/storage/datadir", "internal/p2p/swarm", "internal/util/backoff"}, why: "who joins has no parts yet"},
	{pkg: "internal/admin", may: []string{"api", "cluster", "config", "consensus", "restapi", "state", "internal/storage/datadir", "internal/httpserver", "internal/join", "internal/util/backoff", "internal/util/kube", "internal/storage/reserve"}, why: "it works on the files of a peer without starting it"},
	{pkg: "internal/daemon", may: everything, why: "the one place that wires a peer"},
	{pkg: "internal/testing/sim", may: append([]string{"internal/daemon"}, everything...), why: "it drives whole peers"},
	{pkg: "internal/dev", may: []string{"api", "config", "internal/daemon", "internal/storage/datadir", "internal/util/heaptuner", "internal/join", "internal/version"}, why: "it starts whole peers"},
	{pkg: ".", may: []string{"api", "client", "config", "internal/daemon", "internal/storage/datadir", "internal/join", "internal/version"}, why: "it offers the daemon's constructor"},
	{pkg: "test", may: []string{"api", "client", "config", "internal/version"}, why: "it uses the programs as their users do"},
	{pkg: "cluster-service", may: []string{"api", "internal/parse/syntax", "internal/parse/textfile", "config", "internal/admin", "internal/backup", "internal/util/cliutil", "internal/daemon", "internal/storage/datadir", "internal/join", "internal/dev", "internal/storage/atomicfile", "internal/util/heaptuner", "internal/util/backoff", "internal/util/kube", "internal/version", "client"}, why: "mains only start things", main: true},
	{pkg: "cluster-ctl/show", may: []string{"api"}, why: "it prints what others found out"},
	{pkg: "cluster-ctl/source", may: []string{"api", "internal/util/backoff"}, why: "it reads the pins of others"},
	{pkg: "cluster-ctl", may: []string{"api", "internal/parse/pinlist", "internal/parse/syntax", "internal/parse/textfile", "allocator", "client", "cluster-ctl/show", "cluster-ctl/source", "internal/util/cliutil", "internal/proof", "internal/version"}, why: "it is a client", main: true},
}

// A confinement keeps packages of others to few of ours.
type confinement struct {
	path  string // import path
	exact bool   // false: also what is beneath it
	to    []string
	why   string
}

var confinements = []confinement{
	{path: "github.com/ipfs/kubo", to: []string{"node", "adder"}, why: "the IPFS node is behind interfaces"},
	{path: "github.com/ipfs/boxo", to: []string{"node", "adder"}, why: "the IPFS node is behind interfaces"},
	{path: "github.com/libp2p/go-libp2p", exact: true, to: []string{"node", "internal/p2p/swarm", "internal/httpserver"}, why: "each network of a peer makes its own host"},
	{path: "github.com/libp2p/go-libp2p/core/host", to: []string{"node", "internal/daemon", "internal/join", "internal/p2p/swarm", "internal/httpserver", "rpc", "consensus/libp2ptransport"}, why: "only transports see a host"},
	{path: "github.com/libp2p/go-libp2p-gorpc", to: []string{"rpc"}, why: "nothing inside one process goes through rpc"},
	{path: "github.com/libp2p/go-libp2p-gostream", to: []string{"consensus/libp2ptransport", "internal/httpserver"}, why: "raft and the HTTP APIs alone want streams as connections"},
	{path: "github.com/hashicorp/raft", to: []string{"consensus", "internal/daemon", "internal/testing/sim"}, why: "consensus hides raft"},
	{path: "github.com/hashicorp/raft-wal", to: []string{"consensus"}, why: "consensus hides raft"},
	{path: "github.com/urfave/cli/v2", to: []string{"cluster-service", "cluster-ctl", "internal/util/cliutil"}, why: "flags are where program meets operator"},
	{path: "github.com/gorilla/mux", to: []string{"restapi", "ipfsproxy"}, why: "routes belong to the edges"},
	{path: "github.com/prometheus/client_golang", to: []string{"internal/telemetry", "internal/daemon"}, why: "one adapter turns events into metrics"},
}

// pure packages get time, chance and bytes as arguments.
var pure = []string{"state", "allocator"}

// impureImports are standard packages that a pure package must not import,
// with what is beneath them.
var impureImports = []string{"os", "net", "math/rand", "crypto/rand", "log", "os/exec", "syscall"}

// impureCalls read or wait for the clock.
var impureCalls = []string{"time.Now", "time.Since", "time.Until", "time.After", "time.AfterFunc", "time.NewTimer",
	"time.NewTicker", "time.Tick", "time.Sleep"}

// light packages end up in programs of others, or must stay quick to test:
// none of their dependencies, direct or not, may be of heavy, but for those of lightExceptions.
var (
	light  = []string{"./api", "./state", "./allocator", "./client", "./restapi", "./cluster-ctl"}
	heavy  = []string{"github.com/ipfs/kubo/", "github.com/ipfs/boxo/", "github.com/hashicorp/raft", "github.com/libp2p/go-libp2p/p2p/host/", "github.com/libp2p/go-libp2p/p2p/transport/", "github.com/libp2p/go-libp2p/p2p/protocol/"}
	lightExceptions = []string{"github.com/ipfs/boxo/util"} // go-block-format needs it
)
