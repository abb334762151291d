// Package reuse lets an add use the blocks that its destinations already have, so that they are not sent
// again. See docs/internals/decisions/block-transfer.md.
package reuse
