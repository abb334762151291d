package model

import (
	"maps"
	"path"
	"regexp"
	"slices"
)

// Coverage counts what runs have reached: the steps that succeeded, their routes, faults and rare checks.
type Coverage map[string]int

const (
	stepPrefix  = "step "
	routePrefix = "route "
	faultPrefix = "fault "
	checkPrefix = "check "
)

// Add adds the counts of another run.
func (c Coverage) Add(other Coverage) {
	for name, n := range other {
		c[name] += n
	}
}

// Missing returns what was never reached, given the faults of the driver.
func (c Coverage) Missing(faults []string) []string {
	wanted := map[string]bool{}
	for _, k := range kinds() {
		wanted[stepPrefix+k.name] = true
		for _, route := range k.routes {
			wanted[routePrefix+route] = true
		}
	}
	for _, name := range faults {
		wanted[faultPrefix+name] = true
	}
	for _, name := range []string{"exact usage", "denied read", "survives N", "survives a zone", "best layout", "expendable zone", "empty disks",
		"full disks", "open upload", "removed site", "denied path", "evicted target", "evicted version"} {
		wanted[checkPrefix+name] = true
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(name string) bool { return c[name] > 0 })
}

var routeVariable = regexp.MustCompile(`\{\w+\}`)

// countRoutes counts the routes of a kind that its step has really used.
func (r *run) countRoutes(k kind) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, route := range k.routes {
		pattern := routeVariable.ReplaceAllString(route, "*")
		if slices.ContainsFunc(r.routes, func(sent string) bool { return must(path.Match(pattern, sent)) }) {
			r.result.Reached[routePrefix+route]++
		}
	}
	r.routes = nil
}
