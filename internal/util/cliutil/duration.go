package cliutil

import (
	"errors"
	"flag"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// ExtendDurations makes every cli.DurationFlag of the commands accept what syntax.Duration
// does, such as 30d. Call it after all commands are added.
func ExtendDurations(app *cli.App) {
	Walk(app.Commands, func(c *cli.Command) {
		for i, f := range c.Flags {
			if duration, ok := f.(*cli.DurationFlag); ok {
				c.Flags[i] = durationFlag{duration}
			}
		}
	})
}

type durationFlag struct{ *cli.DurationFlag }

// Apply defines the flag and replaces its parser.
func (f durationFlag) Apply(set *flag.FlagSet) error {
	if err := f.DurationFlag.Apply(set); err != nil {
		return err
	}
	for _, name := range f.Names() {
		value := durationValue(f.Value)
		set.Lookup(name).Value = &value
	}
	return nil
}

type durationValue time.Duration

// Set parses the value of the flag.
func (d *durationValue) Set(text string) error {
	value, err := syntax.Duration(text)
	if err != nil {
		return errors.New("expected a duration such as 90s or 48h")
	}
	*d = durationValue(value)
	return nil
}

// String returns the form that cli.Context.Duration parses.
func (d *durationValue) String() string { return time.Duration(*d).String() }

// Get returns a time.Duration.
func (d *durationValue) Get() any { return time.Duration(*d) }
