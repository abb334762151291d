package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
)

func configCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "config",
		Usage: "Inspect the peer's settings",
		Subcommands: []*cli.Command{{
			Name:  "show",
			Usage: "Print every setting with its value and source",
			Description: "Shows the settings of the peer that is running in the data directory. If no peer is running, or with --local or " +
				"--set, shows the settings that a peer started from this shell would use, and fails if they are invalid.",
			Flags: []cli.Flag{dirFlag(), setFlag(), encFlag(),
				&cli.BoolFlag{Name: "local", Usage: "read service.json and this shell's environment instead of querying the running peer"}},
			Action: p.showSettings,
		}},
	}
}

func (p program) showSettings(c *cli.Context) error {
	settings, err := p.settingsToShow(c)
	if err != nil {
		return err
	}
	for _, text := range settings.Warnings {
		fmt.Fprintln(p.err, "warning:", text)
	}
	if c.String("enc") == "json" {
		return p.printResult(c, settings.Lines, "")
	}
	rows := [][4]string{{"SETTING", "VALUE", "SOURCE", "VARIABLE"}}
	for _, line := range settings.Lines {
		rows = append(rows, [4]string{line.Key, formatSetting(line.Value), line.Source, config.Variable(line.Key)})
	}
	_, err = fmt.Fprint(p.out, alignRows(rows))
	return err
}

// maxAligned is the length of the longest cell that widens its column. A longer one shifts only the rest of its row.
const maxAligned = 60

func alignRows(rows [][4]string) string {
	var widths [4]int
	for _, row := range rows {
		for i, cell := range row {
			if len(cell) <= maxAligned {
				widths[i] = max(widths[i], len(cell))
			}
		}
	}
	var out strings.Builder
	for _, row := range rows {
		fmt.Fprintf(&out, "%-*s  %-*s  %-*s  %s\n", widths[0], row[0], widths[1], row[1], widths[2], row[2], row[3])
	}
	return out.String()
}

// settingsToShow returns the settings of the running peer, or else those of this shell.
func (p program) settingsToShow(c *cli.Context) (admin.Settings, error) {
	if dir := c.String("dir"); !c.Bool("local") && !c.IsSet("set") {
		ctx, cancel := context.WithTimeout(c.Context, 10*time.Second)
		defer cancel()
		running, err := admin.GetSettings(ctx, dir)
		if err == nil {
			fmt.Fprintf(p.err, "note: showing the settings of the peer running in %s; use --local for those of this shell\n", dir)
			return running, nil
		}
		if c.String("enc") == "text" || !errors.Is(err, os.ErrNotExist) { // no note with --enc json if the peer is merely stopped
			fmt.Fprintf(p.err, "note: showing the settings from service.json and this shell, not from a running peer: %v\n", err)
		}
	}
	settings, err := p.settings(c)
	if err != nil {
		return admin.Settings{}, err
	}
	warnings, err := p.checkVariables()
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, problem := range joined.Unwrap() {
			warnings = append(warnings, problem.Error())
		}
	}
	return admin.Settings{Lines: settings.Lines(), Warnings: append(warnings, settings.Warnings()...)}, nil
}

// formatSetting formats a value as an environment variable or --set accepts it. Lists and maps from
// a running peer arrive as decoded JSON.
func formatSetting(value any) string {
	var parts []string
	switch value := value.(type) {
	case nil:
	case []string:
		parts = value
	case []any:
		for _, item := range value {
			parts = append(parts, formatSetting(item))
		}
	case map[string]string:
		parts = pairs(value)
	case map[string]any:
		parts = pairs(value)
	default:
		return fmt.Sprint(value)
	}
	return strings.Join(parts, ",")
}

func pairs[V any](m map[string]V) []string {
	var out []string
	for _, key := range slices.Sorted(maps.Keys(m)) {
		out = append(out, key+":"+formatSetting(m[key]))
	}
	return out
}
