// Package inlinecid builds small DAG roots as identity CIDs, which contain their own data and need
// no stored block.
package inlinecid
