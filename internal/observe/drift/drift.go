package drift

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// Alerts travel in the leader's digests, so their text is bounded.
const (
	maxValues      = 4
	maxNames       = 3 // for each value
	maxValueLength = 200
)

// Source visits the result of config.Config.Shared of each peer.
type Source func(visit func(name string, leads bool, values map[string]string))

// Conditions returns the alerts in a stable order. A peer that lacks a key is not compared in it.
func Conditions(each Source) (found []api.Condition) {
	first, differs := map[string]string{}, map[string]bool{}
	each(func(_ string, _ bool, values map[string]string) {
		for key, value := range values {
			if other, seen := first[key]; !seen {
				first[key] = value
			} else if other != value && key != statusKey {
				differs[key] = true
			}
		}
	})
	for _, key := range slices.Sorted(maps.Keys(differs)) {
		effect := "Clients get different responses from different peers"
		if config.LeaderApplies(key) {
			effect = "The leader's value applies, so an election can change it"
		} else if key == "ipfs.source_gateways" {
			effect = "Whether a pin finds its content depends on its holders"
		}
		found = append(found, alerts.Raise(api.Condition{Name: api.AlertSettingsDiffer, Subject: key,
			Detail: fmt.Sprintf("the setting %s is %s. %s", key, describe(each, key), effect)})...)
	}
	statuses := Statuses(each)
	return slices.Concat(found, overrideConditions(statuses), passwordConditions(statuses))
}

// describe lists the values of a setting with their peers: the leader's first, then the rarest.
func describe(each Source, key string) string {
	type group struct {
		value  string
		leader []string // at most one
		others []string
	}
	groups := map[string]group{}
	each(func(name string, leads bool, values map[string]string) {
		value, has := values[key]
		if !has {
			return
		}
		g := groups[value]
		if g.value, name = value, cmp.Or(name, "a peer without a name"); leads {
			g.leader = []string{name + " (leader)"}
		} else {
			g.others = append(g.others, name)
		}
		groups[value] = g
	})
	var parts []string
	for _, g := range slices.SortedFunc(maps.Values(groups), func(a, b group) int {
		return cmp.Or(len(b.leader)-len(a.leader), len(a.others)-len(b.others), cmp.Compare(a.value, b.value))
	}) {
		slices.Sort(g.others)
		parts = append(parts, quote(g.value)+" on "+join(append(g.leader, g.others...), ", ", maxNames))
	}
	return join(parts, "; ", maxValues)
}

func quote(value string) string {
	if value == "" {
		return "not set"
	}
	if len(value) > maxValueLength {
		value = strings.ToValidUTF8(value[:maxValueLength], "") + "…"
	}
	return fmt.Sprintf("%q", value)
}

func join(items []string, separator string, limit int) string {
	if more := len(items) - limit; more > 0 {
		items = append(items[:limit], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(items, separator)
}
