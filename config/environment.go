package config

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
)

// otherVariables are the CLUSTER_ variables that the programs read and that are not settings.
var otherVariables = []string{"CLUSTER_DIR", "CLUSTER_INIT", "CLUSTER_FOUNDER", "CLUSTER_JOIN", "CLUSTER_SECRET", "CLUSTER_SECRET_FILE",
	"CLUSTER_CREDENTIALS", "CLUSTER_CREDENTIALS_FILE", "CLUSTER_TOKEN", "CLUSTER_CTL_HOST", "CLUSTER_CTL_SECRET", "CLUSTER_IMPORT_TOKEN",
	"CLUSTER_NAMESPACE", "CLUSTER_CTL_CLUSTER", "CLUSTER_CTL_BACKUP_TARGET", "CLUSTER_CTL_BACKUP_CACHE",
	"CLUSTER_DIST_SITE", "CLUSTER_DIST_PASSWORD", "CLUSTER_DIST_SECRET_KEY_FILE"}

// ipfsClusterKeys maps IPFS Cluster's variables to Holdfast's settings. An empty key means that
// there is no equivalent.
var ipfsClusterKeys = map[string]string{
	"CLUSTER_LISTENMULTIADDRESS":                   "cluster.listen",
	"CLUSTER_ANNOUNCEMULTIADDRESS":                 "cluster.announce",
	"CLUSTER_PEERNAME":                             "peername",
	"CLUSTER_PEERADDRESSES":                        "cluster.peer_addresses",
	"CLUSTER_LEAVEONSHUTDOWN":                      "cluster.leave_on_shutdown",
	"CLUSTER_REPLICATIONFACTORMIN":                 "replication.min",
	"CLUSTER_REPLICATIONFACTORMAX":                 "replication.max",
	"CLUSTER_RAFT_HEARTBEATTIMEOUT":                "raft.heartbeat_timeout",
	"CLUSTER_RAFT_ELECTIONTIMEOUT":                 "raft.election_timeout",
	"CLUSTER_RAFT_BACKUPSROTATE":                   "backup.keep",
	"CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS":       "restapi.listen",
	"CLUSTER_RESTAPI_LIBP2PLISTENMULTIADDRESS":     "restapi.libp2p_listen",
	"CLUSTER_RESTAPI_ID":                           "",
	"CLUSTER_RESTAPI_PRIVATEKEY":                   "",
	"CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS":     "pinsvc.listen",
	"CLUSTER_IPFSPROXY_LISTENMULTIADDRESS":         "ipfsproxy.listen",
	"CLUSTER_RESTAPI_BASICAUTHCREDENTIALS":         "http.users",
	"CLUSTER_PINSVCAPI_BASICAUTHCREDENTIALS":       "http.users",
	"CLUSTER_RESTAPI_SSLCERTFILE":                  "http.tls_cert",
	"CLUSTER_RESTAPI_SSLKEYFILE":                   "http.tls_key",
	"CLUSTER_PINSVCAPI_SSLCERTFILE":                "http.tls_cert",
	"CLUSTER_PINSVCAPI_SSLKEYFILE":                 "http.tls_key",
	"CLUSTER_STATELESS_CONCURRENTPINS":             "pins.concurrent",
	"CLUSTER_TAGS_TAGS":                            "tags",
	"CLUSTER_BALANCED_ALLOCATEBY":                  "allocator.spread_by",
	"CLUSTER_IPFSHTTP_NODEMULTIADDRESS":            "",
	"CLUSTER_IPFSPROXY_NODEMULTIADDRESS":           "",
	"CLUSTER_ID":                                   "",
	"CLUSTER_PRIVATEKEY":                           "",
	"CLUSTER_RESOURCEMANAGER_FILEDESCRIPTORSLIMIT": "",
}

var (
	// otherIPFSClusterVariable matches the variables of IPFS Cluster that ipfsClusterKeys and droppedSettings lack.
	otherIPFSClusterVariable = regexp.MustCompile(`^CLUSTER_((CRDT|PINSVCAPI|IPFSHTTP|STATELESS|PUBSUBMON|BALANCED|NUMPIN|PINQUEUE|BADGER3?|LEVELDB|` +
		`PEBBLE|PUBSUB|CONNECTIONMANAGER|RESOURCEMANAGER)_[A-Z0-9_]+|(MONITORPING|PEERWATCH|STATESYNC|PINRECOVER)INTERVAL|DIALPEERTIMEOUT|` +
		`ENABLERELAYHOP|PEERSTOREFILE|DISK_METRIC(TTL|TYPE)|METRICS_(PROMETHEUSENDPOINT|REPORTINGINTERVAL))$`)
	// securityRelated matches the names under which someone may try to set credentials or TLS.
	securityRelated = regexp.MustCompile(`^CLUSTER_((ADMIN|API)_)?((BASIC_?)?AUTH(_|$)|CREDENTIAL|PASSW|USERS?(_|$)|TLS|SSL|SECRET)`)
	// injectedByKubernetes matches the entries that Kubernetes adds for a service whose name begins with "cluster".
	injectedByKubernetes = regexp.MustCompile(`^CLUSTER_([A-Z0-9_]+_)?((SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|` +
		`PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)=|PORT=\w+://)`)
)

const seeConfigShow = "; 'cluster-service config show' lists the settings with their variables"

// CheckEnvironment looks for variables ("NAME=value") that are not settings. It returns an error for each that
// was meant for the peer, because it is misspelt or belongs to IPFS Cluster. Any other CLUSTER_ variable is taken
// for another program's, and gets a remark.
func CheckEnvironment(environment []string) (remarks []string, err error) {
	var problems []error
	for _, entry := range slices.Sorted(slices.Values(environment)) {
		name, value, _ := strings.Cut(entry, "=")
		if isVariable(name) || injectedByKubernetes.MatchString(entry) {
			continue
		}
		if hint, meant := meantForPeer(name, value); meant {
			problems = append(problems, fmt.Errorf("%s is not a setting and would have no effect, so unset it%s", name, hint))
		} else if strings.HasPrefix(name, "CLUSTER_") {
			remarks = append(remarks, name+" is not a setting and has no effect"+seeConfigShow)
		}
	}
	return remarks, errors.Join(problems...)
}

func isVariable(name string) bool {
	if slices.Contains(otherVariables, name) {
		return true
	}
	return slices.ContainsFunc(settings, func(s setting) bool {
		v := Variable(s.key)
		return name == v || name == v+"_FILE"
	})
}

// meantForPeer reports whether an unknown variable was meant to configure the peer, and suggests what to set instead.
func meantForPeer(name, value string) (hint string, meant bool) {
	if name == "CLUSTER_ID" { // many programs have one
		_, err := peer.Decode(value)
		return ipfsClusterHint(name), err == nil
	}
	if hint := ipfsClusterHint(name); hint != "" {
		return hint, value != ""
	}
	if hint, opposite := oppositeVariables[name]; opposite {
		return hint, true
	}
	if near := cmp.Or(misspeltVariable(name), misplacedVariable(name)); near != "" {
		return cmp.Or(ipfsClusterHint(near), fmt.Sprintf("; did you mean %s?", near)), true
	}
	rest, prefixed := strings.CutPrefix(name, "CLUSTER_")
	section, _, _ := strings.Cut(strings.ToLower(rest), "_")
	// Other programs have logs and disks too.
	inSection := prefixed && isSection(section) && section != "log" && section != "disk"
	return seeConfigShow, inSection || securityRelated.MatchString(name) && value != ""
}

// ipfsClusterHint says what replaces a variable of IPFS Cluster. It returns "" for any other name.
func ipfsClusterHint(name string) string {
	const origin = ": it is an IPFS Cluster variable"
	key, listed := ipfsClusterKeys[name]
	switch dropped, noted := droppedSettings[name]; {
	case isVariable(name):
	case key != "":
		return fmt.Sprintf("%s; use %s (%s)", origin, Variable(key), key)
	case noted:
		return origin + "; " + dropped.note
	case listed || otherIPFSClusterVariable.MatchString(name):
		return origin + " with no equivalent"
	}
	return ""
}
