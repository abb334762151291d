package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// droppedSettings are IPFS Cluster settings that have no equivalent and that a user may rely on.
// The note is shown unless the setting has its default value.
var droppedSettings = map[string]struct{ defaultValue, note string }{
	"CLUSTER_DISABLEREPINNING":             {"true", "disable_repinning: replicas are always repaired; repair.below_min_grace and repair.below_max_grace control when"},
	"CLUSTER_FOLLOWERMODE":                 {"false", "follower_mode: not supported; every peer is a full member"},
	"CLUSTER_MDNSINTERVAL":                 {`"10s"`, "mdns_interval: mDNS discovery is not used; members know each other's addresses"},
	"CLUSTER_PINONLYONTRUSTEDPEERS":        {"false", "pin_only_on_trusted_peers: every member is trusted"},
	"CLUSTER_PINONLYONUNTRUSTEDPEERS":      {"false", "pin_only_on_untrusted_peers: every member is trusted"},
	"CLUSTER_NOANNOUNCEMULTIADDRESS":       {"[]", "no_announce_multiaddress: list the addresses to advertise in cluster.announce instead"},
	"CLUSTER_CRDT_TRUSTEDPEERS":            {`["*"]`, "trusted_peers: peers are admitted one by one, by tokens, and every member is trusted"},
	"CLUSTER_RESTAPI_CORSALLOWEDORIGINS":   {`["*"]`, "cors_allowed_origins: list trusted origins in restapi.origins; they get their user's full access, not only read access"},
	"CLUSTER_RESTAPI_HEADERS":              {"{}", "headers: custom response headers are not supported; a reverse proxy can add them"},
	"CLUSTER_RESTAPI_HTTPLOGFILE":          {`""`, "http_log_file: requests go to the main log, at log.level debug"},
	"CLUSTER_RESTAPI_PRIVATEKEY":           {`""`, "private_key of restapi: over libp2p the REST API uses the peer's own ID; use that ID in --host"},
	"CLUSTER_PINSVCAPI_CORSALLOWEDORIGINS": {`["*"]`, "cors_allowed_origins of pinsvcapi: list trusted origins in pinsvc.origins"},
	"CLUSTER_SECRET":                       {`""`, "secret: not carried over; each peer is admitted by a join token instead"},
	"CLUSTER_IPFSHTTP_UNPINDISABLE":        {"false", "unpin_disable: not carried over; an unpin releases the content and GC deletes it, so use --protect on pins that must stay"},
	"CLUSTER_IPFSHTTP_PINTIMEOUT":          {`"2m0s"`, "pin_timeout: not carried over; a fetch that makes no progress is retried with backoff, and 'cluster-ctl status' shows why"},
	"CLUSTER_METRICS_ENABLESTATS":          {"false", "enable_stats, prometheus_endpoint: metrics are always at /metrics of the REST API, under other names"},
	"CLUSTER_TRACING_ENABLETRACING":        {"false", "enable_tracing: tracing is not supported"},
}

// fileKey is a top-level key of a section of service.json.
type fileKey struct{ section, key string }

// noteDropped names every setting of service.json that was not carried over: with its own note if
// it changes what the peer does, and otherwise in one list per section.
func (t *migration) noteDropped() {
	for name, was := range droppedSettings {
		if value, given := t.values[name]; given && string(value) != "null" && !sameJSON(value, was.defaultValue) && !sameJSON(value, `"`+was.defaultValue+`"`) {
			t.notes = append(t.notes, was.note)
			delete(t.keys, name)
		}
	}
	dropped := map[string][]string{}
	for name, at := range t.keys {
		if ipfsClusterKeys[name] == "" {
			dropped[at.section] = append(dropped[at.section], at.key)
		}
	}
	for _, section := range slices.Sorted(maps.Keys(dropped)) {
		slices.Sort(dropped[section])
		t.notes = append(t.notes, fmt.Sprintf("%s%s: %s", ignoredPrefix, section, strings.Join(dropped[section], ", ")))
	}
}

const ignoredPrefix = "ignored, from "

// IPFSClusterVariables returns notes on how a migration treats the CLUSTER_ variables
// ("NAME=value") that are not Holdfast settings.
func IPFSClusterVariables(environment []string) (notes []string) {
	var read, dropped []string
	for _, entry := range environment {
		switch name, _, _ := strings.Cut(entry, "="); {
		case !strings.HasPrefix(name, "CLUSTER_") || isVariable(name) || injectedByKubernetes.MatchString(name):
		case ipfsClusterKeys[name] != "" || name == "CLUSTER_ID" || name == "CLUSTER_PRIVATEKEY":
			read = append(read, name)
		default:
			dropped = append(dropped, name)
		}
	}
	slices.Sort(read)
	slices.Sort(dropped)
	if len(read) > 0 {
		notes = append(notes, strings.Join(read, ", ")+": read by this command only; unset before the peer starts")
	}
	if len(dropped) > 0 {
		notes = append(notes, ignoredPrefix+"the environment: "+strings.Join(dropped, ", ")+"; unset before the peer starts")
	}
	return notes
}
