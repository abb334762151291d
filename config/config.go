package config

import (
	"encoding/hex"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Config is the settings of a peer. New has the defaults; service.json holds
// only what differs from them.
type Config struct {
	PeerName string

	ClusterListen   []string // multiaddrs of the cluster swarm
	PeerAddresses   []string // of other peers' cluster swarms, tried while members are missing
	ClusterAnnounce []string // what others shall dial instead, such as /dns4/peer0/tcp/9096
	Voters          int
	HoldVersion     bool // keep the cluster version from being raised

	RESTListen    []string // multiaddrs; none: off
	RESTLibp2p    []string // multiaddrs where it is served through libp2p
	RESTSecret    secret   // that its clients need there; "": none
	RESTOrigins   []string // web pages that may use the REST API
	ProxyListen   []string
	ProxyOrigins  []string // web pages that may use the proxy
	QuickPins     bool     // the proxy does not wait for the blocks of pins
	PinsvcListen  []string
	PinsvcOrigins []string

	Users        users  // user to password, for REST, proxy and Pinning Service API
	TLSCert      string // PEM files; both or none
	TLSKey       string
	TLSExcept    []string // APIs that are served without TLS nevertheless
	ClientCA     string   // PEM file of the authorities whose clients need no password
	Insecure     bool     // allow listeners off the loopback without credentials
	AllowedHosts []string // further Host headers to accept
	UploadPause  time.Duration

	IPFSNode          string // of an IPFS node that runs elsewhere; see NodeURL. "": the peer has one of its own
	IPFSNodeAuth      secret // user:password or a token for it
	IPFSRepo          string // folder of the IPFS repository; see Repository
	IPFSPublic        bool   // take part in the public network
	IPFSSwarm         []string
	IPFSAnnounce      []string
	IPFSAdmit         []string // peer IDs
	IPFSProvide       string   // which CIDs are announced
	ProvideInterval   time.Duration
	IPFSStorageMax    Bytes
	IPFSKeepFiles     bool   // the cluster keeps the node's tree of files
	IPFSMount         string // folder; "": nothing is mounted
	MountAllowOther   bool   // all users of the machine may read there
	IPFSGatewayListen []string
	GatewayAuth       bool // the gateway asks for credentials, too
	GatewayFetch      bool // it serves what the cluster does not have, too
	GatewayDomains    []string
	GatewayDenylists  []string // files and folders
	GatewayPerClient  int      // requests at once; 0: no limit

	GatewayDefault GatewayDefault // not a setting: see SetGatewayDefault

	// See Network for which of these apply.
	IPFSBootstrap        []string // multiaddrs with peer IDs, or BootstrapAuto
	IPFSPeering          []string // multiaddrs with peer IDs
	IPFSDelegatedRouters []string // URLs
	IPFSHTTPRetrieval    bool
	IPFSDNSResolvers     map[string]string // domain to URL

	ReplicationMin int
	ReplicationMax int
	SpreadBy       []string // tags
	Require        []string // TAG=VALUE
	Avoid          []string
	BelowMinGrace  time.Duration
	BelowMaxGrace  time.Duration
	RepairRate     int   // pins in a second
	RepairBytes    Bytes // in a second
	RebalanceAbove int   // percent of a peer's capacity; 0: never
	ConcurrentPins int
	FetchBytes     Bytes         // in a second, for pins; 0: no limit
	PinMost        Bytes         // of one pin; 0: no limit
	ScrubInterval  time.Duration // 0: only when somebody starts one
	ScrubBytes     Bytes         // in a second
	UnpinPercent   int           // of the pinset
	UnpinFree      int           // pins
	UnpinWindow    time.Duration

	HeartbeatTimeout time.Duration
	ElectionTimeout  time.Duration

	LeaveOnShutdown bool // leave the cluster for good when the peer is told to stop

	BackupFolder   string // "": no backups. A relative one lies in the peer's folder
	BackupInterval time.Duration
	BackupKeep     int

	DiskReserve Bytes // of the disk below the peer's folder

	Tags      map[string]string
	LogLevel  string
	LogFormat string

	ambiguities []string // warnings about values that Load could read in two ways
}

// secret is a text that is not shown.
type secret string

// Key is the bytes of one that is 64 hexadecimal digits; nil: it is not.
func (s secret) Key() []byte {
	key, err := hex.DecodeString(string(s))
	if err != nil || len(key) != 32 {
		return nil
	}
	return key
}

// Bytes is a number of bytes, written as 10GB or 10GiB; 0 is no limit.
type Bytes uint64

// Repository is where the IPFS repository of the peer in a folder is.
func (c Config) Repository(dir string) string {
	switch {
	case c.IPFSRepo == "":
		return filepath.Join(dir, "ipfs")
	case filepath.IsAbs(c.IPFSRepo):
		return c.IPFSRepo
	}
	return filepath.Join(dir, c.IPFSRepo)
}

// NodeURL is where the IPFS node runs that is not the peer's own; "": there is none. The
// setting may be a multiaddr, as Kubo writes it into its file api.
func (c Config) NodeURL() (string, error) {
	if !strings.HasPrefix(c.IPFSNode, "/") {
		return c.IPFSNode, nil
	}
	addr, err := multiaddr.NewMultiaddr(c.IPFSNode)
	if err != nil {
		return "", err
	}
	network, at, err := manet.DialArgs(addr)
	switch {
	case err != nil:
		return "", err
	case network == "unix":
		return "unix://" + at, nil
	case slices.ContainsFunc(addr.Protocols(), func(p multiaddr.Protocol) bool { return p.Code == multiaddr.P_HTTPS || p.Code == multiaddr.P_TLS }):
		return "https://" + at, nil
	}
	return "http://" + at, nil
}

// New returns the defaults: nothing but the IPFS swarm listens off the
// loopback.
func New() Config {
	return Config{
		ClusterListen: []string{"/ip4/127.0.0.1/tcp/9096"},
		Voters:        5,
		RESTListen:    []string{"/ip4/127.0.0.1/tcp/9094"},
		ProxyListen:   []string{"/ip4/127.0.0.1/tcp/9095"},
		PinsvcListen:  []string{"/ip4/127.0.0.1/tcp/9097"},
		UploadPause:   5 * time.Minute,
		IPFSPublic:    true,
		IPFSBootstrap: []string{BootstrapAuto},
		IPFSKeepFiles: true,
		IPFSProvide:   "roots", ProvideInterval: 22 * time.Hour,
		IPFSSwarm: []string{"/ip4/0.0.0.0/tcp/4001", "/ip4/0.0.0.0/udp/4001/quic-v1"},
		// Enough for pages with many images, also through a proxy that speaks HTTP/2.
		GatewayPerClient: 128,

		ReplicationMin: 1,
		ReplicationMax: 2,
		SpreadBy:       []string{"zone", "rack", "host"},
		BelowMinGrace:  2 * time.Second,
		BelowMaxGrace:  10 * time.Minute,
		RepairRate:     1000,
		ScrubInterval:  30 * 24 * time.Hour,
		ScrubBytes:     32 << 20,
		UnpinPercent:   25,
		UnpinFree:      100,
		UnpinWindow:    time.Hour,
		BackupInterval: 24 * time.Hour,
		BackupKeep:     7,
		DiskReserve:    256 << 20,
		LogLevel:       "info",
		LogFormat:      "text",
	}
}

// setting is one line of the table of all settings.
type setting struct {
	key  string // as in service.json; the dot makes an object
	help string
	at   func(*Config) any // pointer to the field
}

// settings is the one table that file, environment, show and docs go by. The
// variable of restapi.listen is CLUSTER_RESTAPI_LISTEN.
var settings = []setting{
	{"peername", "name of this peer, for people; default: the host's name", func(c *Config) any { return &c.PeerName }},
	{"cluster.listen", "multiaddrs of the cluster swarm; other machines need one that they can reach", func(c *Config) any { return &c.ClusterListen }},
	{"cluster.announce", "multiaddrs that other peers shall dial, such as /dns4/peer0/tcp/9096; default: the listen addresses", func(c *Config) any { return &c.ClusterAnnounce }},
	{"cluster.voters", "how many peers vote; further ones replicate only", func(c *Config) any { return &c.Voters }},
	{"cluster.hold_version", "keep the cluster at its current version, so that upgraded peers can still be rolled back; one peer with it is enough", func(c *Config) any { return &c.HoldVersion }},
	{"cluster.peer_addresses", "multiaddrs of other peers' cluster swarms, tried while members are not reached at the addresses that the cluster knows", func(c *Config) any { return &c.PeerAddresses }},
	{"restapi.listen", "multiaddrs of the REST API; an empty list turns it off", func(c *Config) any { return &c.RESTListen }},
	{"restapi.libp2p_listen", "multiaddrs where the REST API is served through libp2p as well, such as /ip4/0.0.0.0/tcp/9098: encrypted, and without a certificate, because clients name the peer by its ID (cluster-ctl --host /ip4/…/tcp/9098/p2p/ID); default: off", func(c *Config) any { return &c.RESTLibp2p }},
	{"restapi.libp2p_secret", "64 hexadecimal digits that clients must give there to be heard (cluster-ctl --secret), such as openssl rand -hex 32 prints; it is not the cluster's own secret", func(c *Config) any { return &c.RESTSecret }},
	{"restapi.origins", "web pages that may use the REST API besides those of its own address, such as https://console.example; they do what their user's credentials allow", func(c *Config) any { return &c.RESTOrigins }},
	{"ipfsproxy.listen", "multiaddrs of the IPFS API proxy; an empty list turns it off", func(c *Config) any { return &c.ProxyListen }},
	{"ipfsproxy.origins", "web pages that may use the IPFS API proxy besides those of its own port on this machine and IPFS Companion, such as https://webui.ipfs.io; * for all pages, which then do what programs may", func(c *Config) any { return &c.ProxyOrigins }},
	{"ipfsproxy.quick_pins", "answer ipfs pin add, pin update, block put --pin and dag put --pin when the pin is written; false: when two peers have all its blocks, or replication.min if that is more", func(c *Config) any { return &c.QuickPins }},
	{"pinsvc.listen", "multiaddrs of the Pinning Service API; an empty list turns it off", func(c *Config) any { return &c.PinsvcListen }},
	{"pinsvc.origins", "web pages that may use the Pinning Service API besides those of its own address", func(c *Config) any { return &c.PinsvcOrigins }},
	{"http.users", "who may use the HTTP APIs: user to password (a password also works as a bearer token). A file has one user:password a line, or a JSON object", func(c *Config) any { return &c.Users }},
	{"http.tls_cert", "PEM file with the certificate chain of the HTTP APIs", func(c *Config) any { return &c.TLSCert }},
	{"http.tls_key", "PEM file with the key of the HTTP APIs", func(c *Config) any { return &c.TLSKey }},
	{"http.tls_except", "APIs that stay on plain HTTP although there is a certificate: restapi, ipfsproxy, pinsvc, ipfs.gateway", func(c *Config) any { return &c.TLSExcept }},
	{"http.client_ca", "PEM file of authorities: a client that shows a certificate of theirs needs no password. Without http.users nobody else may use the HTTP APIs", func(c *Config) any { return &c.ClientCA }},
	{"http.insecure", "allow HTTP listeners off the loopback without credentials", func(c *Config) any { return &c.Insecure }},
	{"http.allowed_hosts", "further names that clients may call this peer by, such as peer0:9094", func(c *Config) any { return &c.AllowedHosts }},
	{"http.upload_pause", "how long a client may send nothing in the middle of an upload before it is given up; longer for sources that pause", func(c *Config) any { return &c.UploadPause }},
	{"ipfs.node", "the IPFS node of this peer, if it runs elsewhere: the RPC API of a Kubo, such as http://127.0.0.1:5001 or unix:///run/ipfs/api.sock, or the IPFS API proxy of a peer of another cluster; default: a node of the peer's own", func(c *Config) any { return &c.IPFSNode }},
	{"ipfs.node_auth", "what that node asks for: user:password, a token, or one of Kubo's forms bearer:TOKEN, basic:user:password and basic:BASE64", func(c *Config) any { return &c.IPFSNodeAuth }},
	{"ipfs.repo", "folder of the IPFS repository, such as that of a Kubo that this peer takes the place of, or one on a larger disk; default: ipfs in the peer's folder", func(c *Config) any { return &c.IPFSRepo }},
	{"ipfs.public", "take part in the public IPFS network; false: the IPFS nodes of the cluster connect with one another only, whoever dials", func(c *Config) any { return &c.IPFSPublic }},
	{"ipfs.admit", "peer IDs of IPFS nodes outside the cluster that may connect although ipfs.public is false; they can read whatever this peer holds", func(c *Config) any { return &c.IPFSAdmit }},
	{"ipfs.swarm", "multiaddrs of the IPFS swarm", func(c *Config) any { return &c.IPFSSwarm }},
	{"ipfs.announce", "multiaddrs that other IPFS nodes shall dial", func(c *Config) any { return &c.IPFSAnnounce }},
	{"ipfs.bootstrap", "IPFS nodes through which a public peer joins the network, as multiaddrs that end in /p2p/ID; auto stands for the built-in list, and an empty list means none. A private peer dials only those that ipfs.admit lists", func(c *Config) any { return &c.IPFSBootstrap }},
	{"ipfs.peering", "IPFS nodes outside the cluster to stay connected to, as multiaddrs that end in /p2p/ID. A private peer dials only those that ipfs.admit lists", func(c *Config) any { return &c.IPFSPeering }},
	{"ipfs.delegated_routers", "URLs of delegated routers (Routing V1 HTTP API) that a public peer asks for providers, peers and IPNS records in addition to the DHT; they see which CIDs it looks for", func(c *Config) any { return &c.IPFSDelegatedRouters }},
	{"ipfs.http_retrieval", "a public peer also fetches blocks over HTTPS from providers with an HTTP address, which it finds through ipfs.delegated_routers", func(c *Config) any { return &c.IPFSHTTPRetrieval }},
	{"ipfs.dns_resolvers", "DNS over HTTPS resolvers of a public peer by domain, such as eth:https://dns.example/dns-query; the domain . stands for all; default: the system's resolver", func(c *Config) any { return &c.IPFSDNSResolvers }},
	{"ipfs.provide", "which CIDs this peer's node announces to the public network: roots (of pins), pinned (every block of them) or all (every block it has). Whoever asks for a file finds it by its root; the others are for those who ask for parts, and cost a thousand times as much", func(c *Config) any { return &c.IPFSProvide }},
	{"ipfs.provide_interval", "time between two announcements of the same CID; others forget it after 48 hours", func(c *Config) any { return &c.ProvideInterval }},
	{"ipfs.keep_files", "have the cluster keep what is in the tree of files of the peer's node (ipfs files), as a pin with the default number of replicas; false: only the node keeps it, as far as it is there", func(c *Config) any { return &c.IPFSKeepFiles }},
	{"ipfs.storage_max", "space for blocks, such as 500GB, of which garbage is collected from 90 % on; 0: what the disk has, less a reserve", func(c *Config) any { return &c.IPFSStorageMax }},
	{"ipfs.mount", "folder in which this peer mounts its content by FUSE, in ipfs, ipns and mfs, such as / or /mnt/cluster; default: nowhere. 'cluster-service mount' does it for now", func(c *Config) any { return &c.IPFSMount }},
	{"ipfs.mount_allow_other", "let all users of the machine read what is mounted; false: the user of the peer alone", func(c *Config) any { return &c.MountAllowOther }},
	{"ipfs.gateway_listen", "multiaddrs of the gateway, which serves content to whoever asks, of the whole cluster; default: off", func(c *Config) any { return &c.IPFSGatewayListen }},
	{"ipfs.gateway_auth", "the gateway asks for credentials, as the APIs do; false: it is public. While it is not set, a data directory from a version without this setting keeps asking", func(c *Config) any { return &c.GatewayAuth }},
	{"ipfs.gateway_fetch", "the gateway also serves what no peer of the cluster has, if this peer's IPFS node finds it", func(c *Config) any { return &c.GatewayFetch }},
	{"ipfs.gateway_domains", "names of the gateway, such as dweb.example, below which each CID and IPNS name has a subdomain of its own; localhost always does", func(c *Config) any { return &c.GatewayDomains }},
	{"ipfs.gateway_denylists", "denylists of what this peer does not serve through the gateway, the IPFS API proxy, or bitswap to nodes outside the cluster: files in the format that Kubo reads, and directories of *.deny files; they are read again within a minute after a change", func(c *Config) any { return &c.GatewayDenylists }},
	{"ipfs.gateway_per_client", "requests that one client of the gateway (an address, or a /64 of IPv6) may have running at once; 0: no limit", func(c *Config) any { return &c.GatewayPerClient }},
	{"replication.min", "replicas that a pin must have, unless it says otherwise; -1 with max -1: every peer", func(c *Config) any { return &c.ReplicationMin }},
	{"replication.max", "replicas that a pin should have, unless it says otherwise", func(c *Config) any { return &c.ReplicationMax }},
	{"allocator.spread_by", "tags of peers over whose values the replicas of a pin are spread, the largest domain first; tags that no peer has do nothing", func(c *Config) any { return &c.SpreadBy }},
	{"allocator.require", "tags that the holders of new pins must have, unless these say otherwise, such as region=eu,disk=ssd; of several values of one tag each will do", func(c *Config) any { return &c.Require }},
	{"allocator.avoid", "tags that no holder of new pins shall have, unless these say otherwise, such as zone=attic", func(c *Config) any { return &c.Avoid }},
	{"repair.below_min_grace", "how long a peer must be down before pins below their minimum are placed elsewhere", func(c *Config) any { return &c.BelowMinGrace }},
	{"repair.below_max_grace", "the same for pins that still have their minimum; longer than a restart", func(c *Config) any { return &c.BelowMaxGrace }},
	{"repair.pins_per_second", "how many pins are given other holders in a second, at most, because peers are lost or drained", func(c *Config) any { return &c.RepairRate }},
	{"repair.bytes_per_second", "how much these have to fetch for that, such as 50MB, on average and as far as sizes are known; 0: no limit", func(c *Config) any { return &c.RepairBytes }},
	{"repair.rebalance_above", "begin a rebalance by itself when a peer is fuller than all together by so many percent of its capacity; 0: only when somebody says so (cluster-ctl rebalance start)", func(c *Config) any { return &c.RebalanceAbove }},
	{"pins.concurrent", "how many pins with more than one block are fetched at once. The first blocks are looked for of eight times as many, and most pins have no other; a node that runs elsewhere (ipfs.node) fetches whole pins only. 0: 32, and more while those that are fetched come slowly and others wait: as many as a quarter of the memory holds at 48 MiB each, at most 256. With a memory limit below 1 GiB there are fewer, at least 8", func(c *Config) any { return &c.ConcurrentPins }},
	{"pins.bytes_per_second", "how much this peer fetches for pins in a second, at most, such as 20MB: for new ones and for repairs, which share it. Adds and reads are not slowed. 0: no limit", func(c *Config) any { return &c.FetchBytes }},
	{"pins.max_size", "the largest pin that this peer fetches, such as 500GB. A larger one stops there with the reason too_large, and is given to peers that take it; what was added stays, and what was whole is mended, whatever its size. 0: no limit", func(c *Config) any { return &c.PinMost }},
	{"scrub.interval", "within how long this peer reads every block that its pins need, and compares it with its hash, so that what a disk has lost is found while other peers have it; 0: only when somebody starts that (cluster-ctl scrub start)", func(c *Config) any { return &c.ScrubInterval }},
	{"scrub.bytes_per_second", "how much of the disk it reads for that at most, such as 50MB; by itself it reads no more than the interval asks for, and less while others keep the disk busy", func(c *Config) any { return &c.ScrubBytes }},
	{"unpins.percent", "how much of the pinset one user may unpin within unpins.window, less what the same user pins; more has to be confirmed, so that no script empties the cluster by mistake. 100: no limit. It counts on the peer that leads, so set it on all", func(c *Config) any { return &c.UnpinPercent }},
	{"unpins.free", "so many pins may go without a question, however few there are", func(c *Config) any { return &c.UnpinFree }},
	{"unpins.window", "how long an unpin counts, about", func(c *Config) any { return &c.UnpinWindow }},
	{"raft.heartbeat_timeout", "silence of the leader after which a follower stands for election; 0: the default", func(c *Config) any { return &c.HeartbeatTimeout }},
	{"raft.election_timeout", "how long a candidate waits for votes; 0: the default", func(c *Config) any { return &c.ElectionTimeout }},
	{"cluster.leave_on_shutdown", "leave the cluster for good at a clean stop, if the others can do without this peer", func(c *Config) any { return &c.LeaveOnShutdown }},
	{"backup.folder", "where this peer keeps copies of the pinset, best on another disk; a relative path lies in the peer's folder; empty: no backups", func(c *Config) any { return &c.BackupFolder }},
	{"backup.interval", "time between two backups; none is made when nothing has changed", func(c *Config) any { return &c.BackupInterval }},
	{"backup.keep", "how many backups stay; one more while it has more of the log than the newest", func(c *Config) any { return &c.BackupKeep }},
	{"disk.reserve", "space on the disk of the peer's folder that is set aside for the log and the pinset, such as 256MB, so that the peer goes on when other programs have filled the disk; a tenth of a small disk at most, and nothing of a tmpfs unless another size is set. 0: none", func(c *Config) any { return &c.DiskReserve }},
	{"tags", "labels of this peer, such as zone: eu-1", func(c *Config) any { return &c.Tags }},
	{"log.level", "debug, info, warn or error", func(c *Config) any { return &c.LogLevel }},
	{"log.format", "text or json", func(c *Config) any { return &c.LogFormat }},
}
