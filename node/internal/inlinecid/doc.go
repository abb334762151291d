// Package inlinecid makes DAG roots that lie in their own CIDs, and so need no block.
package inlinecid
