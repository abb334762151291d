package config

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
)

// problems collects validation errors.
type problems []error

// addIf adds an error if invalid is true.
func (p *problems) addIf(invalid bool, format string, args ...any) {
	if invalid {
		*p = append(*p, fmt.Errorf(format, args...))
	}
}

// check adds err, if it is not nil, as a problem of the setting key.
func (p *problems) check(key string, err error) { p.addIf(err != nil, "%s: %w", key, err) }

// Validate returns all problems of the settings. Each error names its setting.
func (c Config) Validate() []error {
	return slices.Concat(c.validateAddresses(), c.validatePlacement(), c.validateExternalNode(), c.validateNetwork(),
		c.validateRanges(), c.validateAccess(), c.validateAuth(), c.validateTracing(), c.validateWebhooks(), c.validateProxies(), c.validateFollow(),
		c.validateMayDiffer(), c.validateSources(), c.validateCleartext(), c.validatePaths())
}

func (c Config) validateAddresses() (p problems) {
	for key, list := range map[string][]string{
		"cluster.listen": c.ClusterListen, "cluster.announce": c.ClusterAnnounce, "cluster.peer_addresses": c.PeerAddresses,
		"restapi.listen": c.RESTListen, "restapi.libp2p_listen": c.RESTLibp2p, "ipfsproxy.listen": c.ProxyListen,
		"pinsvc.listen": c.PinsvcListen, "ipfs.swarm": c.IPFSSwarm, "ipfs.announce": c.IPFSAnnounce,
		"ipfs.gateway_listen": c.IPFSGatewayListen,
	} {
		for _, text := range list {
			addr, err := multiaddr.NewMultiaddr(text)
			p.addIf(err != nil, "%s: %q is not a multiaddr such as /ip4/127.0.0.1/tcp/9094: %w", key, text, err)
			p.addIf(err == nil && key == "restapi.libp2p_listen" && (len(addr) != 2 || addr[1].Protocol().Code != multiaddr.P_TCP),
				"%s: %s is not a TCP address such as /ip4/0.0.0.0/tcp/9098", key, text)
		}
	}
	for _, text := range c.IPFSAdmit {
		_, err := peer.Decode(text)
		p.addIf(err != nil, "ipfs.admit: %q is not the peer ID of an IPFS node, such as 12D3KooW… (no address): %w", text, err)
	}
	p.addIf(len(c.ClusterListen) == 0, "cluster.listen: at least one address is required")
	return p
}

func (c Config) validatePlacement() (p problems) {
	p.addIf(api.ValidateFactors(c.ReplicationMin, c.ReplicationMax) != nil || c.ReplicationMin == 0 || c.ReplicationMax == 0,
		"replication.min %d and replication.max %d: set both to -1, or to positive numbers with min at most max",
		c.ReplicationMin, c.ReplicationMax)
	p.check("allocator.spread_by", api.ValidateSpreadBy(c.SpreadBy))
	p.check("allocator.require", api.ValidateTags(c.Require))
	p.check("allocator.avoid", api.ValidateTags(c.Avoid))
	return p
}

// validateExternalNode checks ipfs.node and rejects settings that apply only to an embedded node.
func (c Config) validateExternalNode() (p problems) {
	if c.IPFSNode == "" {
		p.addIf(c.IPFSNodeAuth != "", "ipfs.node_auth: applies only to an external node; set ipfs.node")
		p.check("ipfs.disks", c.checkDisks())
		return p
	}
	p.check("ipfs.node", c.checkNodeURL())
	for key, set := range map[string]bool{
		"ipfs.disks": len(c.IPFSDisks) > 0,
		"ipfs.repo":  c.IPFSRepo != "", "ipfs.storage_max": c.IPFSStorageMax != 0, "ipfs.mount": c.IPFSMount != "",
		"pins.bytes_per_second": c.FetchBytes != 0, "pins.max_size": c.PinMost != 0, "ipfs.gateway_listen": len(c.IPFSGatewayListen) > 0,
	} {
		p.addIf(set, "%s: applies only to an embedded node, but ipfs.node is set; configure the external node instead", key)
	}
	return p
}

func (c Config) checkDisks() error {
	for i, dir := range c.IPFSDisks {
		if !filepath.IsAbs(dir) {
			return fmt.Errorf("%q is not an absolute path, such as /mnt/a/holdfast", dir)
		}
		for j, other := range c.IPFSDisks {
			if relative, err := filepath.Rel(other, dir); i != j && err == nil && filepath.IsLocal(relative) {
				return fmt.Errorf("%s is the same as %s or inside it; name one directory on each disk", dir, other)
			}
		}
	}
	return nil
}

func (c Config) checkNodeURL() error {
	text, err := c.NodeURL()
	at, parseErr := url.Parse(text)
	switch {
	case err != nil || parseErr != nil,
		(at.Scheme != "http" && at.Scheme != "https" || at.Host == "") && (at.Scheme != "unix" || at.Path == ""):
		return errors.New("expected an address such as http://127.0.0.1:5001, https://ipfs.example or unix:///run/ipfs/api.sock")
	case at.User != nil || at.Scheme != "unix" && strings.Contains(text, "@"):
		return errors.New("the address is shown to API users, so it must not contain a password; set ipfs.node_auth")
	case at.Path != "" && at.Path != "/" && at.Scheme != "unix":
		return fmt.Errorf("remove the path %s from the address", at.Path)
	}
	return nil
}

// validateRanges checks the settings that are limited to a range or a set of values.
func (c Config) validateRanges() (p problems) {
	p.addIf(c.UnpinPercent < 1 || c.UnpinPercent > 100 || c.UnpinFree < 1 || c.UnpinWindow < time.Minute,
		"unpins.percent %d, unpins.free %d and unpins.window %s: must be 1 to 100 (100: no limit), at least 1 and at least 1m",
		c.UnpinPercent, c.UnpinFree, c.UnpinWindow)
	p.addIf(c.Voters < 1 || c.Voters%2 == 0 || c.Voters > 9, "cluster.voters: %d; must be an odd number from 1 to 9", c.Voters)
	p.addIf(c.IPFSMount != "" && !filepath.IsAbs(c.IPFSMount), "ipfs.mount: %q is not an absolute path such as /mnt/cluster", c.IPFSMount)
	p.addIf(c.GatewayPerClient < 0, "ipfs.gateway_per_client: %d is negative; use 0 for no limit", c.GatewayPerClient)
	p.addIf(c.ConcurrentPins < 0, "pins.concurrent: %d is negative", c.ConcurrentPins)
	p.addIf(c.FetchBytes > 0 && c.FetchBytes < 64<<10,
		"pins.bytes_per_second: %d bytes; must be at least 64KiB, or 0 for no limit", c.FetchBytes)
	p.addIf(c.AuditRetention != 0 && c.AuditRetention < time.Hour,
		"audit.retention: %s; must be at least 1h, or 0 to keep records for ever", c.AuditRetention)
	p.addIf(c.UploadPause < time.Second, "http.upload_pause: %s; must be at least 1s", c.UploadPause)
	p.addIf(c.BelowMinGrace < 0 || c.BelowMaxGrace < c.BelowMinGrace,
		"repair.below_max_grace %s must be at least repair.below_min_grace %s, and neither negative", c.BelowMaxGrace, c.BelowMinGrace)
	p.addIf(c.RebalanceAbove != 0 && (c.RebalanceAbove < 5 || c.RebalanceAbove > 100),
		"repair.rebalance_above: %d; must be 5 to 100 percent, or 0 to disable", c.RebalanceAbove)
	p.addIf(c.RepairRate < 1, "repair.pins_per_second: %d; must be at least 1", c.RepairRate)
	p.addIf(c.ScrubInterval != 0 && c.ScrubInterval < time.Hour,
		"scrub.interval: %s; must be at least 1h, or 0 for manual scrubs only", c.ScrubInterval)
	p.addIf(c.IPFSReadCache != 0 && c.IPFSReadCache < 1<<20, "ipfs.read_cache: %d bytes; must be at least 1MiB, or 0 for no cache", c.IPFSReadCache)
	p.addIf(c.ScrubBytes < 1<<20, "scrub.bytes_per_second: %d bytes; must be at least 1MiB", c.ScrubBytes)
	p.addIf(c.BackupInterval < time.Minute, "backup.interval: %s; must be at least 1m", c.BackupInterval)
	p.addIf(c.BackupKeep < 1, "backup.keep: %d; must be at least 1", c.BackupKeep)
	p.addIf(!slices.Contains([]string{"roots", "pinned+entities", "pinned", "all"}, c.IPFSProvide),
		"ipfs.provide: %q; must be roots, pinned+entities, pinned or all", c.IPFSProvide)
	p.addIf(c.ProvideInterval < time.Hour || c.ProvideInterval > 47*time.Hour,
		"ipfs.provide_interval: %s; must be 1h to 47h, because announcements expire after 48h", c.ProvideInterval)
	p.addIf(c.DiskReserve > 0 && c.DiskReserve < 64<<20,
		"disk.reserve: %d bytes; must be at least 64MiB, which the Raft log may need at once, or 0 for none", c.DiskReserve)
	p.addIf(!slices.Contains([]string{"debug", "info", "warn", "error"}, c.LogLevel),
		"log.level: %q; must be debug, info, warn or error", c.LogLevel)
	p.addIf(c.LogFormat != "text" && c.LogFormat != "json", "log.format: %q; must be text or json", c.LogFormat)
	return p
}

// validateAccess rejects malformed CORS origins and gateway domains, which no request could match.
func (c Config) validateAccess() (p problems) {
	for key, list := range map[string][]string{
		"restapi.origins": c.RESTOrigins, "pinsvc.origins": c.PinsvcOrigins, "ipfsproxy.origins": c.ProxyOrigins,
	} {
		for _, origin := range list {
			if origin == "*" && key == "ipfsproxy.origins" { // only the proxy accepts the wildcard origin, as Kubo does
				continue
			}
			at, err := url.Parse(origin)
			p.addIf(err != nil || at.Scheme == "" || at.Host == "" || origin != at.Scheme+"://"+strings.ToLower(at.Host),
				"%s: %q is not an origin such as https://console.example, without a path", key, origin)
		}
	}
	for _, domain := range c.GatewayDomains {
		p.addIf(domain == "" || strings.ContainsAny(domain, "/*: ") || domain != strings.ToLower(domain),
			"ipfs.gateway_domains: %q is not a domain such as dweb.example", domain)
	}
	return p
}

// validateAuth checks TLS and credentials. It rejects authentication that no client could pass,
// and APIs that other machines could use without credentials.
func (c Config) validateAuth() (p problems) {
	p.addIf((c.TLSCert == "") != (c.TLSKey == ""), "http.tls_cert and http.tls_key: set both or neither")
	for _, name := range c.TLSExcept {
		p.addIf(!slices.Contains([]string{"restapi", "ipfsproxy", "pinsvc", "ipfs.gateway"}, name),
			"http.tls_except: unknown API %q; use restapi, ipfsproxy, pinsvc or ipfs.gateway", name)
	}
	p.addIf(c.RESTSecret != "" && c.RESTSecret.Key() == nil,
		"restapi.libp2p_secret: expected 64 hexadecimal digits, such as the output of openssl rand -hex 32")
	p.addIf(len(c.RESTLibp2p) > 0 && c.ClientCA != "" && len(c.Users) == 0 && !c.clusterUsers,
		"restapi.libp2p_listen: client certificates do not work over libp2p, so no client could authenticate; set http.users")
	p.addIf(c.ClientCA != "" && c.TLSCert == "", "http.client_ca: client certificates require TLS; set http.tls_cert and http.tls_key")
	p.addIf(c.GatewayAuth && c.GatewayDefault == GatewayAsSet && !c.hasCredentials(),
		"ipfs.gateway_auth: no credentials are configured; set http.users or http.client_ca")
	p.addIf(slices.ContainsFunc(slices.Collect(maps.Keys(c.Users)), func(user string) bool { return user == "" || c.Users[user] == "" }),
		"http.users: user names and passwords must not be empty")
	if c.hasCredentials() || c.Insecure {
		return p
	}
	for _, l := range c.httpListeners() {
		for _, text := range l.addrs {
			p.addIf(!onLoopback(text) && !l.secret, "%s: %s is reachable from other machines and requires no credentials; "+
				"set http.users%s, or http.insecure to allow this. If 'cluster-ctl config set' has stored users, set http.cluster_users", l.key, text, l.orSecret())
		}
	}
	return p
}

// hasCredentials reports whether the HTTP APIs require authentication.
func (c Config) hasCredentials() bool { return len(c.Users) > 0 || c.ClientCA != "" || c.clusterUsers }

type listener struct {
	key      string
	addrs    []string
	encrypts bool // encrypted without a certificate
	secret   bool // protected by a shared secret
}

// orSecret returns the message fragment that offers restapi.libp2p_secret instead of credentials,
// or "" if it does not apply.
func (l listener) orSecret() string {
	if l.encrypts {
		return " or restapi.libp2p_secret"
	}
	return ""
}

// httpListeners returns the listeners that need credentials. The read-only gateway is one only with
// ipfs.gateway_auth.
func (c Config) httpListeners() []listener {
	apis := []listener{
		{key: "restapi.listen", addrs: c.RESTListen},
		{key: "ipfsproxy.listen", addrs: c.ProxyListen},
		{key: "pinsvc.listen", addrs: c.PinsvcListen},
		{key: "restapi.libp2p_listen", addrs: c.RESTLibp2p, encrypts: true, secret: c.RESTSecret != ""},
	}
	if c.GatewayAuth {
		apis = append(apis, listener{key: "ipfs.gateway_listen", addrs: c.IPFSGatewayListen})
	}
	return apis
}

// Warnings returns messages about valid but risky or ignored settings, to be logged at every start.
func (c Config) Warnings() []string {
	out := slices.Clone(c.ambiguities)
	for _, l := range c.httpListeners() {
		for _, text := range l.addrs {
			switch {
			case onLoopback(text):
			case !c.hasCredentials() && !l.secret:
				out = append(out, fmt.Sprintf("%s: anyone who can reach %s can use this API: no credentials are configured", l.key, text))
			case c.TLSCert != "" && !c.ServesTLS(l.key[:len(l.key)-len(".listen")]):
				out = append(out, fmt.Sprintf("%s: passwords cross the network in plain text to %s; remove the API from http.tls_except",
					l.key, text))
			case c.TLSCert == "" && !l.encrypts:
				out = append(out, fmt.Sprintf("%s: passwords cross the network in plain text to %s; "+
					"set http.tls_cert and http.tls_key, or use a reverse proxy with TLS", l.key, text))
			}
		}
	}
	return slices.Concat(out, c.swarmWarnings(), c.gatewayWarnings(), c.routingWarnings(), c.networkWarnings(), c.webhookWarnings())
}

// onLoopback reports whether only this machine can reach an address. It returns true for an invalid
// address, which Validate reports.
func onLoopback(text string) bool {
	addr, err := multiaddr.NewMultiaddr(text)
	if err != nil {
		return true
	}
	if _, err := addr.ValueForProtocol(multiaddr.P_UNIX); err == nil {
		return true
	}
	ip, err := manet.ToIP(addr)
	return err == nil && net.IP.IsLoopback(ip)
}
