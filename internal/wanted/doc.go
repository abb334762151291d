// Package wanted lists the pins of the cluster whose blocks a peer's collection of garbage must leave alone.
package wanted
