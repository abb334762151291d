// Package source supplies a content backup from one peer: the export of its pinset, the secrets, and the blocks
// of all members. The cluster's schedule calls it directly, and cluster-ctl through its routes.
package source
