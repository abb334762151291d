package main

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

// TestPageCLI checks the cluster-service section of docs/reference/cli.md against the command tree.
func TestPageCLI(t *testing.T) {
	refdoc.CLI(t, "../docs/reference/cli.md", program{}.app(), commandGroups, [][]string{
		{"0", "Success, including a graceful shutdown of the daemon."},
		{"1", "Any error. The message is printed to stderr."},
	})
}
