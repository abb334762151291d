package cliutil

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/urfave/cli/v2"
)

// valuesArg is the first argument with which a completion script asks for values.
const valuesArg = "__complete-values"

// The parts of the completion scripts that ask for values. The program fails if the word at the cursor
// is not a value that it completes. No script evaluates the command line or the values.
const (
	bashValues = `    local value values
    if values=$(PROGRAM ` + valuesArg + ` bash "${COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null); then
        compopt +o bashdefault +o default 2>/dev/null
        COMPREPLY=()
        while IFS= read -r value; do [[ -z $value ]] || COMPREPLY+=("$value"); done <<<"$values"
        return 0
    fi
`
	zshValues = `    local values
    if values=$(PROGRAM ` + valuesArg + ` zsh "${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX" 2>/dev/null); then
        [[ -n $values ]] && compadd -- "${(@f)values}"
        return
    fi
`
	fishValues = `
function FUNCTION_values
    set -g FUNCTION_values (PROGRAM ` + valuesArg + ` fish (commandline -cp | string collect) 2>/dev/null)
end
complete -c PROGRAM -n FUNCTION_values -f -a '$FUNCTION_values'
complete -c PROGRAM -n FUNCTION_values -x -a '$FUNCTION_values'FLAGS
`
)

// CompletionWithValues is like Completion, but its scripts also ask the program for arguments and for
// the values of the named flags. See ParseValuesRequest.
func CompletionWithValues(program string, usagef UsageErrorf, flags ...string) *cli.Command {
	options := ""
	for _, name := range flags {
		if len(name) == 1 {
			options += " -s " + name
		} else {
			options += " -l " + name
		}
	}
	// Scripts call the program as the user typed it, because it may not be in the PATH.
	return completionCommand(program, usagef, map[string]string{
		"bash": strings.Replace(bashValues, "PROGRAM", `"$1"`, 1),
		"zsh":  strings.Replace(zshValues, "PROGRAM", `"${(Q)words[1]}"`, 1),
		"fish": strings.Replace(fishValues, "FLAGS", options, 1),
	})
}

// ValuesRequest is a completion script's request for the values that can be at the cursor.
type ValuesRequest struct {
	Line
	shell    string
	replaced string // the end of the line that bash replaces
}

// ParseValuesRequest reports whether the program's arguments are a request for values.
func ParseValuesRequest(args []string) (r ValuesRequest, ok bool) {
	if len(args) < 4 || args[1] != valuesArg {
		return r, false
	}
	r = ValuesRequest{shell: args[2], Line: SplitLine(args[3])}
	if len(args) > 4 {
		r.replaced = args[4]
	}
	return r, true
}

// Reply writes those of words that begin with the current word, each in the form that the shell expects.
// It omits words with unprintable characters, which could add lines or control the terminal.
func (r ValuesRequest) Reply(w io.Writer, words []string) {
	for _, word := range slices.Compact(slices.Sorted(slices.Values(words))) {
		rest, matches := strings.CutPrefix(word, r.Current)
		if !matches || word == "" || !utf8.ValidString(word) || strings.ContainsFunc(word, func(r rune) bool { return !unicode.IsPrint(r) }) {
			continue
		}
		switch flag, value, joined := strings.Cut(word, "="); {
		case r.shell == "bash":
			word = r.replaced + r.quoteRest(rest)
		case r.shell == "fish" && joined && strings.HasPrefix(flag, "-"): // fish keeps the flag itself
			word = value
		}
		fmt.Fprintln(w, word)
	}
}
