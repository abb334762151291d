package nodeseam

// Swarm holds the settings of an embedded node's swarm that its exported Config lacks.
type Swarm struct {
	// AppendAnnounce lists multiaddrs to announce besides the others. A host without a port stands for all ports of the node.
	AppendAnnounce []string
	// FilterPrivate keeps the node from announcing private addresses, and from dialling them except for members and configured nodes.
	FilterPrivate bool
	// NoPortMapping keeps a public node from asking its router to forward ports.
	NoPortMapping bool
}
