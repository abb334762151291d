//go:build e2e

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// script is a list of shell lines; see scriptFunctions and side.prepare.
type script struct {
	name     string
	operator bool // it has a new cluster and the default namespace
	customer bool // ctl and text use a token
	written  bool // for shardsRelease, with which every line succeeds
	lines    []string
}

// readScripts returns the written scripts, each of which begins with "# ROLE: NAME".
func readScripts(t *testing.T) (scripts []script) {
	data, err := os.ReadFile("testdata/differential/scripts.txt")
	if err != nil {
		t.Fatal(err)
	}
	for text := range strings.SplitSeq(strings.TrimSpace(string(data)), "\n\n") {
		lines := strings.Split(text, "\n")
		role, name, _ := strings.Cut(strings.TrimPrefix(lines[0], "# "), ": ")
		scripts = append(scripts, script{name: name, operator: role == "operator", customer: role == "customer", written: true, lines: lines[1:]})
	}
	return scripts
}

// In a template, {a|b} is one of the choices, and [--flag] is there a quarter of the time, if the release has the flag.
const (
	anyCID     = "{$C0|$C1|$C2|$C3}"
	anyName    = "{one|two|site}"
	pinOptions = "[--name " + anyName + "] [--metadata {a=1|a=2|b=1}] [--expire-in {1h|24h|48h}] [--priority {low|high}] [--replication {1|-1}] [--protect]"
)

// A template that is listed twice is chosen twice as often.
var namespaceTemplates = []string{
	"ctl add " + pinOptions + " [--cid-version 1] [--wrap-with-directory] --wait f{0|1|2|3}",
	"ctl add [--name " + anyName + "] --wait f{0|1|2|3}",
	"ctl add -r [--name " + anyName + "] [--hidden] [--ignore '*.css'] --wait site",
	"ctl pin add " + pinOptions + " [--mode direct] [--force] --no-status " + anyCID,
	"ctl pin add [--name " + anyName + "] [--expire-in {1h|24h}] --no-status " + anyCID,
	"printf '%s\\n' " + anyCID + " " + anyCID + " | ctl pin add [--name " + anyName + "] --from -",
	"ctl pin update [--name " + anyName + "] [--expire-in 24h] --no-status " + anyCID + " " + anyCID,
	"ctl pin rm [--force] [--dry-run] --no-status " + anyCID,
	"ctl pin rm [--force] --no-status --name " + anyName,
	"ctl pin ls --name " + anyName + " | ctl pin rm --yes --from -",
	"ctl pin ls [--name " + anyName + "] [--meta a=1] [--size] [--limit 1]",
	"ctl status [--filter pinned] [--name " + anyName + "]",
	"ctl sync --name " + anyName + " [--keep {1|2}] [--publish www] [--force] [--dry-run] [--metadata a=1] [--expire-in 24h] {site|site|f1}",
	"ctl sync --name site --keep {1|2} [--publish www] site",
	"ctl sync --list",
	"write site/{index.html|a.css|new.js|.hidden} {a|bb|ccc|''}",
	"rm -f site/{index.html|a.css|new.js}",
	"ln -sf docs/b.txt site/{index.html|link}",
	"ctl trash ls",
	"ctl trash restore {--all|$C0|$C1|$C2|$C3}",
	"ctl trash purge --yes {--all|$C0|$C1|$C2|$C3}",
	"ctl name create {www|blog}",
	"ctl name publish [--ttl {1m|72h}] [--lifetime {1h|48h}] [--no-pin] {www|blog} " + anyCID,
	"ctl name rm --yes {www|blog}",
	"ctl ls " + anyCID,
}

var (
	tenantTemplates = []string{
		"admin namespace update [--max-bytes {500kB|1MB|0}] [--max-pins {2|5|0}] --trash {0|168h} $NAMESPACE",
		"ctl usage",
	}
	operatorTemplates = []string{
		"admin namespace update --trash {0|168h} default",
		"admin namespace {create|update} --max-bytes {1MB|2MB} acme",
		"admin --namespace acme pin {add|rm} --no-status " + anyCID,
		"service state export --out export",
		"service state import {--merge|--replace --yes} export",
		"backup run",
		"backup restore [--dry-run] [--skip-tokens] latest",
		"backup prune --keep-within {90m|48h}",
	}
)

var (
	choices      = regexp.MustCompile(`\{[^{}]*\}`)
	optionalFlag = regexp.MustCompile(` \[(--[\w-]+)[^\]]*\]`)
	subcommand   = regexp.MustCompile(`\b(?:(?:ctl|admin) )?((?:[a-z]+ )+)[^|]*$`)
)

// scriptGenerator writes random scripts for one release.
type scriptGenerator struct {
	t      *testing.T
	random *rand.Rand
	ctl    string            // the release's program
	help   map[string]string // by subcommand
}

func (g scriptGenerator) script(number int) script {
	s := script{name: fmt.Sprint("generated ", number), operator: number%6 == 5, customer: number%6 < 3}
	own := tenantTemplates
	if s.operator {
		own = operatorTemplates
	}
	s.lines = []string{"ctl name create www", g.line(own[0])} // the first line must succeed
	for range 16 {
		templates := namespaceTemplates
		if g.random.IntN(len(namespaceTemplates)+2*len(own)) < 2*len(own) {
			templates = own
		}
		s.lines = append(s.lines, g.line(templates[g.random.IntN(len(templates))]))
	}
	return s
}

func (g scriptGenerator) line(template string) string {
	line := choices.ReplaceAllStringFunc(template, func(list string) string {
		all := strings.Split(strings.Trim(list, "{}"), "|")
		return all[g.random.IntN(len(all))]
	})
	return optionalFlag.ReplaceAllStringFunc(line, func(flag string) string {
		if g.random.IntN(4) > 0 || !strings.Contains(g.helpOf(line), optionalFlag.FindStringSubmatch(flag)[1]) {
			return ""
		}
		return " " + strings.Trim(flag, " []")
	})
}

// helpOf returns the release's help for the last command of a line.
func (g scriptGenerator) helpOf(line string) string {
	words := subcommand.FindStringSubmatch(line)[1]
	if g.help[words] == "" {
		out, err := exec.CommandContext(g.t.Context(), g.ctl, append(strings.Fields(words), "--help")...).Output()
		if err != nil {
			g.t.Fatalf("%s %s--help: %v", g.ctl, words, err)
		}
		g.help[words] = string(out)
	}
	return g.help[words]
}
