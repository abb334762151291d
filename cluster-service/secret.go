package main

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// Names of the files that 'secret create' writes.
const (
	secretFile = "cluster_secret" // 64 hexadecimal digits
	usersFile  = "http_users"     // admin:PASSWORD
)

const defaultSecrets = "/run/secrets"

func secretCommand(p program) *cli.Command {
	dir := &cli.StringFlag{Name: "secrets", Value: defaultSecrets, Usage: "`DIR` that holds the deployment's secrets"}
	return &cli.Command{
		Name:  "secret",
		Usage: "Create and show the shared secrets of a deployment",
		Subcommands: []*cli.Command{{
			Name:  "create",
			Usage: "Generate the deployment's missing secrets",
			Description: secretFile + " admits peers to the cluster (CLUSTER_SECRET_FILE for 'daemon --init'). " + usersFile + " holds " +
				"a user and password for the HTTP APIs (CLUSTER_HTTP_USERS_FILE). Existing files are never changed.",
			Flags: []cli.Flag{dir},
			Action: func(c *cli.Context) error {
				return p.createSecrets(c.String("secrets"))
			},
		}, {
			Name:        "set",
			Usage:       "Replace " + secretFile + " with the value on standard input",
			Description: "Run it after 'cluster-ctl secret rotate --file', so that new peers join with the new secret.",
			Flags:       []cli.Flag{dir},
			Action:      func(c *cli.Context) error { return setSecret(c.String("secrets"), p.in) },
		}, {
			Name:      "show",
			Usage:     "Print one secret",
			ArgsUsage: secretFile + "|" + usersFile,
			Flags:     []cli.Flag{dir},
			Action: func(c *cli.Context) error {
				name := c.Args().First()
				if c.NArg() != 1 || name != secretFile && name != usersFile {
					return fmt.Errorf("expected the name of one secret: %s or %s", secretFile, usersFile)
				}
				data, err := os.ReadFile(filepath.Join(c.String("secrets"), name))
				if err != nil {
					return err
				}
				_, err = fmt.Fprintln(p.out, strings.TrimSpace(string(data)))
				return err
			},
		}},
	}
}

func setSecret(dir string, in io.Reader) error {
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(in), ops.MaxSecretBytes))
	if err != nil {
		return fmt.Errorf("read the secret from standard input: %w", err)
	}
	secret, err := join.ParseSecret(string(text))
	if err != nil {
		return err
	}
	return atomicfile.ReplacePrivate(filepath.Join(dir, secretFile), []byte(secret.String()+"\n"))
}

func (p program) createSecrets(dir string) error {
	password := make([]byte, 16)
	_, _ = rand.Read(password) // never fails (crypto/rand)
	for _, secret := range []struct{ name, text string }{
		{secretFile, join.NewSecret().String()},
		{usersFile, "admin:" + hex.EncodeToString(password)},
	} {
		made, err := atomicfile.CreatePrivate(filepath.Join(dir, secret.name), []byte(secret.text+"\n"))
		if err != nil {
			return fmt.Errorf("create secret %s: %w", secret.name, err)
		}
		if made {
			fmt.Fprintf(p.out, "created %s\n", filepath.Join(dir, secret.name))
		}
	}
	return nil
}
