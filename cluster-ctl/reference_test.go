package main

import (
	"strconv"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

// TestPageCLI checks the cluster-ctl section of docs/reference/cli.md against the command tree.
func TestPageCLI(t *testing.T) {
	refdoc.CLI(t, "../docs/reference/cli.md", (&program{}).app(), commandGroups, [][]string{
		{strconv.Itoa(exitOK), "Success."},
		{strconv.Itoa(exitLocalError), "Invalid arguments, no connection to the peer, or another local error."},
		{strconv.Itoa(exitPeerError), "The peer returned an error."},
		{strconv.Itoa(exitUnknownCommand), "Unknown command."},
		{strconv.Itoa(exitTimeout), "`--wait-timeout` expired. The operation continues in the cluster."},
		{strconv.Itoa(exitCanceled), "Interrupted by Ctrl-C or SIGTERM."},
	})
}
