package main

import (
	"strconv"
	"strings"
)

// hidePassword removes the word after '--basic-auth USER' from a message that quotes it:
// that word is probably the password, typed after a space.
func hidePassword(args []string, message string) string {
	word := wordAfterUser(args)
	if word == "" || !strings.Contains(message, strconv.Quote(word)) {
		return message
	}
	return strings.ReplaceAll(message, strconv.Quote(word), "(hidden)") + "; --basic-auth takes USER:PASSWORD as one argument"
}

// wordAfterUser returns the argument after a --basic-auth that has no password.
func wordAfterUser(args []string) string {
	for i, arg := range args {
		flag, value, joined := strings.Cut(arg, "=")
		if flag != "--basic-auth" && flag != "-basic-auth" {
			continue
		}
		rest := args[i+1:]
		if !joined && len(rest) > 0 {
			value, rest = rest[0], rest[1:]
		}
		if _, password, _ := strings.Cut(value, ":"); password == "" && len(rest) > 0 {
			return rest[0]
		}
	}
	return ""
}
