package contract

// Capability names a feature that some kinds of node lack. Every node supports everything not
// listed here.
type Capability string

// Capabilities that a node may lack. remote.Lacks lists those missing from an external node.
const (
	CollectBesideFetch Capability = "collect beside fetches" // GC and fetches do not block each other
	KeepWanted         Capability = "keep what is wanted"    // GC keeps the blocks of pins that are allocated to the peer but not pinned yet
	BoundSpace         Capability = "bound space"            // writes beyond the storage limit are rejected
	FindDamage         Capability = "find damage"            // blocks are verified on every read, and corrupt ones repaired
	KeepLevels         Capability = "keep some levels"       // pins can be limited to a depth
	LeavePins          Capability = "leave pins"             // leftover cluster pins can be listed and converted to user pins
	Mounts             Capability = "mount"                  // content can be mounted with FUSE
	ServeGateway       Capability = "serve a gateway"        // the peer's gateway serves the node's content
)
