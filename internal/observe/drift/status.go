package drift

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

const (
	statusKey = "@status" // of the Status among a peer's reported settings; no setting has it
	usersKey  = "http.users"
)

// Status says how a peer follows the cluster-wide settings. Peers exchange its JSON.
type Status struct {
	Name      string              `json:"-"`
	Peer      string              `json:"peer"`
	Revision  uint64              `json:"revision"` // of the settings that it has applied
	Overrides map[string]Override `json:"overrides,omitempty"`
	Passwords map[string]uint16   `json:"passwords,omitempty"` // see Checksums
	Hashed    []string            `json:"hashed,omitempty"`    // the users of Passwords that have a bcrypt hash
	Defaults  map[string][]string `json:"defaults,omitempty"`  // the outside nodes and services that it uses unless the cluster names others
}

// Override is a peer's own value of a cluster-wide setting.
type Override struct {
	Value    string `json:"value"`
	Reason   string `json:"reason"`
	Differs  bool   `json:"differs,omitempty"`  // the cluster has another value
	Intended bool   `json:"intended,omitempty"` // it is in cluster.may_differ
}

// Checksums returns 16 bits for each user's password: enough to notice a difference, and too few to
// identify the password. Only members get them, and no alert shows them.
func Checksums(users map[string]string, clusterID string) map[string]uint16 {
	sums := map[string]uint16{}
	for user, password := range users {
		sum := sha256.Sum256([]byte(clusterID + "\x00" + user + "\x00" + password))
		sums[user] = binary.BigEndian.Uint16(sum[:])
	}
	return sums
}

// AddTo adds the status to the settings that a peer reports, and returns them.
func (s Status) AddTo(values map[string]string) map[string]string {
	text, _ := json.Marshal(s) // it has only strings and numbers
	values[statusKey] = string(text)
	return values
}

// Statuses returns the reported statuses by peer ID.
func Statuses(each Source) map[string]Status {
	all := map[string]Status{}
	each(func(name string, _ bool, values map[string]string) {
		var status Status
		if json.Unmarshal([]byte(values[statusKey]), &status) == nil {
			status.Name = cmp.Or(name, status.Peer)
			all[status.Peer] = status
		}
	})
	return all
}

// overrideConditions returns a notice for each cluster-wide setting that some peer ignores.
func overrideConditions(statuses map[string]Status) (found []api.Condition) {
	peers := map[string][]string{}
	for _, status := range statuses {
		for key, o := range status.Overrides {
			if o.Differs && !o.Intended {
				peers[key] = append(peers[key], quote(o.Value)+" on "+status.Name)
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(peers)) {
		slices.Sort(peers[key])
		found = append(found, alerts.Raise(api.Condition{Name: api.AlertSettingsDiffer, Subject: key,
			Detail: fmt.Sprintf("the cluster's value of %s is not used everywhere: it is %s", key, join(peers[key], "; ", maxValues)),
			Remedy: "See 'cluster-ctl config get'. Remove those peers' own setting and restart them, or list it in their cluster.may_differ."})...)
	}
	return found
}

// passwordConditions returns an alert if a password that was changed may still work on some peer. Hashes that
// differ raise only a notice, because they can be of the same password.
func passwordConditions(statuses map[string]Status) []api.Condition {
	problems := passwordDifferences(statuses, false)
	for _, status := range statuses {
		if o := status.Overrides[usersKey]; o.Differs && !o.Intended && o.Value != "" {
			problems = append(problems, status.Name+" accepts its own passwords instead of the cluster's")
		}
	}
	alert := api.Condition{Name: api.AlertPasswordsDiffer}
	if len(problems) == 0 {
		problems = passwordDifferences(statuses, true)
		alert = api.Condition{Name: api.AlertSettingsDiffer, Subject: "password hashes",
			Remedy: "Keep the users only in the cluster ('cluster-ctl config set'), give all peers the same hashes, or list http.users in cluster.may_differ."}
	}
	if slices.Sort(problems); len(problems) == 0 {
		return nil
	}
	alert.Detail = join(problems, "; ", maxValues)
	return alerts.Raise(alert)
}

// passwordDifferences describes each user whose checksum differs between peers.
func passwordDifferences(statuses map[string]Status, withHashes bool) (problems []string) {
	peers := map[string]map[uint16][]string{} // by user and checksum
	for _, status := range statuses {
		for user, sum := range status.Passwords {
			if !withHashes && slices.Contains(status.Hashed, user) {
				continue
			}
			if peers[user] == nil {
				peers[user] = map[uint16][]string{}
			}
			peers[user][sum] = append(peers[user][sum], status.Name)
		}
	}
	for user, bySum := range peers {
		var groups []string
		for _, names := range bySum {
			slices.Sort(names)
			groups = append(groups, "on "+join(names, ", ", maxNames))
		}
		if slices.Sort(groups); len(groups) > 1 {
			problems = append(problems, fmt.Sprintf("the user %s has one password or hash %s", quote(user), join(groups, " and another ", maxValues)))
		}
	}
	return problems
}
