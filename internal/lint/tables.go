package lint

// module is the path that import paths of this tree begin with.
const module = "github.com/holdfast-ipfs/holdfast"

// A layer says which packages of this tree a package and those beneath it may
// import besides one another. Tests may import what they like.
type layer struct {
	pkg  string // folder below the root; "." is the root
	may  []string
	why  string
	main bool // a program: nobody may import it
}

// everything below the wiring.
var everything = []string{"internal/kuborpc", "api", "state", "allocator", "consensus", "pintracker", "monitor", "adder", "node", "cluster",
	"restapi", "ipfsproxy", "rpc", "client", "config", "internal/telemetry", "internal/admission", "internal/alertlog", "internal/faultfs", "internal/fencefs", "internal/presence", "internal/backup", "internal/borrow", "internal/crowd", "internal/denylist", "internal/drain", "internal/durable", "internal/front", "internal/pause", "internal/pod", "internal/proof", "internal/folder", "internal/swarm", "internal/join", "internal/admin", "internal/replacing", "internal/replicas", "internal/reserve", "internal/route", "internal/seen", "internal/spool", "internal/version", "internal/wanted", "internal/database"}

// room is what a part of the use cases may import.
var room = []string{"api", "state", "allocator", "internal/pause", "cluster/agreement", "cluster/peers"}

var layers = []layer{
	{pkg: "api", may: []string{"internal/syntax"}, why: "nouns are at the bottom"},
	{pkg: "state", may: []string{"api", "internal/durable", "internal/fencefs", "internal/presence", "internal/database"}, why: "the pinset is pure"},
	{pkg: "allocator", may: []string{"api"}, why: "placement is pure"},
	{pkg: "consensus", may: []string{"api", "internal/durable", "internal/msgpack", "internal/pause", "internal/reserve"}, why: "engines do not know one another"},
	{pkg: "pintracker", may: []string{"api", "internal/fencefs", "internal/presence", "internal/pause", "internal/database", "internal/durable"}, why: "engines do not know one another"},
	{pkg: "monitor", may: []string{"api"}, why: "engines do not know one another"},
	{pkg: "adder", may: []string{"api", "internal/copies", "internal/dag"}, why: "engines do not know one another"},
	{pkg: "node", may: []string{"api", "internal/dag", "internal/kuborpc", "internal/durable", "internal/database", "internal/denylist", "internal/muxer", "internal/presence", "internal/reserve", "internal/seen"}, why: "engines do not know one another"},
	{pkg: "cluster/agreement", may: []string{"api", "state", "internal/pause"}, why: "every room stands on it"},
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
	{pkg: "cluster", may: []string{"api", "state", "allocator", "cluster", "internal/pause"}, why: "the use cases decide; all else is behind their interfaces"},
	{pkg: "restapi", may: []string{"api", "internal/syntax", "internal/drain", "internal/route", "internal/seen", "internal/spool"}, why: "edges call interfaces of their own"},
	{pkg: "ipfsproxy", may: []string{"api", "internal/copies", "internal/syntax", "internal/drain", "internal/kuborpc", "internal/route", "internal/spool"}, why: "edges call interfaces of their own"},
	{pkg: "rpc", may: []string{"api", "internal/crowd", "internal/msgpack"}, why: "edges call interfaces of their own"},
	{pkg: "client", may: []string{"api", "internal/syntax", "internal/pause"}, why: "edges call interfaces of their own"},
	{pkg: "config", may: []string{"api", "internal/syntax", "internal/textfile", "consensus", "pintracker", "monitor", "adder", "node", "cluster", "restapi", "ipfsproxy", "rpc"}, why: "config fills the packages' Configs"},
	{pkg: "internal/version", why: "it is imported from everywhere"},
	{pkg: "internal/lint", why: "it looks at the tree from outside"},
	{pkg: "internal/fencefs", may: []string{"api"}, why: "it is a file system whose errors have codes"},
	{pkg: "internal/heap", why: "it speaks to Go's runtime alone"},
	{pkg: "internal/dag", may: []string{"api", "internal/presence"}, why: "it follows links, wherever the blocks are"},
	{pkg: "internal/kuborpc", why: "a table of Kubo's commands, which node and ipfsproxy both go by"},
	{pkg: "internal/proof", may: []string{"api", "internal/dag"}, why: "whoever checks a proof has no peer at hand"},
	{pkg: "internal/msgpack", why: "it follows bytes and knows no messages"},
	{pkg: "internal/reference", why: "it compares files and knows nothing of what they say"},
	{pkg: "internal/presence", why: "a set of keys knows no pins"},
	{pkg: "internal/replicas", may: []string{"api", "internal/backup", "internal/durable", "internal/pause"}, why: "it reaches the pinset and the log through its own interfaces"},
	{pkg: "internal/pinlist", may: []string{"api", "internal/textfile"}, why: "it reads lists and knows no cluster"},
	{pkg: "internal/backup", may: []string{"api", "internal/pinlist", "internal/syntax", "internal/durable", "internal/pause"}, why: "files of pins know no cluster"},
	{pkg: "internal/borrow", may: []string{"api"}, why: "it asks peers through functions that it is given"},
	{pkg: "internal/front", may: []string{"api", "internal/crowd", "internal/drain", "internal/route", "internal/seen"}, why: "it stands before the edges and knows none of them"},
	{pkg: "internal/admission", may: []string{"api", "allocator"}, why: "it asks tracker, node and cluster through functions that it is given"},
	{pkg: "internal/wanted", may: []string{"api"}, why: "it asks pinset, tracker, node and cluster through interfaces of its own"},
	{pkg: "internal/alertlog", may: []string{"api", "internal/durable", "internal/pause"}, why: "it is told of alerts, and raises none"},
	{pkg: "internal/reserve", may: []string{"api", "internal/pause"}, why: "it takes space and knows no files of ours"},
	{pkg: "internal/replacing", may: []string{"api", "internal/durable", "internal/pause"}, why: "it asks the cluster through an interface of its own"},
	{pkg: "internal/spool", may: []string{"api"}, why: "it keeps bytes"},
	{pkg: "internal/syntax", why: "it parses values and is imported from everywhere"},
	{pkg: "internal/textfile", why: "it decodes text and knows no file formats of ours"},
	{pkg: "internal/commandline", may: []string{"internal/syntax"}, why: "it knows commands, and none of ours"},
	{pkg: "internal/copies", may: []string{"api", "internal/pause"}, why: "it asks the cluster through an interface of its own"},
	{pkg: "internal/crowd", why: "it counts and knows no protocols"},
	{pkg: "internal/denylist", may: []string{"api", "internal/textfile"}, why: "it reads lists and serves nothing"},
	{pkg: "internal/durable", why: "it writes bytes and knows no files of ours"},
	{pkg: "internal/pause", why: "it waits"},
	{pkg: "internal/pod", may: []string{"internal/pause"}, why: "it speaks to Kubernetes alone"},
	{pkg: "internal/database", may: []string{"api", "internal/durable", "internal/fencefs"}, why: "it opens databases and knows no keys"},
	{pkg: "internal/drain", why: "it speaks HTTP alone"},
	{pkg: "internal/seen", why: "it speaks HTTP alone"},
	{pkg: "internal/route", may: []string{"api"}, why: "it knows what routes are, and none of them"},
	{pkg: "internal/faultfs", why: "it is a file system"},
	{pkg: "internal/telemetry", may: []string{"api"}, why: "events speak api"},
	{pkg: "internal/folder", may: []string{"api", "config", "internal/durable"}, why: "a folder is files, and no peer runs yet"},
	{pkg: "internal/muxer", why: "it carries bytes of any host"},
	{pkg: "internal/swarm", may: []string{"api", "internal/crowd", "internal/muxer", "internal/pause"}, why: "it knows members, and nothing of pins"},
	{pkg: "internal/join", may: []string{"api", "config", "rpc", "state", "internal/folder", "internal/swarm", "internal/pause"}, why: "who joins has no parts yet"},
	{pkg: "internal/admin", may: []string{"api", "cluster", "config", "consensus", "restapi", "state", "internal/folder", "internal/front", "internal/join", "internal/pause", "internal/pod", "internal/reserve"}, why: "it works on the files of a peer without starting it"},
	{pkg: "internal/daemon", may: everything, why: "the one place that wires a peer"},
	{pkg: "internal/sim", may: append([]string{"internal/daemon"}, everything...), why: "it drives whole peers"},
	{pkg: "internal/dev", may: []string{"api", "config", "internal/daemon", "internal/folder", "internal/heap", "internal/join", "internal/version"}, why: "it starts whole peers"},
	{pkg: ".", may: []string{"api", "client", "config", "internal/daemon", "internal/folder", "internal/join", "internal/version"}, why: "it offers the daemon's constructor"},
	{pkg: "test", may: []string{"api", "client", "config", "internal/version"}, why: "it uses the programs as their users do"},
	{pkg: "cluster-service", may: []string{"api", "internal/syntax", "internal/textfile", "config", "internal/admin", "internal/backup", "internal/commandline", "internal/daemon", "internal/folder", "internal/join", "internal/dev", "internal/durable", "internal/heap", "internal/pause", "internal/pod", "internal/version", "client"}, why: "mains only start things", main: true},
	{pkg: "cluster-ctl/show", may: []string{"api"}, why: "it prints what others found out"},
	{pkg: "cluster-ctl/source", may: []string{"api", "internal/pause"}, why: "it reads the pins of others"},
	{pkg: "cluster-ctl", may: []string{"api", "internal/pinlist", "internal/syntax", "internal/textfile", "allocator", "client", "cluster-ctl/show", "cluster-ctl/source", "internal/commandline", "internal/proof", "internal/version"}, why: "it is a client", main: true},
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
	{path: "github.com/libp2p/go-libp2p", exact: true, to: []string{"node", "internal/swarm", "internal/front"}, why: "each network of a peer makes its own host"},
	{path: "github.com/libp2p/go-libp2p/core/host", to: []string{"node", "internal/daemon", "internal/join", "internal/swarm", "internal/front", "rpc", "consensus/libp2ptransport"}, why: "only transports see a host"},
	{path: "github.com/libp2p/go-libp2p-gorpc", to: []string{"rpc"}, why: "nothing inside one process goes through rpc"},
	{path: "github.com/libp2p/go-libp2p-gostream", to: []string{"consensus/libp2ptransport", "internal/front"}, why: "raft and the HTTP APIs alone want streams as connections"},
	{path: "github.com/hashicorp/raft", to: []string{"consensus", "internal/daemon", "internal/sim"}, why: "consensus hides raft"},
	{path: "github.com/hashicorp/raft-wal", to: []string{"consensus"}, why: "consensus hides raft"},
	{path: "github.com/urfave/cli/v2", to: []string{"cluster-service", "cluster-ctl", "internal/commandline"}, why: "flags are where program meets operator"},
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
// none of their dependencies, direct or not, may be of heavy, but for those of slight.
var (
	light  = []string{"./api", "./state", "./allocator", "./client", "./restapi", "./cluster-ctl"}
	heavy  = []string{"github.com/ipfs/kubo/", "github.com/ipfs/boxo/", "github.com/hashicorp/raft", "github.com/libp2p/go-libp2p/p2p/host/", "github.com/libp2p/go-libp2p/p2p/transport/", "github.com/libp2p/go-libp2p/p2p/protocol/"}
	slight = []string{"github.com/ipfs/boxo/util"} // go-block-format needs it
)
