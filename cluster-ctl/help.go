package main

import (
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

// commandGroups orders the top-level commands in the help and the reference.
var commandGroups = []cliutil.Group{
	{Title: "Everyday", Commands: []string{"add", "sync", "get", "cat", "ls", "pin", "status", "trash", "login", "logout"}},
	{Title: "Sharing", Commands: []string{"name", "download-link", "upload-url", "dist", "pinset"}},
	{Title: "Import", Commands: []string{"import-pins", "follow", "orbitdb", "upload"}},
	{Title: "Customer", Commands: []string{"namespace", "token", "usage", "deny", "audit"}},
	{Title: "Cluster", Commands: []string{"health", "peers", "config", "secret", "backup", "maintenance", "disks", "ipfs"}},
	{Title: "Replication", Commands: []string{"recover", "repair", "scrub", "proof", "rebalance", "policy", "allocations"}},
	{Title: "Monitoring", Commands: []string{"events", "webhook", "changes", "workers", "debug", "bench"}},
	{Title: "Other", Commands: []string{
		"id", "version", "completion",
	}},
}

// The recommended way to do each job that several commands can do.
const (
	publishSite  = "cluster-ctl sync DIR --name NAME --publish LABEL"
	backUp       = "cluster-ctl backup schedule set --target TARGET --every 24h --recipient KEY"
	blockContent = "cluster-ctl deny add URL --reason TEXT"

	recommendedHelp = "To publish a site, create its IPNS name once, and sync after each change:\n  cluster-ctl name create LABEL\n  " + publishSite +
		"\n\nTo back up the cluster:\n  " + backUp + "\n\nTo block content:\n  " + blockContent
)

// otherWays lists the commands that users may take for the recommended way, with the sentence that points there.
var otherWays = []struct {
	commands []string
	pointer  string
}{
	{[]string{"add", "pin update", "name create", "name publish", "dist publish", "pinset publish"}, "To publish a website, use '" + publishSite + "'."},
	{[]string{"backup run"}, "For regular backups, use '" + backUp + "'."},
	{[]string{"pin rm", "namespace suspend"}, "To block content, use '" + blockContent + "'."},
}

// pointToRecommendedWays ends the descriptions of otherWays with their pointers.
func pointToRecommendedWays(app *cli.App) {
	for _, way := range otherWays {
		for _, name := range way.commands {
			command, _ := cliutil.Find(app.Commands, strings.Fields(name))
			command.Description += "\n\n" + way.pointer
		}
	}
}
