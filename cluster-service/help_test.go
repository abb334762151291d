package main

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

func TestEveryCommandHasAGroup(t *testing.T) {
	refdoc.Groups(t, program{}.app(), commandGroups)
}

func TestSuggestedCommandsExist(t *testing.T) {
	refdoc.Suggestions(t, "../docs/reference/cli.md", program{}.app(), suggestions)
}

func TestCommandsOfTheManualExist(t *testing.T) {
	refdoc.ManualCommands(t, "../docs", program{}.app())
}
