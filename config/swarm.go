package config

import "github.com/holdfast-ipfs/holdfast/internal/parse/listenaddr"

// swarmWarnings names the listen addresses that the swarms skip.
func (c Config) swarmWarnings() (out []string) {
	for _, text := range c.ClusterListen {
		if err := listenaddr.Cluster(text); err != nil {
			out = append(out, "cluster.listen: "+err.Error())
		}
	}
	for _, text := range c.IPFSSwarm {
		if err := listenaddr.IPFS(text); err != nil && c.IPFSNode == "" {
			out = append(out, "ipfs.swarm: "+err.Error())
		}
	}
	return out
}
