package main

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
)

// checkAssignments runs before the command. After "--set http.users user:password" the command
// would take the password for an argument and quote it in an error.
func checkAssignments(_ *cli.Context, texts []string) error {
	if _, err := config.ParseAssignments(texts); err != nil {
		return fmt.Errorf("--set: %w", err)
	}
	return nil
}
