package main

import "github.com/holdfast-ipfs/holdfast/internal/util/cliutil"

// commandGroups orders the top-level commands in the help and the reference.
var commandGroups = []cliutil.Group{
	{Title: "Everyday", Commands: []string{"dev", "daemon", "health", "config"}},
	{Title: "Setup", Commands: []string{"init", "token", "join", "leave", "secret"}},
	{Title: "Recovery", Commands: []string{"state", "recover"}},
	{Title: "Other", Commands: []string{"mount", "unmount", "version", "completion"}},
}

// suggestions covers other tools' words for these commands, and the jobs that belong to cluster-ctl.
var suggestions = cliutil.Suggestions{
	{Typed: "start, run, serve, server", Advice: "try 'cluster-service daemon'"},
	{Typed: "status", Advice: "check this peer with 'cluster-service health', or the cluster with 'cluster-ctl health check'"},
	{Typed: "configure, settings", Advice: "try 'cluster-service config show'"},
	{Typed: "add, upload, cp", Advice: "try 'cluster-ctl add PATH'"},
	{Typed: "get, cat, download", Advice: "try 'cluster-ctl get CID'"},
	{Typed: "pin, ls, list, rm, unpin", Advice: "'cluster-ctl pin' adds, lists and removes pins"},
	{Typed: "sync, publish", Advice: "publish a site with 'cluster-ctl sync DIR --name NAME --publish LABEL'"},
	{Typed: "peers, swarm, id", Advice: "try 'cluster-ctl peers ls'"},
	{Typed: "backup, snapshot, state backup", Advice: "back up the cluster with 'cluster-ctl backup schedule set'"},
	{Typed: "restore, state restore",
		Advice: "restore a backup with 'cluster-ctl backup restore', or an export with 'cluster-service state import'"},
	{Typed: "token ls, token list, token revoke", Advice: "'cluster-ctl token' manages API tokens"},
}
