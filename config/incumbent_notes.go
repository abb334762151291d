package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// changesMeaning are settings without a counterpart that a user may have relied on, with
// the value at which none did.
var changesMeaning = map[string]struct{ plain, note string }{
	"CLUSTER_DISABLEREPINNING":             {"true", "disable_repinning: copies are always repaired here; repair.below_min_grace and repair.below_max_grace say when"},
	"CLUSTER_FOLLOWERMODE":                 {"false", "follower_mode: there are no followers here; every peer is a full member"},
	"CLUSTER_MDNSINTERVAL":                 {`"10s"`, "mdns_interval: peers are not looked for in the local network; members know one another's addresses"},
	"CLUSTER_PINONLYONTRUSTEDPEERS":        {"false", "pin_only_on_trusted_peers: every member is trusted here"},
	"CLUSTER_PINONLYONUNTRUSTEDPEERS":      {"false", "pin_only_on_untrusted_peers: every member is trusted here"},
	"CLUSTER_NOANNOUNCEMULTIADDRESS":       {"[]", "no_announce_multiaddress: name the addresses that shall be dialled in cluster.announce"},
	"CLUSTER_CRDT_TRUSTEDPEERS":            {`["*"]`, "trusted_peers: peers are admitted one by one, by tokens, and every member is trusted"},
	"CLUSTER_RESTAPI_CORSALLOWEDORIGINS":   {`["*"]`, "cors_allowed_origins: name the pages that you trust in restapi.origins; here they may do all that their users may, and not only read"},
	"CLUSTER_RESTAPI_HEADERS":              {"{}", "headers: answers have no further headers here; a reverse proxy can add them"},
	"CLUSTER_RESTAPI_HTTPLOGFILE":          {`""`, "http_log_file: requests are logged with the rest, at log.level debug"},
	"CLUSTER_RESTAPI_PRIVATEKEY":           {`""`, "private_key of restapi: over libp2p the REST API has the peer's own ID here; name that in --host"},
	"CLUSTER_PINSVCAPI_CORSALLOWEDORIGINS": {`["*"]`, "cors_allowed_origins of pinsvcapi: name the pages that you trust in pinsvc.origins"},
	"CLUSTER_SECRET":                       {`""`, "secret: not carried over; each peer is admitted by a join token instead"},
	"CLUSTER_IPFSHTTP_UNPINDISABLE":        {"false", "unpin_disable: not carried over. Here an unpin releases the content, and GC deletes it; pin with --protect what must stay"},
	"CLUSTER_IPFSHTTP_PINTIMEOUT":          {`"2m0s"`, "pin_timeout: not carried over; a fetch that makes no progress is retried with backoff, and 'cluster-ctl status' shows why"},
	"CLUSTER_METRICS_ENABLESTATS":          {"false", "enable_stats, prometheus_endpoint: metrics are always at /metrics of the REST API, under other names"},
	"CLUSTER_TRACING_ENABLETRACING":        {"false", "enable_tracing: there is no tracing here"},
}

// fileKey is a top-level key of a section of service.json.
type fileKey struct{ section, key string }

// noteDropped names every setting of service.json that was not carried over: with its own note if
// it changes what the peer does, and otherwise in one list per section.
func (t *takeover) noteDropped() {
	for name, was := range changesMeaning {
		if value, given := t.values[name]; given && string(value) != "null" && !sameJSON(value, was.plain) && !sameJSON(value, `"`+was.plain+`"`) {
			t.notes = append(t.notes, was.note)
			delete(t.keys, name)
		}
	}
	dropped := map[string][]string{}
	for name, at := range t.keys {
		if incumbent[name] == "" {
			dropped[at.section] = append(dropped[at.section], at.key)
		}
	}
	for _, section := range slices.Sorted(maps.Keys(dropped)) {
		slices.Sort(dropped[section])
		t.notes = append(t.notes, fmt.Sprintf("%s%s: %s", notCarried, section, strings.Join(dropped[section], ", ")))
	}
}

const notCarried = "without effect here, from "

// IPFSClusterVariables says what a takeover does with each variable ("NAME=value") that looks like a
// setting and is none of ours.
func IPFSClusterVariables(environment []string) (notes []string) {
	var read, dropped []string
	for _, entry := range environment {
		switch name, _, _ := strings.Cut(entry, "="); {
		case !strings.HasPrefix(name, "CLUSTER_") || isVariable(name) || injected.MatchString(name):
		case incumbent[name] != "" || name == "CLUSTER_ID" || name == "CLUSTER_PRIVATEKEY":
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
		notes = append(notes, notCarried+"the environment: "+strings.Join(dropped, ", ")+"; unset before the peer starts")
	}
	return notes
}
