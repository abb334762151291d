// Package ops declares the operations of the cluster, and the parameters of the REST routes that are not plain
// JSON. The client imports it, so it holds no handlers.
package ops
