package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// otherVariables are the CLUSTER_ variables that the programs read and that are not settings.
var otherVariables = []string{"CLUSTER_DIR", "CLUSTER_INIT", "CLUSTER_FOUNDER", "CLUSTER_JOIN", "CLUSTER_SECRET", "CLUSTER_SECRET_FILE",
	"CLUSTER_CREDENTIALS", "CLUSTER_CREDENTIALS_FILE", "CLUSTER_TOKEN", "CLUSTER_FORCE_HTTP", "CLUSTER_CTL_HOST", "CLUSTER_CTL_SECRET", "CLUSTER_IMPORT_TOKEN",
	"CLUSTER_NAMESPACE", "CLUSTER_CTL_CLUSTER", "CLUSTER_CTL_BACKUP_TARGET", "CLUSTER_CTL_BACKUP_CACHE"}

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
	// securityRelated matches variable names that concern authentication or encryption.
	securityRelated = regexp.MustCompile(`AUTH|CREDENTIAL|PASSW|USERS?(_|$)|TLS|SSL|CERT|SECRET|TOKEN`)
	// injectedByKubernetes matches the variables that Kubernetes sets for a service named "cluster".
	injectedByKubernetes = regexp.MustCompile(`^CLUSTER_([A-Z0-9_]+_)?(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT(_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)?)$`)
)

// CheckEnvironment looks for CLUSTER_ variables ("NAME=value") that are not settings. It returns an
// error for those that look security-related, because ignoring them could leave the peer
// unprotected, and a warning for each of the others.
func CheckEnvironment(environment []string) (remarks []string, err error) {
	var problems []error
	for _, entry := range environment {
		name, value, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(name, "CLUSTER_") || isVariable(name) || injectedByKubernetes.MatchString(name) {
			continue
		}
		text := name + " is not a setting and has no effect" + hint(name)
		if securityRelated.MatchString(name) && value != "" {
			problems = append(problems, errors.New(text))
		} else {
			remarks = append(remarks, text)
		}
	}
	slices.Sort(remarks)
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

// hint suggests what to set instead of an unknown variable.
func hint(name string) string {
	key, ours := ipfsClusterKeys[name]
	switch {
	case ours && key != "":
		return fmt.Sprintf(": it is an IPFS Cluster variable; use %s (%s)", Variable(key), key)
	case ours:
		return ": it is an IPFS Cluster variable with no equivalent"
	}
	near, distance := "", len(name)/8+1
	for _, s := range settings {
		for _, v := range []string{Variable(s.key), Variable(s.key) + "_FILE"} {
			if d := editDistance(name, v); d < distance {
				near, distance = v, d
			}
		}
	}
	if near != "" {
		return fmt.Sprintf("; did you mean %s?", near)
	}
	return "; 'cluster-service config show' lists the settings with their variables"
}

// editDistance returns the Levenshtein distance between a and b.
func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		before := row[0]
		row[0] = i + 1
		for j := range len(b) {
			above := row[j+1]
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			row[j+1] = min(row[j]+1, above+1, before+cost)
			before = above
		}
	}
	return row[len(b)]
}
