package cliutil

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"
)

// Completion scripts. PROGRAM and FUNCTION are replaced by the program's name and a shell function name,
// and VALUES by the commands that complete values, if the program has any.
const (
	bash = `FUNCTION() {
VALUES    local cur="${COMP_WORDS[COMP_CWORD]}" words=("${COMP_WORDS[@]:0:COMP_CWORD}")
    case "$cur" in -*) words+=("$cur") ;; esac
    COMPREPLY=($(compgen -W "$("${words[@]}" --generate-bash-completion 2>/dev/null)" -- "$cur"))
}
complete -o bashdefault -o default -F FUNCTION PROGRAM
`
	zsh = `#compdef PROGRAM
FUNCTION() {
VALUES    local -a options request
    local current="${words[CURRENT]}"
    request=("${(@)words[1,CURRENT-1]}")
    if [[ "$current" == -* ]]; then request+=("$current"); fi
    options=("${(@f)$("${request[@]}" --generate-bash-completion 2>/dev/null)}")
    if [[ -n "${options[1]}" ]]; then _describe 'PROGRAM' options; else _files; fi
}
compdef FUNCTION PROGRAM
`
)

// Completion returns the command that prints a shell completion script.
func Completion(program string, usagef UsageErrorf) *cli.Command {
	return completionCommand(program, usagef, nil)
}

// completionCommand takes the commands that complete values, by shell.
func completionCommand(program string, usagef UsageErrorf, values map[string]string) *cli.Command {
	names := strings.NewReplacer("PROGRAM", program, "FUNCTION", "_"+strings.ReplaceAll(program, "-", "_"))
	return &cli.Command{
		Name:      "completion",
		Usage:     "Print a shell completion script",
		ArgsUsage: "bash|zsh|fish",
		Description: names.Replace("To enable completion in bash, zsh or fish, run one of:\n" +
			"  source <(PROGRAM completion bash)\n  source <(PROGRAM completion zsh)\n  PROGRAM completion fish | source"),
		Action: func(c *cli.Context) error {
			script := ""
			switch shell := c.Args().First(); {
			case c.NArg() != 1:
				return usagef("specify one shell: bash, zsh or fish")
			case shell == "bash":
				script = strings.Replace(bash, "VALUES", values[shell], 1)
			case shell == "zsh":
				script = strings.Replace(zsh, "VALUES", values[shell], 1)
			case shell == "fish":
				var err error
				if script, err = c.App.ToFishCompletion(); err != nil {
					return fmt.Errorf("generate fish completion: %w", err)
				}
				script = hideSiblings(script, c.App.Commands) + values[shell]
			default:
				return usagef("unknown shell %q; use bash, zsh or fish", shell)
			}
			_, err := names.WriteString(c.App.Writer, script)
			return err
		},
	}
}

// hideSiblings makes a fish script stop offering the subcommands of a group once one has been typed.
func hideSiblings(script string, commands []*cli.Command) string {
	for _, group := range commands {
		var names []string
		for _, sub := range group.Subcommands {
			names = append(names, sub.Name)
		}
		condition := "__fish_seen_subcommand_from " + group.Name
		script = strings.ReplaceAll(script, condition+"' -a ", condition+"; and not __fish_seen_subcommand_from "+strings.Join(names, " ")+"' -a ")
	}
	return script
}

// Manual returns the hidden command that prints the man page, which `make install` uses.
func Manual(section int) *cli.Command {
	return &cli.Command{
		Name:   "man",
		Usage:  "Print the man page",
		Hidden: true,
		Action: func(c *cli.Context) error {
			// The page is rendered from Markdown, where examples must be code blocks.
			c.App.Description = strings.NewReplacer(":\n  ", ":\n\n    ", "\n  ", "\n    ").Replace(c.App.Description)
			page, err := c.App.ToManWithSection(section)
			if err != nil {
				return fmt.Errorf("generate man page: %w", err)
			}
			_, err = fmt.Fprint(c.App.Writer, page)
			return err
		},
	}
}
