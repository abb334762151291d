package main

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/join"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// environment has the variables of the process, some of which are settings.
type environment struct {
	lookup func(name string) (string, bool)
	all    func() []string // every NAME=value; nil: none
}

// settings reads file, environment and --set.
func (e environment) settings(c *cli.Context) (config.Effective, error) {
	flags, err := config.ParseAssignments(c.StringSlice("set"))
	if err != nil {
		return config.Effective{}, fmt.Errorf("--set: %w", err)
	}
	return datadir.LoadSettings(c.String("dir"), e.lookup, flags)
}

// checkVariables refuses variables that were meant to protect a peer and do
// not, and returns remarks on others that change nothing.
func (e environment) checkVariables() ([]string, error) {
	if e.all == nil {
		return nil, nil
	}
	return config.CheckEnvironment(e.all())
}

// deploymentSecret reads it from where the environment says. It is no flag:
// every user of a machine can read the flags of its processes.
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
		return join.Secret{}, errors.New("--init needs the secret that the peers of the deployment share: set CLUSTER_SECRET_FILE to its file, or CLUSTER_SECRET; 'cluster-service secret create' makes one")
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
