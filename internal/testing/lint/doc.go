// Package lint checks the project rules that go vet and staticcheck do not know: import layers,
// pure packages, invariants and links in the manual. Its tests apply the rules to the tree.
package lint
