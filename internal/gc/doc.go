// Package gc decides what a peer's GC must keep: List names the pins whose blocks stay, and
// Guard keeps unpinned content while an incomplete pin may link to it.
package gc
