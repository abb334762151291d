package main

import "github.com/holdfast-ipfs/holdfast/internal/util/cliutil"

// flagAdvice covers the common flags of ipfs, aws and restic.
var flagAdvice = []cliutil.FlagAdvice{
	{Flag: "json", Advice: "use --enc json"},
	{Flag: "output", Advice: "choose a format with --enc, or redirect the output to a file"},
	{Command: "pin ls", Flag: "type", Advice: "'cluster-ctl pin ls' lists recursive and direct pins together, and --enc csv shows the mode of each"},
	{Command: "add", Flag: "only-hash", Advice: "'ipfs add --only-hash' computes the same CID without a cluster"},
	{Command: "sync", Flag: "delete", Advice: "omit it, because each version has only the files that the directory has now"},
}

// suggestions covers what users of ipfs, aws and restic type. Typos, synonyms such as "list" for "ls",
// and subcommands without their group need no entry.
var suggestions = cliutil.Suggestions{
	// Content.
	{Typed: "rm, remove, delete, del, unpin, s3 rm, files rm, block rm, pin remote rm, s3api delete-object",
		Advice: "try 'cluster-ctl pin rm CID'"},
	{Typed: "list, pins, find, search, s3 ls, files ls, refs, pin remote ls, s3api list-objects, s3api list-objects-v2",
		Advice: "'cluster-ctl pin ls' lists the pins, and 'cluster-ctl ls CID' the files in one"},
	{Typed: "cp, copy, s3 cp, files cp", Advice: "upload with 'cluster-ctl add PATH', or download with 'cluster-ctl get CID'"},
	{Typed: "s3, s3api, files",
		Advice: "upload with 'cluster-ctl add PATH', list with 'cluster-ctl pin ls', or download with 'cluster-ctl get CID'"},
	{Typed: "put, push, upload *, files write, s3api put-object", Advice: "upload with 'cluster-ctl add PATH'"},
	{Typed: "download, pull, fetch, s3api get-object", Advice: "try 'cluster-ctl get CID'"},
	{Typed: "dump, read, files read", Advice: "try 'cluster-ctl cat CID'"},
	{Typed: "s3 sync, rsync, mirror", Advice: "try 'cluster-ctl sync DIR --name NAME'"},
	{Typed: "presign, s3 presign, share",
		Advice: "try 'cluster-ctl download-link create CID', or 'cluster-ctl upload-url create' for an upload"},
	{Typed: "pin remote, pin *", Advice: "pin with 'cluster-ctl pin add CID'"},
	{Typed: "pin status, stat, dag stat, files stat, block stat, routing findprovs, s3api head-object",
		Advice: "try 'cluster-ctl status CID'"},
	{Typed: "mv, rename, s3 mv, files mv, pin mv, pin rename",
		Advice: "to rename a pin, repeat 'cluster-ctl pin add CID --name NAME' with its other options"},
	{Typed: "dag export", Advice: "try 'cluster-ctl get --format car CID'"},
	{Typed: "dag import", Advice: "try 'cluster-ctl add --format car FILE'"},
	{Typed: "import, pin import", Advice: "'cluster-ctl import-pins' imports pins, and 'cluster-ctl add --format car FILE' a CAR file"},
	{Typed: "export, backup export, pin export, pinset export",
		Advice: "'cluster-ctl get --format car CID' exports content, and 'cluster-ctl pin ls --enc json' the list of pins"},

	// Sites and names.
	{Typed: "publish, pin publish, deploy, site, website, s3 website", Advice: "publish a site with '" + publishSite + "'"},
	{Typed: "key gen", Advice: "try 'cluster-ctl name create LABEL'"},
	{Typed: "key list, key ls, resolve, name resolve", Advice: "'cluster-ctl name ls' lists the IPNS names with their targets"},
	{Typed: "key, ipns", Advice: "'cluster-ctl name' manages IPNS names and their keys"},

	// Backups and checks.
	{Typed: "restore, undelete, undo, pin restore",
		Advice: "'cluster-ctl trash restore' undoes an unpin, and 'cluster-ctl backup restore' restores from a backup"},
	{Typed: "snapshot, backup init, backup create, restic init, backup *",
		Advice: "back up the cluster with '" + backUp + "', or upload local files with 'cluster-ctl sync DIR --name NAME'"},
	{Typed: "trash rm, trash delete, trash empty", Advice: "try 'cluster-ctl trash purge'"},
	{Typed: "snapshots, backup snapshots", Advice: "try 'cluster-ctl backup ls'"},
	{Typed: "forget, prune, backup forget, backup rm, backup delete", Advice: "'cluster-ctl backup prune' removes old snapshots"},
	{Typed: "restic check", Advice: "try 'cluster-ctl backup verify'"},
	{Typed: "restic restore", Advice: "try 'cluster-ctl backup restore'"},
	{Typed: "check, verify", Advice: "check the cluster with 'cluster-ctl health check', or a backup with 'cluster-ctl backup verify'"},
	{Typed: "pin verify, repo verify, fsck", Advice: "try 'cluster-ctl scrub start'"},
	{Typed: "repo gc", Advice: "try 'cluster-ctl ipfs gc'"},

	// Customers and credentials.
	{Typed: "configure, auth, signin, sso login, pin remote service", Advice: "try 'cluster-ctl login NAME --host ADDRESS'"},
	{Typed: "whoami, context, profile, clusters, switch, use, configure list, configure list-profiles, sts get-caller-identity",
		Advice: "'cluster-ctl login' lists the saved clusters, and 'cluster-ctl login NAME' switches to one"},
	{Typed: "mb, s3 mb, s3api create-bucket", Advice: "try 'cluster-ctl namespace create NAME'"},
	{Typed: "rb, s3 rb, s3api delete-bucket", Advice: "try 'cluster-ctl namespace rm NAME'"},
	{Typed: "bucket, customer, tenant, user, quota, iam, s3api list-buckets",
		Advice: "'cluster-ctl namespace' manages customers, and 'cluster-ctl token' their credentials"},
	{Typed: "du, df, stats, repo stat, bill, billing", Advice: "try 'cluster-ctl usage'"},
	{Typed: "block, ban, takedown, blocklist, denylist", Advice: "block content with '" + blockContent + "'"},
	{Typed: "block get, dag get, dag",
		Advice: "read a file with 'cluster-ctl cat CID', or its blocks with 'cluster-ctl get --format car CID'"},
	{Typed: "block put, dag put", Advice: "upload blocks with 'cluster-ctl add --format car FILE'"},
	{Typed: "unblock", Advice: "try 'cluster-ctl deny rm CID'"},

	// Peers.
	{Typed: "swarm, nodes, members", Advice: "try 'cluster-ctl peers ls'"},
	{Typed: "info", Advice: "try 'cluster-ctl id' or 'cluster-ctl health check'"},
	{Typed: "stats bw", Advice: "try 'cluster-ctl health bandwidth'"},
	{Typed: "log, logs", Advice: "try 'cluster-ctl events' or 'cluster-ctl audit'"},
	{Typed: "diag", Advice: "try 'cluster-ctl debug bundle'"},
	{Typed: "init", Advice: "create a cluster with 'cluster-service init', or connect to one with 'cluster-ctl login NAME --host ADDRESS'"},
	{Typed: "join, peers add, peers join",
		Advice: "run 'cluster-service token create' on a peer, and 'cluster-service join TOKEN' on the new machine"},
	{Typed: "daemon", Advice: "try 'cluster-service daemon'"},
	{Typed: "dev", Advice: "try 'cluster-service dev'"},
	{Typed: "mount", Advice: "try 'cluster-service mount'"},
	{Typed: "state", Advice: "try 'cluster-service state'"},
}
