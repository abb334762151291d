// Package kube finds out whether Kubernetes takes the pod that a peer runs in away for good.
package kube
