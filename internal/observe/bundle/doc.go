// Package bundle makes debug bundles: zip archives with the profiles, redacted settings and state of
// the peers. What cannot be collected is listed in the manifest, and does not fail the bundle.
package bundle
