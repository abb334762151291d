package main

import (
	"os"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"
)

// setEncoding applies --enc and --compat to the screen.
func (p *program) setEncoding(c *cli.Context) error {
	if p.compat = p.compat || c.Bool("compat"); p.compat {
		p.Columns, p.ErrColumns = nil, nil
	}
	switch encoding := c.String("encoding"); encoding {
	case "text":
	case "json":
		p.JSON = true
	case "csv":
		p.CSV = true
	default:
		return usagef("unknown encoding %q; use text, json or csv", encoding)
	}
	return nil
}

// withCSV declares that a command prints a listing, so that it accepts --enc csv.
func (p *program) withCSV(command *cli.Command) *cli.Command {
	p.listings = append(p.listings, command)
	return command
}

// rejectCSV makes a command fail with --enc csv before it sends any request.
func (p *program) rejectCSV(command *cli.Command) {
	action := command.Action
	command.Action = func(c *cli.Context) error {
		if p.CSV {
			return usagef("%s prints no table, so it has no CSV output; use --enc text or --enc json", c.Command.HelpName)
		}
		return action(c)
	}
}

// terminalColumns returns a function that reports the current width of the terminal on file, or nil if
// file is not a terminal.
func terminalColumns(file *os.File) func() int {
	fd := int(file.Fd())
	if !term.IsTerminal(fd) {
		return nil
	}
	return func() int {
		if width, _, err := term.GetSize(fd); err == nil && width > 0 {
			return width
		}
		return 80 // serial lines and some containers report no size
	}
}
