package cliutil

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"
)

// PROGRAM and FUNCTION stand for the program and a name for the shell.
const (
	bash = `FUNCTION() {
    local cur="${COMP_WORDS[COMP_CWORD]}" words=("${COMP_WORDS[@]:0:COMP_CWORD}")
    case "$cur" in -*) words+=("$cur") ;; esac
    COMPREPLY=($(compgen -W "$("${words[@]}" --generate-bash-completion 2>/dev/null)" -- "$cur"))
}
complete -o bashdefault -o default -F FUNCTION PROGRAM
`
	zsh = `#compdef PROGRAM
FUNCTION() {
    local -a options request
    local current="${words[CURRENT]}"
    request=("${(@)words[1,CURRENT-1]}")
    if [[ "$current" == -* ]]; then request+=("$current"); fi
    options=("${(@f)$("${request[@]}" --generate-bash-completion 2>/dev/null)}")
    if [[ -n "${options[1]}" ]]; then _describe 'PROGRAM' options; else _files; fi
}
compdef FUNCTION PROGRAM
`
)

// Completion is the command that prints what makes a shell complete commands and
// flags.
func Completion(program string, misuse Misuse) *cli.Command {
	names := strings.NewReplacer("PROGRAM", program, "FUNCTION", "_"+strings.ReplaceAll(program, "-", "_"))
	return &cli.Command{
		Name:      "completion",
		Usage:     "print a script that lets the shell complete commands and flags",
		ArgsUsage: "bash|zsh|fish",
		Description: names.Replace("bash: source <(PROGRAM completion bash)\n" +
			"zsh:  source <(PROGRAM completion zsh)\n" +
			"fish: PROGRAM completion fish | source"),
		Action: func(c *cli.Context) error {
			script := ""
			switch shell := c.Args().First(); {
			case c.NArg() != 1:
				return misuse("give one shell: bash, zsh or fish")
			case shell == "bash":
				script = bash
			case shell == "zsh":
				script = zsh
			case shell == "fish":
				var err error
				if script, err = c.App.ToFishCompletion(); err != nil {
					return fmt.Errorf("make the completion for fish: %w", err)
				}
			default:
				return misuse("unknown shell %q; the shells are bash, zsh and fish", shell)
			}
			_, err := names.WriteString(c.App.Writer, script)
			return err
		},
	}
}

// Manual is the command that prints the manual page, which `make install` puts in
// its place.
func Manual(section int) *cli.Command {
	return &cli.Command{
		Name:   "man",
		Usage:  "print the manual page",
		Hidden: true,
		Action: func(c *cli.Context) error {
			page, err := c.App.ToManWithSection(section)
			if err != nil {
				return fmt.Errorf("make the manual page: %w", err)
			}
			_, err = fmt.Fprint(c.App.Writer, page)
			return err
		},
	}
}
