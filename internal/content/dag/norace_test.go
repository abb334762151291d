//go:build !race

package dag

const raced = false
