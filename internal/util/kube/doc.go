// Package kube queries the Kubernetes API to find out whether the peer's pod is being removed
// permanently by a StatefulSet scale-down.
package kube
