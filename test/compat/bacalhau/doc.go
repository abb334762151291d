// Package bacalhau runs a real Bacalhau against a cluster; see docs/guides/bacalhau.md.
//
// It is a separate module because Bacalhau, its tool, has hundreds of dependencies. The Go files import
// none of them, so that vetting the module downloads and compiles nothing.
package bacalhau
