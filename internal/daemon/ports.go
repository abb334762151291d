package daemon

import (
	"errors"
	"fmt"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/config"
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
			if err := checkFree(text); err != nil {
				problems = append(problems, fmt.Errorf("%s: cannot listen on %s: %w; is another peer running? Choose another address with %s",
					swarm.name, text, err, config.Variable(swarm.name)))
			}
		}
	}
	return errors.Join(problems...)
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
