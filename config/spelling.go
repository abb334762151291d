package config

import (
	"maps"
	"slices"
	"strings"
)

// oppositeVariables has hints for the names that mean the opposite of a setting. Suggesting only the setting's
// name would lead to the same value there, which opens the peer.
var oppositeVariables = map[string]string{
	"CLUSTER_PRIVATE":             "; for a private peer, set CLUSTER_IPFS_PUBLIC=false",
	"CLUSTER_IPFS_PRIVATE":        "; for a private peer, set CLUSTER_IPFS_PUBLIC=false",
	"CLUSTER_IPFS_GATEWAY_PUBLIC": "; to require credentials on the gateway, set CLUSTER_IPFS_GATEWAY_AUTH=true",
	"CLUSTER_HTTP_SECURE":         "; set CLUSTER_HTTP_USERS_FILE for passwords, and CLUSTER_HTTP_TLS_CERT for TLS",
}

// misspeltVariable returns the variable, of the peer or of IPFS Cluster, that differs from name only by case,
// separators or a typing error. It returns "" if there is none.
func misspeltVariable(name string) (near string) {
	known := []string{"CLUSTER_FOUNDER", "CLUSTER_JOIN"}
	for _, s := range settings {
		known = append(known, Variable(s.key), Variable(s.key)+fileSuffix)
	}
	squash := strings.NewReplacer("_", "", "-", "", ".", "").Replace
	name, best := squash(strings.ToUpper(name)), len(name)
	for _, variable := range slices.Concat(known, slices.Sorted(maps.Keys(ipfsClusterKeys))) {
		letters := squash(variable)
		allowed := min((len(letters)-len("CLUSTER")+5)/7, 3) // one error from 2 letters on, and two from 9
		if d := editDistance(name, letters); d <= allowed && d < best && variable != "CLUSTER_ID" {
			near, best = variable, d
		}
	}
	return near
}

// misplacedVariable returns the variable of the setting that name has under another prefix or without its
// section, or "". It leaves out the words that other programs are likely to use, as in CLUSTER_NODE.
func misplacedVariable(name string) string {
	if name == "CLUSTER_PUBLIC" {
		return Variable(publicKey)
	}
	for _, s := range settings {
		section, rest, _ := strings.Cut(s.key, ".")
		distinct := section == "cluster" || section == "http" || section == "ipfs" && strings.Contains(rest, "_")
		// docker-compose.yml reads HOLDFAST_LOG_LEVEL.
		renamed := section != "log" && name == "HOLDFAST"+strings.TrimPrefix(Variable(s.key), "CLUSTER")
		if renamed || distinct && name == Variable(rest) {
			return Variable(s.key)
		}
	}
	return ""
}

// editDistance returns how many insertions, deletions, substitutions and swaps of neighbours turn a into b.
func editDistance(a, b string) int {
	twoAbove, above, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		twoAbove, above, row = above, row, twoAbove
		row[0] = i + 1
		for j := range len(b) {
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			row[j+1] = min(row[j]+1, above[j+1]+1, above[j]+cost)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], twoAbove[j-1]+1)
			}
		}
	}
	return row[len(b)]
}
