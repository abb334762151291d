// Package providers looks up the nodes that have the content of a pin, and connects to them.
//
// Bitswap looks up only missing blocks, eight at a time and in one queue. But providers may announce only roots,
// and a lookup that finds nothing takes seconds. So each fetch has a Search, which also looks up its root, and
// the searches of all namespaces share the slots of a queue.
package providers
