package config

import (
	"reflect"
	"slices"
	"strings"
)

// setting describes one setting.
type setting struct {
	key   string // as in service.json, where a dot nests objects
	scope scope  // the peers that should have the same value
	help  string
	field func(*Config) any // pointer to the field
}

// value returns the setting's value in c.
func (s setting) value(c *Config) any { return reflect.ValueOf(s.field(c)).Elem().Interface() }

// settings is the single table behind service.json, the environment, 'config show' and the docs.
// Variable derives the name of the environment variable from the key.
var settings = []setting{
	{"peername", ofPeer, "Display name of this peer. Default: the host name.", func(c *Config) any { return &c.PeerName }},
	{"cluster.listen", ofPeer, "Multiaddrs to listen on for other cluster peers. Peers on other machines need an address that they can reach.", func(c *Config) any { return &c.ClusterListen }},
	{"cluster.announce", ofPeer, "Multiaddrs that other peers should dial to reach this peer, such as /dns4/peer0/tcp/9096. Default: the listen addresses.", func(c *Config) any { return &c.ClusterAnnounce }},
	{"cluster.voters", ofLeader, "Number of peers that vote in Raft: an odd number from 1 to 9. Further peers are learners, which store content but do not vote.", func(c *Config) any { return &c.Voters }},
	{"cluster.hold_version", ofPeer, "Keep the cluster at its current cluster version (also called command version: the format of its Raft log entries), so that upgraded peers can still be rolled back. Setting it on one peer is enough.", func(c *Config) any { return &c.HoldVersion }},
	{"cluster.trust_clock", ofPeer, "Use this machine's clock at start unless the other peers agree on another time, even if it is before the last write or over a year after it. Set it if a correct clock raises the clock alert, and remove it after the next write.", func(c *Config) any { return &c.TrustClock }},
	{"cluster.connect_all", ofPeer, "Stay connected to all peers, instead of a few. Set it on a peer that only some of the others can dial, as in a site behind NAT.", func(c *Config) any { return &c.ConnectAll }},
	{"cluster.may_differ", ofPeer, "Settings whose value on this peer is meant to differ from that of the others, such as ipfs.gateway_auth. The alert settings_differ ignores them here.", func(c *Config) any { return &c.MayDiffer }},
	{"cluster.peer_addresses", ofPeer, "Multiaddrs of other cluster peers, tried while members are unreachable at their known addresses.", func(c *Config) any { return &c.PeerAddresses }},
	{"restapi.listen", ofPeer, "Multiaddrs of the REST API. An empty list disables it.", func(c *Config) any { return &c.RESTListen }},
	{"restapi.libp2p_listen", ofPeer, "Multiaddrs on which to also serve the REST API over libp2p, such as /ip4/0.0.0.0/tcp/9098. This is encrypted and needs no certificate, because clients identify the peer by its ID (cluster-ctl --host /ip4/…/tcp/9098/p2p/ID). Default: disabled.", func(c *Config) any { return &c.RESTLibp2p }},
	{"restapi.libp2p_secret", ofPeer, "Secret that clients of restapi.libp2p_listen must present (cluster-ctl --secret): 64 hexadecimal digits, such as the output of openssl rand -hex 32. This is not the cluster secret.", func(c *Config) any { return &c.RESTSecret }},
	{"restapi.origins", ofREST, "CORS origins allowed to call the REST API in addition to its own, such as https://console.example. Their pages can do whatever the user's credentials allow.", func(c *Config) any { return &c.RESTOrigins }},
	{"restapi.dashboard", ofREST, "Serve the web dashboard at /ui/ on the addresses of the REST API. It needs the same credentials as the API and allows nothing more.", func(c *Config) any { return &c.Dashboard }},
	{"ipfsproxy.listen", ofPeer, "Multiaddrs of the IPFS API proxy. An empty list disables it.", func(c *Config) any { return &c.ProxyListen }},
	{"ipfsproxy.origins", ofProxy, "CORS origins allowed to call the IPFS API proxy, such as https://webui.ipfs.io, in addition to its own port on this machine and IPFS Companion. * gives every web page full access.", func(c *Config) any { return &c.ProxyOrigins }},
	{"ipfsproxy.quick_pins", ofProxy, "If true, ipfs pin add, pin update, block put --pin and dag put --pin return as soon as the pin is recorded. If false, they wait until two peers have all its blocks, or replication.min peers if that is more.", func(c *Config) any { return &c.QuickPins }},
	{"pinsvc.listen", ofPeer, "Multiaddrs of the Pinning Service API. An empty list disables it.", func(c *Config) any { return &c.PinsvcListen }},
	{"pinsvc.origins", ofPinsvc, "CORS origins allowed to call the Pinning Service API in addition to its own.", func(c *Config) any { return &c.PinsvcOrigins }},
	{"http.users", ofHTTP, "Administrators of the HTTP APIs, as user:password pairs. The password may be a bcrypt hash, as from htpasswd -nB. A plain-text password also works as a bearer token, and so does user:password. A file has one user:password per line, or a JSON object.", func(c *Config) any { return &c.Users }},
	{"http.cluster_users", ofPeer, "Rely on the users that cluster-ctl config set has stored, so that this peer needs no http.users to listen beyond loopback. Until it has them, it accepts no password and no anonymous request. If unset, it is true for a peer without credentials whose IPFS node required them: one with ipfs.node_auth, or with API.Authorizations in the repository of ipfs.repo.", func(c *Config) any { return &c.clusterUsers }},
	{"http.tls_cert", ofPeer, "PEM file with the TLS certificate chain of the HTTP APIs.", func(c *Config) any { return &c.TLSCert }},
	{"http.tls_key", ofPeer, "PEM file with the TLS private key of the HTTP APIs.", func(c *Config) any { return &c.TLSKey }},
	{"http.tls_except", ofPeer, "APIs that stay on plain HTTP even though a certificate is set: restapi, ipfsproxy, pinsvc, ipfs.gateway.", func(c *Config) any { return &c.TLSExcept }},
	{"http.client_ca", ofHTTP, "PEM file of certificate authorities for mutual TLS. A client with a certificate from one of them needs no password. If http.users is not set, only such clients can use the HTTP APIs.", func(c *Config) any { return &c.ClientCA }},
	{"http.insecure", ofPeer, "Without credentials, let the HTTP APIs listen on non-loopback addresses and accept requests through a reverse proxy. Everyone who reaches them is then an administrator.", func(c *Config) any { return &c.Insecure }},
	{"http.allowed_hosts", ofPeer, "Additional host names that clients may use for this peer (the Host header), such as peer0:9094.", func(c *Config) any { return &c.AllowedHosts }},
	{"http.trusted_proxies", ofHTTP, "IP addresses or ranges of reverse proxies, such as 10.0.0.5 or 10.1.0.0/16. X-Forwarded-For, X-Forwarded-Proto, X-Forwarded-Host and X-Forwarded-Prefix then count from these and from no other sender, and limits and logs use the client's address. 127.0.0.1 includes Unix sockets.", func(c *Config) any { return &c.TrustedProxies }},
	{"http.upload_pause", ofPeer, "Abort an upload if the client sends nothing for this long. Raise it for sources that pause.", func(c *Config) any { return &c.UploadPause }},
	{"http.access_log", ofPeer, "Log one line for each HTTP request, at level info: API, principal, namespace, client address, method, route, status, bytes and duration.", func(c *Config) any { return &c.AccessLog }},
	{"force_http", ofPeer, "Let this peer send the credentials of ipfs.node_auth, ipfs.source_gateways and tracing.headers to other hosts over plain HTTP. cluster-ctl reads the same variable.", func(c *Config) any { return &c.forceHTTP }},
	{"audit.retention", ofLeader, "How long the audit log keeps its records; 0 keeps them for ever. The leader's value applies.", func(c *Config) any { return &c.AuditRetention }},
	{"ipfs.node", ofPeer, "Address of an external IPFS node to use instead of the embedded one: Kubo's RPC API, such as http://127.0.0.1:5001 or unix:///run/ipfs/api.sock, or the IPFS API proxy of another cluster's peer.", func(c *Config) any { return &c.IPFSNode }},
	{"ipfs.node_auth", ofPeer, "Credentials for ipfs.node: user:password, a token, or one of Kubo's forms bearer:TOKEN, basic:user:password and basic:BASE64.", func(c *Config) any { return &c.IPFSNodeAuth }},
	{"ipfs.repo", ofPeer, "Directory of the IPFS repository, such as an adopted Kubo repository or a directory on a larger disk. Default: ipfs in the data directory.", func(c *Config) any { return &c.IPFSRepo }},
	{"ipfs.public", ofPeer, "Join the public IPFS network. If false, the cluster's IPFS nodes connect only to each other and reject other connections. If unset, a peer that joined a private cluster is private.", func(c *Config) any { return &c.IPFSPublic }},
	{"ipfs.allow_mixed", ofPeer, "Confirm that this peer is meant to be public although other peers are private. Without it, such a peer raises the alert exposed.", func(c *Config) any { return &c.AllowMixed }},
	{"ipfs.admit", ofPeer, "Peer IDs of outside IPFS nodes that may connect even if ipfs.public is false. They can read all content on this peer.", func(c *Config) any { return &c.IPFSAdmit }},
	{"ipfs.kubo_defaults", ofPeer, "Give a public peer Kubo's defaults for three settings: ipfs.swarm adds IPv6, WebTransport and WebRTC Direct, ipfs.delegated_routers has cid.contact for lookups of providers, and ipfs.http_retrieval is true. It has no effect if ipfs.swarm is only on loopback. If unset, it is true in a cluster created by release 0.6 or later, and a peer that joined has the value of the member that admitted it.", func(c *Config) any { return &c.IPFSNetwork.KuboDefaults }},
	{"ipfs.swarm", ofPeer, "Multiaddrs to listen on for other IPFS nodes. ipfs.kubo_defaults adds to the default.", func(c *Config) any { return &c.IPFSSwarm }},
	{"ipfs.announce", ofPeer, "Multiaddrs that other IPFS nodes should dial to reach this peer's node. They replace the addresses that the node finds for itself, including those of relays.", func(c *Config) any { return &c.IPFSAnnounce }},
	{"ipfs.append_announce", ofPeer, "Multiaddrs to announce in addition to the node's others, such as /dns4/peer1.example/tcp/4443/tls/ws. A host alone, such as /ip4/203.0.113.1, stands for all ports of ipfs.swarm at that host.", func(c *Config) any { return &c.IPFSNetwork.AppendAnnounce }},
	{"ipfs.filter_private", ofPeer, "Neither dial nor announce addresses in private and reserved ranges, like Kubo's server profile. Members and the nodes in ipfs.bootstrap, ipfs.peering and ipfs.admit are still dialled. Set it at hosting companies, which take such dials for scanning.", func(c *Config) any { return &c.IPFSNetwork.FilterPrivate }},
	{"ipfs.port_mapping", ofPeer, "Let a public peer ask the router of its network to forward the ports of ipfs.swarm, with UPnP or NAT-PMP.", func(c *Config) any { return &c.IPFSNetwork.PortMapping }},
	{"ipfs.bootstrap", ofPeer, "IPFS nodes through which a public peer joins the network, as multiaddrs that end in /p2p/ID. auto selects the built-in list, and an empty list means none. A private peer dials only nodes listed in ipfs.admit.", func(c *Config) any { return &c.IPFSBootstrap }},
	{"ipfs.peering", ofPeer, "Outside IPFS nodes to stay connected to, as multiaddrs that end in /p2p/ID. A private peer dials only nodes listed in ipfs.admit.", func(c *Config) any { return &c.IPFSPeering }},
	{"ipfs.delegated_routers", ofPeer, "URLs of delegated routers (Routing V1 HTTP API) that a public peer queries for providers, peers and IPNS records, in addition to the DHT. They see which CIDs the peer looks up.", func(c *Config) any { return &c.IPFSDelegatedRouters }},
	{"ipfs.source_gateways", ofEmbedded, "URLs of HTTP gateways from which pins fetch the blocks that no peer has, such as https://gateway.example. A URL may contain user:password or a query with a token; only its host is shown. Everyone who can pin can then fetch what these gateways serve. Default: none.", func(c *Config) any { return &c.sourceGateways }},
	{"ipfs.http_retrieval", ofPeer, "Let a public peer also fetch blocks over HTTPS, from HTTP providers found through ipfs.delegated_routers.", func(c *Config) any { return &c.IPFSHTTPRetrieval }},
	{"ipfs.http_private_networks", ofPeer, "Private networks to which a provider record or an origin may make this peer send HTTP, as IP addresses and ranges such as 10.1.0.0/16. Everyone who can pin or publish a provider record can then cause requests there. Default: only public addresses.", func(c *Config) any { return &c.IPFSNetwork.HTTPNetworks }},
	{"ipfs.dns_resolvers", ofPeer, "DNS over HTTPS resolvers of a public peer, by domain, such as eth:https://dns.example/dns-query. The domain . matches all names. Default: the system resolver.", func(c *Config) any { return &c.IPFSDNSResolvers }},
	{"ipfs.provide", ofPeer, "Which CIDs to announce to the public IPFS network: roots (the root of each pin), pinned+entities (every file and directory of each pin, but no chunks), pinned (every block of each pin) or all (every stored block). With roots, others find content by its root CID only. The other values also make its parts findable; pinned and all cost about a thousand times as much.", func(c *Config) any { return &c.IPFSProvide }},
	{"ipfs.provide_interval", ofPeer, "Time between announcements of the same CID. The network forgets an announcement after 48 hours.", func(c *Config) any { return &c.ProvideInterval }},
	{"ipfs.keep_files", ofPeer, "Replicate the contents of this peer's MFS (ipfs files) as a pin with the default number of replicas. If false, only this peer's node keeps them, and only the blocks it already has.", func(c *Config) any { return &c.IPFSKeepFiles }},
	{"ipfs.convert_repo", ofPeer, "Store the blocks of an adopted Pebble repository in pack files, which is faster. The next scrub moves the existing ones. Kubo does not find blocks in pack files.", func(c *Config) any { return &c.convertRepo }},
	{"ipfs.disks", ofPeer, "Directories for pack files, one on each disk, such as /mnt/a/holdfast. Each must exist, and be empty at first. A disk that fails costs only its blocks. The block database stays in the IPFS repository. Default: the repository holds all blocks.", func(c *Config) any { return &c.IPFSDisks }},
	{"ipfs.storage_max", ofPeer, "Maximum space for blocks, such as 500GB. Garbage collection starts at 90% of it. 0: the size of the disk, minus a reserve.", func(c *Config) any { return &c.IPFSStorageMax }},
	{"ipfs.read_cache", ofPeer, "Memory for caching the blocks that the gateway, downloads and the IPFS API proxy read from other peers, and the gateway's paths. Entries last a minute, or until this peer's next garbage collection. The cache uses at most an eighth of the peer's memory limit. 0: no cache.", func(c *Config) any { return &c.IPFSReadCache }},
	{"ipfs.mount", ofPeer, "Directory in which to mount ipfs, ipns and mfs with FUSE at every start, such as / or /mnt/cluster. Default: not mounted. To mount once, run cluster-service mount.", func(c *Config) any { return &c.IPFSMount }},
	{"ipfs.mount_allow_other", ofPeer, "Let all local users read the FUSE mount. If false, only the peer's user can.", func(c *Config) any { return &c.MountAllowOther }},
	{"ipfs.gateway_listen", ofPeer, "Multiaddrs of the HTTP gateway, which serves the content of the whole cluster. Default: disabled.", func(c *Config) any { return &c.IPFSGatewayListen }},
	{"ipfs.gateway_auth", ofGateway, "Require the API credentials on the gateway. If false, the gateway is public. If unset, the gateway is as closed as the APIs on a private peer, on a peer that joined a cluster whose gateways require credentials, and in a data directory older than this setting.", func(c *Config) any { return &c.GatewayAuth }},
	{"ipfs.gateway_fetch", ofHTTP, "Let the gateway and the REST API also serve content that no cluster peer has, by fetching it through this peer's IPFS node.", func(c *Config) any { return &c.GatewayFetch }},
	{"ipfs.gateway_domains", ofGateway, "Domains of the subdomain gateway, such as dweb.example, under which each CID and IPNS name gets its own subdomain. localhost is always included.", func(c *Config) any { return &c.GatewayDomains }},
	{"ipfs.gateway_denylists", ofHTTP, "Denylists of content that this peer does not serve through the gateway, the REST API, the IPFS API proxy, or bitswap to outside nodes: files in Kubo's format, or directories of *.deny files. Changes take effect within a minute.", func(c *Config) any { return &c.GatewayDenylists }},
	{"ipfs.gateway_routing", ofGateway, "Serve the delegated routing API, /routing/v1, on the gateway, so that IPFS nodes and browsers find the cluster's content and names without the DHT.", func(c *Config) any { return &c.GatewayRouting }},
	{"ipfs.gateway_urls", ofGateway, "URLs at which clients reach the cluster's gateways, such as https://gateway.example. The routing API names them as providers, and the dashboard shows them.", func(c *Config) any { return &c.GatewayURLs }},
	{"ipfs.gateway_trustless", ofGateway, "Serve only what clients can verify on the gateway: blocks, CAR files and IPNS records. Requests for files and web pages get status 406.", func(c *Config) any { return &c.GatewayTrustless }},
	{"ipfs.gateway_per_client", ofPeer, "Maximum concurrent gateway requests per client (an IPv4 address or an IPv6 /64). 0: no limit.", func(c *Config) any { return &c.GatewayPerClient }},
	{"replication.min", ofLeader, "Default minimum number of replicas of a pin. Set min and max to -1 for a replica on every peer.", func(c *Config) any { return &c.ReplicationMin }},
	{"replication.max", ofLeader, "Default maximum number of replicas of a pin. The cluster aims for this number.", func(c *Config) any { return &c.ReplicationMax }},
	{"allocator.spread_by", ofLeader, "Peer tags that define failure domains, largest first. A pin's replicas are spread across their values. Tags that no peer has are ignored.", func(c *Config) any { return &c.SpreadBy }},
	{"allocator.require", ofLeader, "Default for new pins: tags that a holder must have, such as region=eu,disk=ssd. If a tag is listed with several values, any of them matches.", func(c *Config) any { return &c.Require }},
	{"allocator.avoid", ofLeader, "Default for new pins: tags that a holder must not have, such as zone=attic.", func(c *Config) any { return &c.Avoid }},
	{"repair.below_min_grace", ofLeader, "How long a peer must be down before its pins that are below their minimum number of replicas are reallocated, unless it was shut down cleanly.", func(c *Config) any { return &c.BelowMinGrace }},
	{"repair.below_max_grace", ofLeader, "How long a peer must be down before its pins that still have their minimum number of replicas are reallocated. After a clean shutdown, all its pins wait this long. Keep it longer than a reboot takes.", func(c *Config) any { return &c.BelowMaxGrace }},
	{"repair.pins_per_second", ofLeader, "Maximum number of pins per second that repair, drain, rebalance and policy changes reallocate.", func(c *Config) any { return &c.RepairRate }},
	{"repair.bytes_per_second", ofLeader, "Maximum average bytes per second that reallocated pins make peers fetch, such as 50MB. Only pins of known size count. 0: no limit.", func(c *Config) any { return &c.RepairBytes }},
	{"repair.rebalance_above", ofLeader, "Start a rebalance automatically when a peer is this many percentage points fuller than the cluster as a whole. 0: only with cluster-ctl rebalance start.", func(c *Config) any { return &c.RebalanceAbove }},
	{"pins.concurrent", ofPeer, "Number of multi-block pins fetched concurrently. Eight times as many root blocks are fetched at once (most pins are a single block), except with an external node (ipfs.node). 0: automatic, starting at 32 and growing while fetches are slow and pins are waiting, up to 256 or a quarter of the memory at 48 MiB per pin. With a memory limit below 1 GiB it is lower, but at least 8.", func(c *Config) any { return &c.ConcurrentPins }},
	{"pins.bytes_per_second", ofPeer, "Maximum bytes per second that this peer fetches for new pins and repairs together, such as 20MB. Adds and reads are not limited. 0: no limit.", func(c *Config) any { return &c.FetchBytes }},
	{"pins.max_size", ofPeer, "Size of the largest pin that this peer fetches, such as 500GB. A larger pin fails here with the reason too_large and is reallocated to peers that accept it. Content that was added to this peer is kept, and a replica that was once complete is repaired, regardless of size. 0: no limit.", func(c *Config) any { return &c.PinMost }},
	{"scrub.interval", ofPeer, "Period in which this peer reads every pinned block and verifies its hash, to find corruption while other peers still have a good copy. 0: only with cluster-ctl scrub start.", func(c *Config) any { return &c.ScrubInterval }},
	{"scrub.bytes_per_second", ofPeer, "Maximum disk read rate of a scrub, such as 50MB, for all disks together. The default does not apply to an embedded node with packs, which has no limit unless one is set. A scheduled scrub reads only as fast as scrub.interval requires, and slows down while the disk is busy.", func(c *Config) any { return &c.ScrubBytes }},
	{"unpins.percent", ofLeader, "Guard against accidental mass unpins: the percentage of the pinset that one user may unpin within unpins.window, net of the pins that the user adds. Further unpins need confirmation. 100: no limit. The leader's value applies, so set it on all peers.", func(c *Config) any { return &c.UnpinPercent }},
	{"unpins.free", ofLeader, "Number of pins that a user may always unpin within unpins.window without confirmation, however small the pinset is.", func(c *Config) any { return &c.UnpinFree }},
	{"unpins.window", ofLeader, "Approximate time for which an unpin counts toward unpins.percent.", func(c *Config) any { return &c.UnpinWindow }},
	{"raft.heartbeat_timeout", ofPeer, "How long a follower waits without hearing from the leader before it starts an election. 0: 300ms.", func(c *Config) any { return &c.HeartbeatTimeout }},
	{"raft.election_timeout", ofPeer, "How long a candidate waits for votes before it starts a new election. 0: the same as raft.heartbeat_timeout.", func(c *Config) any { return &c.ElectionTimeout }},
	{"cluster.leave_on_shutdown", ofPeer, "Leave the cluster permanently on a clean shutdown, if the other peers can continue without this one.", func(c *Config) any { return &c.LeaveOnShutdown }},
	{"backup.folder", ofPeer, "Directory for periodic exports of the pinset, ideally on another disk. They have no content; 'cluster-ctl backup schedule' backs that up. A relative path is inside the data directory. Default: no exports.", func(c *Config) any { return &c.BackupFolder }},
	{"backup.interval", ofPeer, "Time between exports to backup.folder. None is made if the pinset has not changed.", func(c *Config) any { return &c.BackupInterval }},
	{"backup.keep", ofPeer, "Number of exports to keep in backup.folder. One older export is also kept as long as it has a higher log index than the newest.", func(c *Config) any { return &c.BackupKeep }},
	{"disk.reserve", ofPeer, "Space reserved for the Raft log and the pinset on the data directory's disk, such as 256MB, so that the peer keeps working if other programs fill the disk. At most a tenth of a small disk is reserved, and nothing on tmpfs unless this is changed from the default. 0: no reserve.", func(c *Config) any { return &c.DiskReserve }},
	{"tags", ofPeer, "Tags of this peer, used to place replicas, such as zone=eu-1,rack=2.", func(c *Config) any { return &c.Tags }},
	{"webhooks.allow", ofLeader, "IP addresses and ranges to which webhooks may be sent although they are not public, such as 10.1.0.0/16. Everyone who can create a webhook can then send POST requests there. The leader sends the events, so set it on all peers. Default: only public addresses.", func(c *Config) any { return &c.WebhooksAllow }},
	{"follow.dns_server", ofLeader, "IP address and port of the DNS server that resolves followed DNSLink names, such as 10.0.0.2:53. Everyone who can pin can then read its DNSLink records. The leader resolves the names, so set it on all peers. Default: the resolver of a public peer or an external node; a private peer follows no DNSLink names.", func(c *Config) any { return &c.FollowDNSServer }},
	{"tracing.endpoint", ofPeer, "URL of an OpenTelemetry collector that accepts OTLP over HTTP, such as http://127.0.0.1:4318. A URL without a path gets /v1/traces. Default: no tracing.", func(c *Config) any { return &c.TracingEndpoint }},
	{"tracing.sample_ratio", ofPeer, "Fraction of HTTP requests to trace, from 0 to 1. The traceparent header of an authenticated client overrides it.", func(c *Config) any { return &c.TracingSampleRatio }},
	{"tracing.headers", ofPeer, "HTTP headers to send to tracing.endpoint, as NAME=VALUE pairs separated by commas, such as Authorization=Bearer TOKEN. Values are percent-decoded.", func(c *Config) any { return &c.TracingHeaders }},
	{"log.level", ofPeer, "Minimum level of log messages: debug, info, warn or error.", func(c *Config) any { return &c.LogLevel }},
	{"log.format", ofPeer, "Format of log messages: text or json.", func(c *Config) any { return &c.LogFormat }},
}

// Changes returns the keys of the settings that differ between a and b.
func Changes(a, b Config) []string {
	var keys []string
	for _, s := range settings {
		if !reflect.DeepEqual(s.field(&a), s.field(&b)) {
			keys = append(keys, s.key)
		}
	}
	return keys
}

func isSetting(key string) bool {
	return slices.ContainsFunc(settings, func(s setting) bool { return s.key == key })
}

// Variable returns the name of the environment variable for a setting.
func Variable(key string) string {
	return "CLUSTER_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
}

// removedSettings maps settings of earlier versions to advice. Setting one is an error rather than
// a warning, because the user relies on its effect.
var removedSettings = map[string]string{
	"ipfs.gateway_public": "the gateway requires credentials only if ipfs.gateway_auth is true, so set that if this was false",
}

// isSection reports whether settings are nested under key.
func isSection(key string) bool {
	return slices.ContainsFunc(settings, func(s setting) bool { return strings.HasPrefix(s.key, key+".") })
}
