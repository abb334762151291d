// Package proving runs storage proofs: peers challenge each other to prove that they have the
// blocks of the pins they report as pinned. The leader rechecks failures, and repair replaces the
// copies that keep failing. See docs/internals/decisions/storage-proofs.md.
package proving
