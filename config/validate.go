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

// Validate returns every problem of the settings, by name.
func (c Config) Validate() []error {
	problems := c.malformed()
	problem := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	for _, text := range c.IPFSAdmit {
		if _, err := peer.Decode(text); err != nil {
			problem("ipfs.admit: %q is not the peer ID of an IPFS node, such as 12D3KooW… (no address): %w", text, err)
		}
	}
	if len(c.ClusterListen) == 0 {
		problem("cluster.listen: a peer needs at least one address for its cluster")
	}
	if err := api.ValidateFactors(c.ReplicationMin, c.ReplicationMax); err != nil || c.ReplicationMin == 0 || c.ReplicationMax == 0 {
		problem("replication.min %d and replication.max %d: give both as -1, or as numbers with min at most max", c.ReplicationMin, c.ReplicationMax)
	}
	problems = append(problems, c.places()...)
	problems = append(problems, c.nodeElsewhere()...)
	problems = append(problems, c.networkProblems()...)
	problems = append(problems, c.unpins()...)
	if c.Voters < 1 || c.Voters%2 == 0 || c.Voters > 9 {
		problem("cluster.voters: %d; give an odd number from 1 to 9", c.Voters)
	}
	if c.IPFSMount != "" && !filepath.IsAbs(c.IPFSMount) {
		problem("ipfs.mount: %q is no absolute path, such as /mnt/cluster", c.IPFSMount)
	}
	if c.GatewayPerClient < 0 {
		problem("ipfs.gateway_per_client: %d is negative; 0 is no limit", c.GatewayPerClient)
	}
	if c.ConcurrentPins < 0 {
		problem("pins.concurrent: %d is negative", c.ConcurrentPins)
	}
	if (c.TLSCert == "") != (c.TLSKey == "") {
		problem("http.tls_cert and http.tls_key: give both or none")
	}
	if c.FetchBytes > 0 && c.FetchBytes < 64<<10 {
		problem("pins.bytes_per_second: %d bytes; give at least 64KiB, or 0 for no limit", c.FetchBytes)
	}
	problems = slices.Concat(problems, c.strangers(), c.tlsExceptions())
	if c.UploadPause < time.Second {
		problem("http.upload_pause: %s; give at least 1s", c.UploadPause)
	}
	problems = append(problems, c.repairs()...)
	problems = append(problems, c.backups()...)
	problems = append(problems, c.provides()...)
	switch c.LogLevel {
	case "debug", "info", "warn", "error":
	default:
		problem("log.level: %q; it is debug, info, warn or error", c.LogLevel)
	}
	if c.LogFormat != "text" && c.LogFormat != "json" {
		problem("log.format: %q; it is text or json", c.LogFormat)
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(c.Users)), func(user string) bool { return user == "" || c.Users[user] == "" }) {
		problem("http.users: user names and passwords must not be empty")
	}
	if !c.credentials() && !c.Insecure {
		problems = append(problems, c.exposed()...)
	}
	return problems
}

// nodeElsewhere tells of an address that is none, and of settings for the node that the
// peer does not have then.
func (c Config) nodeElsewhere() []error {
	if c.IPFSNode == "" {
		if c.IPFSNodeAuth != "" {
			return []error{errors.New("ipfs.node_auth: there is no node to show it to; set ipfs.node")}
		}
		return nil
	}
	var problems []error
	text, err := c.NodeURL()
	at, unread := url.Parse(text)
	switch {
	case err != nil || unread != nil || (at.Scheme != "http" && at.Scheme != "https" || at.Host == "") && (at.Scheme != "unix" || at.Path == ""):
		problems = append(problems, errors.New("ipfs.node: give an address such as http://127.0.0.1:5001, https://ipfs.example or unix:///run/ipfs/api.sock"))
	case at.User != nil || at.Scheme != "unix" && strings.Contains(text, "@"):
		problems = append(problems, errors.New("ipfs.node: an address is shown to others, so no password may be in it; set ipfs.node_auth"))
	case at.Path != "" && at.Path != "/" && at.Scheme != "unix":
		problems = append(problems, fmt.Errorf("ipfs.node: give the address without %s", at.Path))
	}
	for key, set := range map[string]bool{"ipfs.repo": c.IPFSRepo != "", "ipfs.storage_max": c.IPFSStorageMax != 0, "ipfs.mount": c.IPFSMount != "", "pins.bytes_per_second": c.FetchBytes != 0, "pins.max_size": c.PinMost != 0, "ipfs.gateway_listen": len(c.IPFSGatewayListen) > 0} {
		if set {
			problems = append(problems, fmt.Errorf("%s: this is for a node of the peer's own, and ipfs.node names one that runs elsewhere; set it there", key))
		}
	}
	return problems
}

// unpins tells of limits that would stop everybody.
func (c Config) unpins() []error {
	if c.UnpinPercent >= 1 && c.UnpinPercent <= 100 && c.UnpinFree >= 1 && c.UnpinWindow >= time.Minute {
		return nil
	}
	return []error{fmt.Errorf("unpins.percent %d, unpins.free %d and unpins.window %s: give 1 to 100 percent (100: no limit), at least 1 pin and at least 1m", c.UnpinPercent, c.UnpinFree, c.UnpinWindow)}
}

// repairs tells of copies that would move, or be looked at, too soon or never.
func (c Config) repairs() []error {
	var problems []error
	if c.BelowMinGrace < 0 || c.BelowMaxGrace < c.BelowMinGrace {
		problems = append(problems, fmt.Errorf("repair.below_max_grace %s must be at least repair.below_min_grace %s, and neither negative", c.BelowMaxGrace, c.BelowMinGrace))
	}
	if c.RebalanceAbove < 0 || c.RebalanceAbove > 0 && c.RebalanceAbove < 5 || c.RebalanceAbove > 100 {
		problems = append(problems, fmt.Errorf("repair.rebalance_above: %d; give 5 to 100 percent, or 0 for never", c.RebalanceAbove))
	}
	if c.RepairRate < 1 {
		problems = append(problems, fmt.Errorf("repair.pins_per_second: %d; give at least 1", c.RepairRate))
	}
	if c.ScrubInterval != 0 && c.ScrubInterval < time.Hour {
		problems = append(problems, fmt.Errorf("scrub.interval: %s; give at least 1h, or 0 for scrubs that somebody starts alone", c.ScrubInterval))
	}
	if c.ScrubBytes < 1<<20 {
		problems = append(problems, fmt.Errorf("scrub.bytes_per_second: %d bytes; give at least 1MiB", c.ScrubBytes))
	}
	return problems
}

// provides tells of announcements that nobody knows or that end too soon, and of a reserve
// that is too small.
func (c Config) provides() []error {
	var problems []error
	if !slices.Contains([]string{"roots", "pinned", "all"}, c.IPFSProvide) {
		problems = append(problems, fmt.Errorf("ipfs.provide: %q; it is roots, pinned or all", c.IPFSProvide))
	}
	if c.ProvideInterval < time.Hour || c.ProvideInterval > 47*time.Hour {
		problems = append(problems, fmt.Errorf("ipfs.provide_interval: %s; give 1h to 47h, as others forget an announcement after 48h", c.ProvideInterval))
	}
	if c.DiskReserve > 0 && c.DiskReserve < 64<<20 {
		problems = append(problems, fmt.Errorf("disk.reserve: %d bytes; give at least 64MiB, which the log may need at once, or 0 for none", c.DiskReserve))
	}
	return problems
}

// backups tells of backups that would be too many or none.
func (c Config) backups() []error {
	var problems []error
	if c.BackupInterval < time.Minute {
		problems = append(problems, fmt.Errorf("backup.interval: %s; give at least 1m", c.BackupInterval))
	}
	if c.BackupKeep < 1 {
		problems = append(problems, fmt.Errorf("backup.keep: %d; keep at least one", c.BackupKeep))
	}
	return problems
}

// places tells of tags that can be none.
func (c Config) places() []error {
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

// credentials says whether the HTTP APIs ask for any.
func (c Config) credentials() bool { return len(c.Users) > 0 || c.ClientCA != "" }

// strangers tells of settings about who may use the APIs and the gateway that have no
// sense: web pages and domains as no browser sends them, credentials that nobody has.
func (c Config) strangers() []error {
	var problems []error
	for key, list := range map[string][]string{"restapi.origins": c.RESTOrigins, "pinsvc.origins": c.PinsvcOrigins, "ipfsproxy.origins": c.ProxyOrigins} {
		for _, origin := range list {
			if origin == "*" && key == "ipfsproxy.origins" { // as Kubo has it
				continue
			}
			if at, err := url.Parse(origin); err != nil || at.Scheme == "" || at.Host == "" || origin != at.Scheme+"://"+strings.ToLower(at.Host) {
				problems = append(problems, fmt.Errorf("%s: %q is not an origin such as https://console.example, without a path", key, origin))
			}
		}
	}
	if c.RESTSecret != "" && c.RESTSecret.Key() == nil {
		problems = append(problems, errors.New("restapi.libp2p_secret: 64 hexadecimal digits are expected, such as openssl rand -hex 32 prints"))
	}
	for _, text := range c.RESTLibp2p {
		if addr, err := multiaddr.NewMultiaddr(text); err == nil && (len(addr) != 2 || addr[1].Protocol().Code != multiaddr.P_TCP) {
			problems = append(problems, fmt.Errorf("restapi.libp2p_listen: %s is not a TCP address such as /ip4/0.0.0.0/tcp/9098", text))
		}
	}
	if len(c.RESTLibp2p) > 0 && c.ClientCA != "" && len(c.Users) == 0 {
		problems = append(problems, errors.New("restapi.libp2p_listen: clients show no certificates there, so nobody could use it; set http.users"))
	}
	if c.ClientCA != "" && c.TLSCert == "" {
		problems = append(problems, errors.New("http.client_ca: clients show certificates over TLS only; set http.tls_cert and http.tls_key"))
	}
	if c.GatewayAuth && !c.credentials() {
		problems = append(problems, errors.New("ipfs.gateway_auth: nobody has credentials; set http.users or http.client_ca"))
	}
	for _, domain := range c.GatewayDomains {
		if domain == "" || strings.ContainsAny(domain, "/*: ") || domain != strings.ToLower(domain) {
			problems = append(problems, fmt.Errorf("ipfs.gateway_domains: %q is not a name such as dweb.example", domain))
		}
	}
	return problems
}

// malformed tells of addresses that are none.
func (c Config) malformed() []error {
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

// exposed tells of the HTTP APIs that anybody on the network could use.
func (c Config) exposed() []error {
	var problems []error
	for _, l := range c.httpListeners() {
		for _, text := range l.addrs {
			if !onLoopback(text) && !l.secret {
				problems = append(problems, fmt.Errorf("%s: %s is reachable from other machines and asks for no credentials; set http.users%s, or http.insecure if that is really wanted", l.key, text, l.orSecret()))
			}
		}
	}
	return problems
}

type listener struct {
	key      string
	addrs    []string
	encrypts bool // without a certificate
	secret   bool // only who knows it is heard
}

// orSecret names what does as well as credentials.
func (l listener) orSecret() string {
	if l.encrypts {
		return " or restapi.libp2p_secret"
	}
	return ""
}

// httpListeners are those of the APIs. The gateway changes nothing, and is public.
func (c Config) httpListeners() []listener {
	apis := []listener{{key: "restapi.listen", addrs: c.RESTListen}, {key: "ipfsproxy.listen", addrs: c.ProxyListen}, {key: "pinsvc.listen", addrs: c.PinsvcListen},
		{key: "restapi.libp2p_listen", addrs: c.RESTLibp2p, encrypts: true, secret: c.RESTSecret != ""}}
	if c.GatewayAuth {
		apis = append(apis, listener{key: "ipfs.gateway_listen", addrs: c.IPFSGatewayListen})
	}
	return apis
}

// Warnings are what is allowed and yet worth a word at every start.
func (c Config) Warnings() []string {
	out := slices.Clone(c.ambiguities)
	for _, l := range c.httpListeners() {
		for _, text := range l.addrs {
			switch {
			case onLoopback(text):
			case !c.credentials() && !l.secret:
				out = append(out, fmt.Sprintf("%s: whoever reaches %s may use it: there are no credentials", l.key, text))
			case c.TLSCert != "" && !c.ServesTLS(l.key[:len(l.key)-len(".listen")]):
				out = append(out, fmt.Sprintf("%s: passwords cross the network in plain text to %s; take the API out of http.tls_except", l.key, text))
			case c.TLSCert == "" && !l.encrypts:
				out = append(out, fmt.Sprintf("%s: passwords cross the network in plain text to %s; set http.tls_cert and http.tls_key, or put a reverse proxy with TLS before it", l.key, text))
			}
		}
	}
	for _, text := range c.IPFSGatewayListen {
		if !c.GatewayAuth && !onLoopback(text) {
			out = append(out, fmt.Sprintf("ipfs.gateway_listen: whoever reaches %s can read what the cluster has; set ipfs.gateway_auth if that is not meant", text))
		}
	}
	return slices.Concat(out, c.gatewayWarnings(), c.networkWarnings())
}

// onLoopback says whether only this machine can reach an address. What cannot
// be parsed is reported elsewhere.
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
