package main

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// environment gives access to the environment variables of the process.
type environment struct {
	lookup func(name string) (string, bool)
	all    func() []string // returns every NAME=value; may be nil
}

// settings loads service.json, the environment and --set.
func (e environment) settings(c *cli.Context) (config.Effective, error) {
	flags, err := config.ParseAssignments(c.StringSlice("set"))
	if err != nil {
		return config.Effective{}, fmt.Errorf("--set: %w", err)
	}
	return datadir.LoadSettings(c.String("dir"), e.lookup, flags)
}

// checkVariables returns an error for unknown variables that were meant for the peer, and warnings
// for other unknown ones and for certificates that SSL_CERT_FILE fails to supply.
func (e environment) checkVariables() ([]string, error) {
	if e.all == nil {
		return nil, nil
	}
	warnings, err := config.CheckEnvironment(e.all())
	roots, _ := e.lookup(textfile.RootsVariable)
	if text := textfile.RootsWarning(roots); text != "" {
		warnings = append(warnings, text)
	}
	return warnings, err
}

// deploymentSecret reads the shared secret that admits peers from CLUSTER_SECRET or
// CLUSTER_SECRET_FILE. It is not a flag, because every user of a machine can read command lines.
func (e environment) deploymentSecret() (join.Secret, error) {
	if text, ok := e.lookup("CLUSTER_SECRET"); ok {
		secret, err := join.ParseSecret(text)
		if err != nil {
			return secret, fmt.Errorf("CLUSTER_SECRET: %w", err)
		}
		return secret, nil
	}
	path, ok := e.lookup("CLUSTER_SECRET_FILE")
	if !ok {
		return join.Secret{}, errors.New("--init needs the deployment's shared secret: set CLUSTER_SECRET_FILE or CLUSTER_SECRET; " +
			"'cluster-service secret create' generates one")
	}
	text, err := textfile.ReadFile(path)
	if err != nil {
		return join.Secret{}, fmt.Errorf("CLUSTER_SECRET_FILE: %w", err)
	}
	secret, err := join.ParseSecret(text)
	if err != nil {
		return secret, fmt.Errorf("CLUSTER_SECRET_FILE %s: %w", path, err)
	}
	return secret, nil
}

// checkAssignments rejects a malformed --set before the command runs. With "--set http.users
// user:password" the command would take the password for an argument and quote it in an error.
func checkAssignments(_ *cli.Context, texts []string) error {
	if _, err := config.ParseAssignments(texts); err != nil {
		return fmt.Errorf("--set: %w", err)
	}
	return nil
}
