// Package replace is the caller's side of replacing a pin. A caller names the version that retires and its
// successor; the leader removes it once the successor has enough copies (copies.Summary.MayReplace). See
// docs/internals/decisions/replace.md.
//
// held.go has what clusters below api.FallbackSince need instead.
package replace
