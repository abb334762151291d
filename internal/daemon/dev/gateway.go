package dev

import (
	"fmt"
	"net"
)

// gatewayPort is the port of the first peer's gateway. Kubo's 8080 is left to the developer's own servers.
const gatewayPort = 9099

// addGateways gives each peer with an embedded node a gateway on loopback. If its port is in use, it
// gets any free one.
func (c *Cluster) addGateways() error {
	for k := range c.cfgs {
		cfg := &c.cfgs[k]
		if !c.opts.Gateway || cfg.IPFSNode != "" {
			continue
		}
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", gatewayPort+PortStep*k+c.opts.Shift))
		if err != nil {
			if l, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
				return fmt.Errorf("find a port for the gateway: %w; --no-gateway runs without one", err)
			}
		}
		defer l.Close() // only at the end, so that no two peers get the same port
		cfg.IPFSGatewayListen = []string{fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", l.Addr().(*net.TCPAddr).Port)}
		c.peers[k].Gateway = scheme(*cfg, "ipfs.gateway") + "://" + l.Addr().String()
		if len(cfg.GatewayURLs) == 0 {
			cfg.GatewayURLs = []string{c.peers[0].Gateway} // peers raise an alert if this setting differs
		}
	}
	return nil
}
