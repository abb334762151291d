package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/parse/listenaddr"
)

// checkSwarmPorts returns an error for each swarm address that is in use. libp2p sets SO_REUSEPORT
// and would silently share the port, and its connections, with the other process.
func checkSwarmPorts(c config.Config) error {
	var problems []error
	if c.IPFSNode != "" {
		c.IPFSSwarm = nil // an external node listens there itself
	}
	for _, swarm := range []struct {
		name string
		at   []string
	}{{"cluster.listen", c.ClusterListen}, {"ipfs.swarm", c.IPFSSwarm}} {
		for _, text := range swarm.at {
			if err := checkFree(text); err != nil && (swarm.name != "ipfs.swarm" || !lacksIPv6(text, err)) {
				problems = append(problems, fmt.Errorf("%s: cannot listen on %s: %w; is another peer running? Choose another address with %s",
					swarm.name, text, err, config.Variable(swarm.name)))
			}
		}
	}
	return errors.Join(problems...)
}

// lacksIPv6 reports whether listening on all IPv6 addresses failed because the machine has none. libp2p
// then uses the other addresses, and fails only if there is none.
func lacksIPv6(text string, err error) bool {
	return strings.HasPrefix(text, "/ip6/::/") &&
		(errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EPROTONOSUPPORT) || errors.Is(err, syscall.EADDRNOTAVAIL))
}

// checkFree briefly listens on a TCP or UDP address. Other addresses are left to libp2p.
func checkFree(text string) error {
	addr, err := multiaddr.NewMultiaddr(text)
	if err != nil {
		return err
	}
	if len(addr) < 2 {
		return nil
	}
	socket := addr[:2]
	switch socket[1].Protocol().Code {
	case multiaddr.P_TCP:
		l, err := manet.Listen(socket)
		if err != nil {
			return err
		}
		return l.Close()
	case multiaddr.P_UDP:
		l, err := manet.ListenPacket(socket)
		if err != nil {
			return err
		}
		return l.Close()
	}
	return nil
}

// checkSwarmTLS refuses a TLS address in ipfs.swarm at a peer's first start. A peer that has run before
// must still start after an upgrade, so it only gets the warning of config.Warnings.
func checkSwarmTLS(c config.Config, dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "raft")); err == nil || c.IPFSNode != "" {
		return nil
	}
	for _, text := range c.IPFSSwarm {
		if err := listenaddr.IPFS(text); errors.Is(err, listenaddr.ErrTLS) {
			return fmt.Errorf("ipfs.swarm: %w", err)
		}
	}
	return nil
}
