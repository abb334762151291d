package config

import (
	"encoding/hex"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
)

// Config holds the settings of a peer. New returns the defaults; service.json holds only the values
// that differ from them. docs/reference/settings.md describes each setting.
type Config struct {
	PeerName string

	ClusterListen   []string // multiaddrs of the cluster swarm
	PeerAddresses   []string // other peers' cluster addresses, tried while members are unreachable
	ClusterAnnounce []string // advertised instead of ClusterListen, such as /dns4/peer0/tcp/9096
	MayDiffer       []string // keys of the settings that Shared omits
	Voters          int
	HoldVersion     bool // do not raise the cluster's Raft log format version, so that peers can be rolled back
	TrustClock      bool // use this clock at start unless the other peers agree on another time
	ConnectAll      bool // stay connected to all members, because some cannot dial this peer

	RESTListen    []string // multiaddrs; empty: disabled
	RESTLibp2p    []string // multiaddrs for the REST API over libp2p
	RESTSecret    secret   // required from libp2p clients; "": none
	RESTOrigins   []string // allowed CORS origins of the REST API
	Dashboard     bool     // serve the web dashboard on the REST listener
	ProxyListen   []string
	ProxyOrigins  []string // allowed CORS origins of the proxy
	QuickPins     bool     // the proxy does not wait for a pin's blocks
	PinsvcListen  []string
	PinsvcOrigins []string

	Users        users  // user to password, for REST, proxy and Pinning Service API
	TLSCert      string // PEM files; set both or neither
	TLSKey       string
	TLSExcept    []string // APIs that stay on plain HTTP
	ClientCA     string   // PEM file of the CAs whose clients need no password
	Insecure     bool     // without credentials, also serve other machines and reverse proxies
	AllowedHosts []string // additional Host headers to accept
	UploadPause  time.Duration
	AccessLog    bool // log every HTTP request

	clusterUsers bool // credentials are required although Users is empty, because the cluster has them
	forceHTTP    bool // the peer may send credentials to other hosts without TLS

	TrustedProxies []string // addresses and ranges of reverse proxies; see ProxyRanges

	AuditRetention time.Duration // how long audit records are kept; 0: for ever

	IPFSNode          string // address of an external node (see NodeURL); "": embedded node
	IPFSNodeAuth      secret // user:password or token for the external node
	IPFSRepo          string // directory of the IPFS repository; see Repository
	IPFSPublic        bool   // join the public IPFS network
	AllowMixed        bool   // this peer is meant to be public although others are private
	IPFSSwarm         []string
	IPFSAnnounce      []string
	IPFSAdmit         []string // peer IDs of outside IPFS nodes that may connect to a private peer
	IPFSProvide       string   // which CIDs are announced
	ProvideInterval   time.Duration
	IPFSDisks         []string // directories for packs, instead of the repository
	IPFSStorageMax    Bytes
	IPFSReadCache     Bytes  // memory of the read cache; 0: none
	IPFSKeepFiles     bool   // replicate the node's MFS as a pin
	IPFSMount         string // FUSE mount point; "": not mounted
	MountAllowOther   bool   // all local users may read the mount
	IPFSGatewayListen []string
	GatewayAuth       bool // the gateway requires credentials
	GatewayFetch      bool // the gateway also serves content from outside the cluster
	GatewayDomains    []string
	GatewayDenylists  []string // denylist files, and directories of them
	GatewayPerClient  int      // maximum concurrent gateway requests per client; 0: no limit

	GatewayRouting   bool     // the gateway serves /routing/v1
	GatewayURLs      []string // where clients reach the cluster's gateways
	GatewayTrustless bool     // the gateway serves only blocks, CARs and IPNS records

	GatewayDefault GatewayDefault // access policy if ipfs.gateway_auth is unset; not itself a setting (see SetGatewayDefault)

	// Some of these are ignored for a private peer or an external node; Network returns those in effect.
	IPFSBootstrap        []string // multiaddrs with peer IDs, or BootstrapAuto
	IPFSPeering          []string // multiaddrs with peer IDs
	IPFSDelegatedRouters []string // URLs
	IPFSHTTPRetrieval    bool
	IPFSDNSResolvers     map[string]string // domain to URL

	IPFSNetwork netconf.Settings

	sourceGateways []string // URLs, which may contain credentials
	convertRepo    bool

	ReplicationMin int
	ReplicationMax int
	SpreadBy       []string // tag names that define failure domains
	Require        []string // TAG=VALUE
	Avoid          []string
	BelowMinGrace  time.Duration
	BelowMaxGrace  time.Duration
	RepairRate     int   // pins per second
	RepairBytes    Bytes // bytes per second
	RebalanceAbove int   // a peer this many percentage points fuller than the cluster starts a rebalance; 0: never
	ConcurrentPins int
	FetchBytes     Bytes         // bytes per second fetched for pins; 0: no limit
	PinMost        Bytes         // maximum size of one pin; 0: no limit
	ScrubInterval  time.Duration // 0: manual scrubs only
	ScrubBytes     Bytes         // bytes per second
	UnpinPercent   int           // percent of the pinset that a user may unpin without confirmation
	UnpinFree      int           // number of pins that a user may always unpin without confirmation
	UnpinWindow    time.Duration

	HeartbeatTimeout time.Duration
	ElectionTimeout  time.Duration

	LeaveOnShutdown bool // leave the cluster permanently on a clean shutdown

	BackupFolder   string // relative to the data directory; "": no backups
	BackupInterval time.Duration
	BackupKeep     int

	DiskReserve Bytes // space reserved for the Raft log and the pinset on the data directory's disk

	WebhooksAllow []string // IP addresses and ranges; see WebhookRanges

	FollowDNSServer string // IP address and port; empty means the resolver of a public or external node

	TracingEndpoint    string  // URL of an OTLP/HTTP collector; "": no tracing
	TracingSampleRatio float64 // fraction of requests that are traced
	TracingHeaders     secret  // NAME=VALUE list; see TracingExport

	Tags      map[string]string
	LogLevel  string
	LogFormat string

	ambiguities []string // warnings about values that Load could read in two ways
}

// secret is a setting whose value is hidden when settings are listed.
type secret string

// Key decodes a secret of 64 hexadecimal digits. It returns nil for any other value.
func (s secret) Key() []byte {
	key, err := hex.DecodeString(string(s))
	if err != nil || len(key) != 32 {
		return nil
	}
	return key
}

// Bytes is a size in bytes, written as 10GB or 10GiB. As a limit, 0 means unlimited.
type Bytes uint64

// Repository returns the path of the IPFS repository for the data directory dir.
func (c Config) Repository(dir string) string {
	switch {
	case c.IPFSRepo == "":
		return filepath.Join(dir, "ipfs")
	case filepath.IsAbs(c.IPFSRepo):
		return c.IPFSRepo
	}
	return filepath.Join(dir, c.IPFSRepo)
}

// NodeURL returns the URL of the external IPFS node, or "" if the node is embedded. The setting may
// be a multiaddr, as in Kubo's "api" file.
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

// New returns the default settings. Only the IPFS swarm listens on non-loopback addresses.
func New() Config {
	return Config{
		ClusterListen:  []string{"/ip4/127.0.0.1/tcp/9096"},
		Voters:         5,
		RESTListen:     []string{"/ip4/127.0.0.1/tcp/9094"},
		Dashboard:      true,
		ProxyListen:    []string{"/ip4/127.0.0.1/tcp/9095"},
		PinsvcListen:   []string{"/ip4/127.0.0.1/tcp/9097"},
		UploadPause:    5 * time.Minute,
		AuditRetention: 30 * 24 * time.Hour,
		IPFSPublic:     true,
		IPFSBootstrap:  []string{BootstrapAuto},
		IPFSKeepFiles:  true,
		IPFSNetwork:    netconf.Settings{PortMapping: true},
		IPFSProvide:    "roots", ProvideInterval: 22 * time.Hour,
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
		IPFSReadCache:  64 << 20,
		UnpinPercent:   25,
		UnpinFree:      100,
		UnpinWindow:    time.Hour,
		BackupInterval: 24 * time.Hour,
		BackupKeep:     7,
		DiskReserve:    256 << 20,
		LogLevel:       "info",
		LogFormat:      "text",

		TracingSampleRatio: 1,
	}
}

// ServesTLS reports whether an API is served over TLS. api is a name that http.tls_except accepts.
func (c Config) ServesTLS(api string) bool {
	return c.TLSCert != "" && !slices.Contains(c.TLSExcept, api)
}
