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

// Validate returns all problems of the settings. Each error names its setting.
func (c Config) Validate() []error {
	problems := c.validateAddresses()
	problem := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	for _, text := range c.IPFSAdmit {
		if _, err := peer.Decode(text); err != nil {
			problem("ipfs.admit: %q is not the peer ID of an IPFS node, such as 12D3KooW… (no address): %w", text, err)
		}
	}
	if len(c.ClusterListen) == 0 {
		problem("cluster.listen: at least one address is required")
	}
	if err := api.ValidateFactors(c.ReplicationMin, c.ReplicationMax); err != nil || c.ReplicationMin == 0 || c.ReplicationMax == 0 {
		problem("replication.min %d and replication.max %d: set both to -1, or to positive numbers with min at most max", c.ReplicationMin, c.ReplicationMax)
	}
	problems = append(problems, c.validateAllocator()...)
	problems = append(problems, c.validateExternalNode()...)
	problems = append(problems, c.validateNetwork()...)
	problems = append(problems, c.validateUnpins()...)
	if c.Voters < 1 || c.Voters%2 == 0 || c.Voters > 9 {
		problem("cluster.voters: %d; must be an odd number from 1 to 9", c.Voters)
	}
	if c.IPFSMount != "" && !filepath.IsAbs(c.IPFSMount) {
		problem("ipfs.mount: %q is not an absolute path such as /mnt/cluster", c.IPFSMount)
	}
	if c.GatewayPerClient < 0 {
		problem("ipfs.gateway_per_client: %d is negative; use 0 for no limit", c.GatewayPerClient)
	}
	if c.ConcurrentPins < 0 {
		problem("pins.concurrent: %d is negative", c.ConcurrentPins)
	}
	if (c.TLSCert == "") != (c.TLSKey == "") {
		problem("http.tls_cert and http.tls_key: set both or neither")
	}
	if c.FetchBytes > 0 && c.FetchBytes < 64<<10 {
		problem("pins.bytes_per_second: %d bytes; must be at least 64KiB, or 0 for no limit", c.FetchBytes)
	}
	problems = slices.Concat(problems, c.validateAccess(), c.validateTLSExcept())
	if c.UploadPause < time.Second {
		problem("http.upload_pause: %s; must be at least 1s", c.UploadPause)
	}
	problems = append(problems, c.validateRepair()...)
	problems = append(problems, c.validateBackup()...)
	problems = append(problems, c.validateProvide()...)
	switch c.LogLevel {
	case "debug", "info", "warn", "error":
	default:
		problem("log.level: %q; must be debug, info, warn or error", c.LogLevel)
	}
	if c.LogFormat != "text" && c.LogFormat != "json" {
		problem("log.format: %q; must be text or json", c.LogFormat)
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(c.Users)), func(user string) bool { return user == "" || c.Users[user] == "" }) {
		problem("http.users: user names and passwords must not be empty")
	}
	if !c.hasCredentials() && !c.Insecure {
		problems = append(problems, c.validateExposure()...)
	}
	return problems
}

// validateExternalNode checks ipfs.node and rejects settings that apply only to an embedded node.
func (c Config) validateExternalNode() []error {
	if c.IPFSNode == "" {
		if c.IPFSNodeAuth != "" {
			return []error{errors.New("ipfs.node_auth: applies only to an external node; set ipfs.node")}
		}
		return nil
	}
	var problems []error
	text, err := c.NodeURL()
	at, parseErr := url.Parse(text)
	switch {
	case err != nil || parseErr != nil || (at.Scheme != "http" && at.Scheme != "https" || at.Host == "") && (at.Scheme != "unix" || at.Path == ""):
		problems = append(problems, errors.New("ipfs.node: expected an address such as http://127.0.0.1:5001, https://ipfs.example or unix:///run/ipfs/api.sock"))
	case at.User != nil || at.Scheme != "unix" && strings.Contains(text, "@"):
		problems = append(problems, errors.New("ipfs.node: the address is shown to API users, so it must not contain a password; set ipfs.node_auth"))
	case at.Path != "" && at.Path != "/" && at.Scheme != "unix":
		problems = append(problems, fmt.Errorf("ipfs.node: remove the path %s from the address", at.Path))
	}
	for key, set := range map[string]bool{"ipfs.repo": c.IPFSRepo != "", "ipfs.storage_max": c.IPFSStorageMax != 0, "ipfs.mount": c.IPFSMount != "", "pins.bytes_per_second": c.FetchBytes != 0, "pins.max_size": c.PinMost != 0, "ipfs.gateway_listen": len(c.IPFSGatewayListen) > 0} {
		if set {
			problems = append(problems, fmt.Errorf("%s: applies only to an embedded node, but ipfs.node is set; configure the external node instead", key))
		}
	}
	return problems
}

func (c Config) validateUnpins() []error {
	if c.UnpinPercent >= 1 && c.UnpinPercent <= 100 && c.UnpinFree >= 1 && c.UnpinWindow >= time.Minute {
		return nil
	}
	return []error{fmt.Errorf("unpins.percent %d, unpins.free %d and unpins.window %s: "+
		"must be 1 to 100 (100: no limit), at least 1 and at least 1m", c.UnpinPercent, c.UnpinFree, c.UnpinWindow)}
}

// validateRepair checks the repair and scrub settings.
func (c Config) validateRepair() []error {
	var problems []error
	if c.BelowMinGrace < 0 || c.BelowMaxGrace < c.BelowMinGrace {
		problems = append(problems, fmt.Errorf("repair.below_max_grace %s must be at least repair.below_min_grace %s, and neither negative", c.BelowMaxGrace, c.BelowMinGrace))
	}
	if c.RebalanceAbove < 0 || c.RebalanceAbove > 0 && c.RebalanceAbove < 5 || c.RebalanceAbove > 100 {
		problems = append(problems, fmt.Errorf("repair.rebalance_above: %d; must be 5 to 100 percent, or 0 to disable", c.RebalanceAbove))
	}
	if c.RepairRate < 1 {
		problems = append(problems, fmt.Errorf("repair.pins_per_second: %d; must be at least 1", c.RepairRate))
	}
	if c.ScrubInterval != 0 && c.ScrubInterval < time.Hour {
		problems = append(problems, fmt.Errorf("scrub.interval: %s; must be at least 1h, or 0 for manual scrubs only", c.ScrubInterval))
	}
	if c.ScrubBytes < 1<<20 {
		problems = append(problems, fmt.Errorf("scrub.bytes_per_second: %d bytes; must be at least 1MiB", c.ScrubBytes))
	}
	return problems
}

func (c Config) validateProvide() []error {
	var problems []error
	if !slices.Contains([]string{"roots", "pinned", "all"}, c.IPFSProvide) {
		problems = append(problems, fmt.Errorf("ipfs.provide: %q; must be roots, pinned or all", c.IPFSProvide))
	}
	if c.ProvideInterval < time.Hour || c.ProvideInterval > 47*time.Hour {
		problems = append(problems, fmt.Errorf("ipfs.provide_interval: %s; must be 1h to 47h, because announcements expire after 48h", c.ProvideInterval))
	}
	if c.DiskReserve > 0 && c.DiskReserve < 64<<20 {
		problems = append(problems, fmt.Errorf("disk.reserve: %d bytes; must be at least 64MiB, which the Raft log may need at once, or 0 for none", c.DiskReserve))
	}
	return problems
}

func (c Config) validateBackup() []error {
	var problems []error
	if c.BackupInterval < time.Minute {
		problems = append(problems, fmt.Errorf("backup.interval: %s; must be at least 1m", c.BackupInterval))
	}
	if c.BackupKeep < 1 {
		problems = append(problems, fmt.Errorf("backup.keep: %d; must be at least 1", c.BackupKeep))
	}
	return problems
}

func (c Config) validateAllocator() []error {
	var problems []error
	if err := api.ValidateSpreadBy(c.SpreadBy); err != nil {
		problems = append(problems, fmt.Errorf("allocator.spread_by: %w", err))
	}
	if err := api.ValidateTags(c.Require); err != nil {
		problems = append(problems, fmt.Errorf("allocator.require: %w", err))
	}
	if err := api.ValidateTags(c.Avoid); err != nil {
		problems = append(problems, fmt.Errorf("allocator.avoid: %w", err))
	}
	return problems
}

// hasCredentials reports whether the HTTP APIs require authentication.
func (c Config) hasCredentials() bool { return len(c.Users) > 0 || c.ClientCA != "" }

// validateAccess checks access control: origins and domains that no browser would send, and
// authentication that no client could pass.
func (c Config) validateAccess() []error {
	var problems []error
	for key, list := range map[string][]string{"restapi.origins": c.RESTOrigins, "pinsvc.origins": c.PinsvcOrigins, "ipfsproxy.origins": c.ProxyOrigins} {
		for _, origin := range list {
			if origin == "*" && key == "ipfsproxy.origins" { // as in Kubo
				continue
			}
			if at, err := url.Parse(origin); err != nil || at.Scheme == "" || at.Host == "" || origin != at.Scheme+"://"+strings.ToLower(at.Host) {
				problems = append(problems, fmt.Errorf("%s: %q is not an origin such as https://console.example, without a path", key, origin))
			}
		}
	}
	if c.RESTSecret != "" && c.RESTSecret.Key() == nil {
		problems = append(problems, errors.New("restapi.libp2p_secret: expected 64 hexadecimal digits, such as the output of openssl rand -hex 32"))
	}
	for _, text := range c.RESTLibp2p {
		if addr, err := multiaddr.NewMultiaddr(text); err == nil && (len(addr) != 2 || addr[1].Protocol().Code != multiaddr.P_TCP) {
			problems = append(problems, fmt.Errorf("restapi.libp2p_listen: %s is not a TCP address such as /ip4/0.0.0.0/tcp/9098", text))
		}
	}
	if len(c.RESTLibp2p) > 0 && c.ClientCA != "" && len(c.Users) == 0 {
		problems = append(problems, errors.New("restapi.libp2p_listen: client certificates do not work over libp2p, so no client could authenticate; set http.users"))
	}
	if c.ClientCA != "" && c.TLSCert == "" {
		problems = append(problems, errors.New("http.client_ca: client certificates require TLS; set http.tls_cert and http.tls_key"))
	}
	if c.GatewayAuth && !c.hasCredentials() {
		problems = append(problems, errors.New("ipfs.gateway_auth: no credentials are configured; set http.users or http.client_ca"))
	}
	for _, domain := range c.GatewayDomains {
		if domain == "" || strings.ContainsAny(domain, "/*: ") || domain != strings.ToLower(domain) {
			problems = append(problems, fmt.Errorf("ipfs.gateway_domains: %q is not a domain such as dweb.example", domain))
		}
	}
	return problems
}

func (c Config) validateAddresses() []error {
	var problems []error
	for key, list := range map[string][]string{"cluster.listen": c.ClusterListen, "cluster.announce": c.ClusterAnnounce, "cluster.peer_addresses": c.PeerAddresses,
		"restapi.listen": c.RESTListen, "restapi.libp2p_listen": c.RESTLibp2p, "ipfsproxy.listen": c.ProxyListen, "pinsvc.listen": c.PinsvcListen,
		"ipfs.swarm": c.IPFSSwarm, "ipfs.announce": c.IPFSAnnounce, "ipfs.gateway_listen": c.IPFSGatewayListen} {
		for _, text := range list {
			if _, err := multiaddr.NewMultiaddr(text); err != nil {
				problems = append(problems, fmt.Errorf("%s: %q is not a multiaddr such as /ip4/127.0.0.1/tcp/9094: %w", key, text, err))
			}
		}
	}
	return problems
}

// validateExposure reports the HTTP APIs that other machines could use without credentials.
func (c Config) validateExposure() []error {
	var problems []error
	for _, l := range c.httpListeners() {
		for _, text := range l.addrs {
			if !onLoopback(text) && !l.secret {
				problems = append(problems, fmt.Errorf("%s: %s is reachable from other machines and requires no credentials; "+
					"set http.users%s, or http.insecure to allow this", l.key, text, l.orSecret()))
			}
		}
	}
	return problems
}

type listener struct {
	key      string
	addrs    []string
	encrypts bool // encrypted without a certificate
	secret   bool // protected by a shared secret
}

// orSecret names the alternative to credentials, if the listener has one.
func (l listener) orSecret() string {
	if l.encrypts {
		return " or restapi.libp2p_secret"
	}
	return ""
}

// httpListeners returns the listeners that need credentials. The read-only gateway is one only with
// ipfs.gateway_auth.
func (c Config) httpListeners() []listener {
	apis := []listener{{key: "restapi.listen", addrs: c.RESTListen}, {key: "ipfsproxy.listen", addrs: c.ProxyListen}, {key: "pinsvc.listen", addrs: c.PinsvcListen},
		{key: "restapi.libp2p_listen", addrs: c.RESTLibp2p, encrypts: true, secret: c.RESTSecret != ""}}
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
				out = append(out, fmt.Sprintf("%s: passwords cross the network in plain text to %s; remove the API from http.tls_except", l.key, text))
			case c.TLSCert == "" && !l.encrypts:
				out = append(out, fmt.Sprintf("%s: passwords cross the network in plain text to %s; "+
					"set http.tls_cert and http.tls_key, or use a reverse proxy with TLS", l.key, text))
			}
		}
	}
	for _, text := range c.IPFSGatewayListen {
		if !c.GatewayAuth && !onLoopback(text) {
			out = append(out, fmt.Sprintf("ipfs.gateway_listen: anyone who can reach %s can read the cluster's content; "+
				"set ipfs.gateway_auth to require credentials", text))
		}
	}
	return slices.Concat(out, c.gatewayWarnings(), c.networkWarnings())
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
