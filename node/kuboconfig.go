package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/boxo/autoconf"
	kubo "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
)

// unlimited represents "no StorageMax" in Kubo's config, which does not accept zero.
const unlimited = uint64(1) << 60

// overlay overrides every setting in k that determines which peers the node contacts and what it
// stores. Neither an existing config file nor Kubo's defaults, which change and contact outside
// services, may decide that.
func (c Config) overlay(k *kubo.Config) {
	sanitize(k)
	k.AutoConf.Enabled = kubo.False
	k.AutoTLS.Enabled = kubo.False
	k.Discovery.MDNS.Enabled = false // two nodes that dial each other at once can wedge bitswap
	k.Plugins = kubo.Plugins{}
	k.API.HTTPHeaders = nil // ignore the origins allowed by the file
	if len(c.Origins) > 0 {
		k.API.HTTPHeaders = map[string][]string{"Access-Control-Allow-Origin": slices.Clone(c.Origins)}
	}
	k.API.Authorizations = nil
	k.Addresses.API, k.Addresses.Gateway = slices.Clone(c.RPCAt), slices.Clone(c.GatewayAt) // shown in the config only; Kubo does not listen on them
	k.Addresses.Swarm = append([]string{}, c.SwarmListen...)
	k.Addresses.Announce = append([]string{}, c.Announce...)
	k.Addresses.AppendAnnounce, _ = c.appendedAddrs()
	k.Addresses.NoAnnounce = nil // see announceOption
	k.Bootstrap = c.bootstrapPeers()
	k.Peering.Peers, _ = c.peeringPeers() // validated by New; Node.Peer adds the cluster's nodes
	k.Routing = kubo.Routing{Type: kubo.NewOptionalString(string(c.Routing))}
	k.Ipns.DelegatedPublishers = nil
	k.DNS = kubo.DNS{Resolvers: map[string]string{"eth.": ""}} // use the system resolver; Kubo defaults to DoH for "eth."
	k.HTTPRetrieval.Enabled = kubo.False
	k.Gateway.ExposeRoutingAPI = kubo.False
	k.Gateway.DiagnosticServiceURL = kubo.NewOptionalString("")
	k.Swarm.DisableBandwidthMetrics = false // "ipfs stats bw" and the web UI show it
	k.Swarm.RelayService.Enabled = kubo.False
	if c.MaxConnections > 0 {
		k.Swarm.ResourceMgr.Enabled = kubo.True
		k.Swarm.ResourceMgr.MaxFileDescriptors = kubo.NewOptionalInteger(int64(c.MaxConnections))
	}
	k.Internal.CGNATCheck = kubo.False
	k.Internal.DeadListenerCheck = kubo.False
	k.Datastore.StorageMax = fmt.Sprintf("%dB", unlimited)
	if c.StorageMax > 0 {
		k.Datastore.StorageMax = fmt.Sprintf("%dB", c.StorageMax)
	}
	// Disable Kubo's presence caches. They would hide that a block was found corrupt and prevent it
	// from being rewritten.
	k.Datastore.BlockKeyCacheSize = *kubo.NewOptionalInteger(0)
	k.Datastore.BloomFilterSize = 0
	k.Datastore.WriteThrough = kubo.True                      // checking for a block first costs more than writing most blocks
	k.Import.BatchMaxSize = *kubo.NewOptionalInteger(8 << 20) // as in dag put; dag import would keep 100 MiB of blocks, decoded
	k.Datastore.StorageGCWatermark = int64(c.GCWatermark)
	k.Experimental.FilestoreEnabled, k.Experimental.UrlstoreEnabled = false, false
	k.Version.SwarmCheckEnabled = kubo.False
	k.Internal.Bitswap = nil // see newBitswap
	if c.Public {
		c.overlayPublic(k)
	} else {
		c.overlayNonPublic(k)
	}
}

// overlayNonPublic disables everything that contacts or depends on the public network.
func (c Config) overlayNonPublic(k *kubo.Config) {
	if c.Private {
		k.Swarm.Transports.Network.Websocket = kubo.False // WebSocket cannot share a port with TCP in a private network
	}
	k.Provide.Enabled = kubo.False
	if c.Routing == RoutingNone {
		k.Ipns.MaxCacheTTL = kubo.NewOptionalDuration(time.Second) // cache IPNS names briefly: asking the other members is cheap
	}
	k.Gateway.NoDNSLink = true
	k.AutoNAT.ServiceMode = kubo.AutoNATServiceDisabled
	k.Swarm.DisableNatPortMap = true
	k.Swarm.EnableHolePunching = kubo.False
	k.Swarm.RelayClient.Enabled = kubo.False
	k.Swarm.Transports.Network.Relay = kubo.False
	k.Internal.Libp2pForceReachability = kubo.NewOptionalString("private") // no AutoNAT probes
}

func (c Config) overlayPublic(k *kubo.Config) {
	c.overlayServices(k)
	// Pins are announced when they are recorded. Clients find the inner blocks through the session that
	// found the root.
	k.Provide.Enabled = kubo.True
	k.Provide.Strategy = kubo.NewOptionalString(c.Provide.forKubo())
	k.Provide.DHT.Interval = kubo.NewOptionalDuration(c.ProvideInterval)
	k.Swarm.RelayClient.Enabled = kubo.True
	// Undo what overlayNonPublic may have written to the config file when the repository was created.
	k.Gateway.NoDNSLink = false
	k.AutoNAT.ServiceMode = kubo.AutoNATServiceUnset
	k.Swarm.DisableNatPortMap = c.onLoopback() || c.Cluster.Swarm.NoPortMapping
	k.Routing.LoopbackAddressesOnLanDHT = kubo.False
	if c.onLoopback() { // its peers are then on loopback too, so the LAN DHT must accept such addresses
		k.Routing.LoopbackAddressesOnLanDHT = kubo.True
	}
	k.Swarm.EnableHolePunching = kubo.Default
	k.Ipns.MaxCacheTTL = nil
	k.Internal.Libp2pForceReachability = nil
}

// onLoopback reports whether the node listens only on loopback addresses.
func (c Config) onLoopback() bool { return netconf.OnLoopback(c.SwarmListen) }

func (c Config) newKuboConfig(identity kubo.Identity) (*kubo.Config, error) {
	k, err := kubo.InitWithIdentity(identity)
	if err != nil {
		return nil, fmt.Errorf("create Kubo config: %w", err)
	}
	k.Datastore.GCPeriod = time.Hour.String()
	k.Datastore.Spec = datastoreSpec(c.BlockStore)
	c.overlay(k)
	return k, nil
}

// datastoreSpec returns Kubo's datastore spec for a new repository. Metadata is always in Pebble.
// The block store's type and sharding cannot be changed later.
func datastoreSpec(blocks BlockStore) map[string]any {
	meta := map[string]any{
		"type":               "pebbleds",
		"path":               "pebbleds",
		"formatMajorVersion": int(pebble.FormatNewest),
	}
	if blocks == BlocksPebble {
		return meta
	}
	meta["mountpoint"] = "/"
	return map[string]any{
		"type": "mount",
		"mounts": []any{
			map[string]any{
				"mountpoint": "/blocks",
				"type":       "flatfs",
				"path":       "blocks",
				"sync":       true, // without it a pinned block may be lost in a power failure
				"shardFunc":  "/repo/flatfs/shard/v1/next-to-last/3",
			},
			meta,
		},
	}
}

// overlaidSections returns the sections of Kubo's config that the peer's settings override.
func overlaidSections(k *kubo.Config) (map[string]json.RawMessage, error) {
	data, err := json.Marshal(struct {
		Addresses     kubo.Addresses
		Bootstrap     []string
		DNS           kubo.DNS
		HTTPRetrieval kubo.HTTPRetrieval
		Peering       kubo.Peering
		Routing       kubo.Routing
	}{k.Addresses, k.Bootstrap, k.DNS, k.HTTPRetrieval, k.Peering, k.Routing})
	var sections map[string]json.RawMessage
	if err == nil {
		err = json.Unmarshal(data, &sections)
	}
	return sections, err
}

// configResponse rewrites the response of a config command to show the settings in effect. Kubo
// answers from its config file, which has the values of the first start or of the repository's
// previous owner. The web UI reads the gateway address from this response.
type configResponse struct {
	http.ResponseWriter
	sections map[string]json.RawMessage
	status   int
	body     bytes.Buffer
}

func (s *configResponse) WriteHeader(status int) { s.status = status }

func (s *configResponse) Write(data []byte) (int, error) { return s.body.Write(data) }

// finish rewrites the buffered response and sends it.
func (s *configResponse) finish() {
	body := s.body.Bytes()
	var response map[string]json.RawMessage
	if json.Unmarshal(body, &response) == nil && s.patch(response) {
		if corrected, err := json.Marshal(response); err == nil {
			body = append(corrected, '\n')
		}
	}
	s.Header().Del("Content-Length")
	if s.status != 0 {
		s.ResponseWriter.WriteHeader(s.status)
	}
	_, _ = s.ResponseWriter.Write(body) // fails only if the client is gone
}

// patch puts the overridden sections into a response, which is the full config, one key, or the
// bootstrap list. It reports whether it changed anything.
func (s *configResponse) patch(response map[string]json.RawMessage) bool {
	if _, full := response["Addresses"]; full {
		maps.Copy(response, s.sections)
		return true
	}
	if _, list := response["Peers"]; list {
		response["Peers"] = s.sections["Bootstrap"]
		return true
	}
	var key string
	if json.Unmarshal(response["Key"], &key) != nil {
		return false
	}
	section, field, part := strings.Cut(key, ".")
	value, overlaid := s.sections[section]
	if !overlaid {
		return false
	}
	if part {
		var fields map[string]json.RawMessage
		if json.Unmarshal(value, &fields) != nil || strings.Contains(field, ".") {
			return false
		}
		value = fields[field] // nil, and so null, for a field that only the file has
	}
	response["Value"] = value
	return true
}

// bootstrapPeers returns the node's bootstrap addresses. Only a public node uses the built-in ones.
func (c Config) bootstrapPeers() []string {
	listed := c.Bootstrap
	if len(listed) == 0 && !c.NoDefaultBootstrap {
		listed = []string{kubo.AutoPlaceholder}
	}
	out := []string{}
	for _, addr := range listed {
		switch {
		case addr != kubo.AutoPlaceholder:
			out = append(out, addr)
		case c.Public:
			out = append(out, autoconf.FallbackBootstrapPeers...)
		}
	}
	return out
}

// peeringPeers parses Peering, merging the addresses of each node.
func (c Config) peeringPeers() ([]peer.AddrInfo, error) {
	infos, err := kubo.ParseBootstrapPeers(c.Peering)
	if err != nil {
		return nil, fmt.Errorf("the addresses in Peering must be multiaddrs that end in a peer ID: %w", err)
	}
	return infos, nil
}

func (c Config) overlayServices(k *kubo.Config) {
	for _, router := range c.DelegatedRouters {
		k.Routing.DelegatedRouters = append(k.Routing.DelegatedRouters, strings.TrimSuffix(router, "/"))
	}
	if c.HTTPRetrieval {
		k.HTTPRetrieval.Enabled = kubo.True
	}
	for domain, resolver := range c.DNSResolvers {
		k.DNS.Resolvers[strings.TrimSuffix(domain, ".")+"."] = resolver
	}
}
