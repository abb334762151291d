// Package claims reads the claims on a CID and derives its pin from them. A claim is one
// namespace's request to pin the CID. All leader code that changes a claim builds its command here.
// See docs/internals/decisions/namespaces.md.
package claims
