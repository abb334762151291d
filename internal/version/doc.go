// Package version reports the release and commit that a binary was built from.
package version
